import { spawn } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Session } from "../session.ts";

/**
 * Opens the address in the user's browser, if there is one. All users can read command lines, so the browser gets the
 * path of a private file that redirects to the address.
 */
export function openBrowser(session: Session, address: string): void {
  const program = browserProgram();
  if (program === undefined) return;
  const folder = mkdtempSync(join(tmpdir(), "skep-console-"));
  process.once("exit", () => rmSync(folder, { recursive: true, force: true }));
  const file = join(folder, "open.html");
  writeFileSync(file, `<!doctype html><meta http-equiv="refresh" content="0;url=${address}">`);
  spawn(program, [file], { stdio: "ignore", detached: true })
    .on("error", () => session.warn(`cannot run ${program}; open the address in your browser`))
    .unref();
}

function browserProgram(): string | undefined {
  const { BROWSER, DISPLAY, WAYLAND_DISPLAY } = process.env;
  if (BROWSER) return BROWSER;
  if (process.platform === "darwin") return "open";
  return DISPLAY || WAYLAND_DISPLAY ? "xdg-open" : undefined;
}
