import { once } from "node:events";
import { readFileSync } from "node:fs";
import { hostname } from "node:os";
import { errnoCode, errorMessage } from "../../base/errors.ts";
import { readAssets } from "../../console/server/assets.ts";
import { ConsoleServer } from "../../console/server/server.ts";
import type { Session } from "../session.ts";
import { openBrowser } from "./open-browser.ts";

/** Serves the console until Ctrl-C. */
export async function runConsole(session: Session, port: number, open: boolean): Promise<void> {
  const { client, interrupted } = session;
  await client.system.ping().then((response) => response.resume());
  const server = new ConsoleServer(client, readAssets());
  await server.listen(port).catch((error: unknown) => {
    const reason = errnoCode(error) === "EADDRINUSE" ? "it is in use" : errorMessage(error);
    throw new Error(`cannot listen on port ${port}: ${reason}; choose another one with --port`);
  });
  const printAddress = (): void => session.print(`  ${server.newAddress()}`);
  process.on("SIGUSR2", printAddress);
  const hasKeyboard = process.stdin.isTTY && isInForeground();
  if (hasKeyboard)
    process.stdin.on("data", printAddress).on("error", () => process.stdin.destroy());
  session.print(`The console for ${client.host} is at\n`);
  printAddress();
  const newAddressHint = hasKeyboard ? "press Enter" : `run "kill -USR2 ${process.pid}"`;
  session.print(`\nThe address admits one browser. For another address, ${newAddressHint}.`);
  if (process.env["SSH_CONNECTION"] !== undefined) {
    const forward = `ssh -N -L ${server.port}:127.0.0.1:${server.port} ${hostname()}`;
    session.print(`On the machine with your browser, first run "${forward}".`);
  } else if (open && session.terminal) openBrowser(session, server.newAddress());
  if (!interrupted.aborted) await once(interrupted, "abort");
  process.stdin.destroy();
  server.close();
}

// The kernel stops a background job that reads from its terminal.
function isInForeground(): boolean {
  if (process.platform !== "linux") return true;
  const stat = readFileSync("/proc/self/stat", "utf8");
  // After "pid (comm) " come state, ppid, pgrp, session, tty_nr and tpgid. See proc(5).
  const [, , group, , , foregroundGroup] = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return group === foregroundGroup;
}
