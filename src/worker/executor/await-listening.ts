import { readFile } from "node:fs/promises";
import { type Clock, sleep } from "../../base/clock.ts";
import { failedPrecondition } from "../../base/errors.ts";

const pollMs = 100;
/** Most programs listen sooner, and need no remark. */
const remarkMs = 3_000;
const limitMs = 300_000;
const anyPortLimitMs = 10_000;
/** The state LISTEN, and the loopback addresses, as /proc/net/tcp and tcp6 write them. */
const listeningSocket = /^ *\d+: ([0-9A-F]+):([0-9A-F]{4}) \S+ 0A /gm;
const loopback = /^((0{16}FFFF0000)?[0-9A-F]{6}7F|0{24}01000000)$/;

export interface ListeningWait {
  /** The first process of the task. */
  readonly pid: number;
  readonly ports: readonly number[];
  /** Is told what the task waits for. */
  readonly onWait: (reason: string) => void;
}

/**
 * Resolves when a task listens on its routed ports. Without this, an update would stop the next task while the new one
 * refuses the proxy's connections. A health check does not rule that out, because it asks localhost or another port.
 */
export async function awaitListening(
  { pid, ports, onWait }: ListeningWait,
  clock: Clock,
  signal: AbortSignal,
): Promise<void> {
  const startMs = clock.monotonic();
  let remarked = "";
  for (;;) {
    const lack = missingListener(await readSocketTables(pid), ports);
    if (lack === undefined) return;
    const waitedMs = clock.monotonic() - startMs;
    if (waitedMs > limitMs) {
      throw failedPrecondition(
        `task: ${lack} after ${limitMs / 60_000} minutes: correct the route, or give a task that starts more slowly a health check`,
      );
    }
    if (waitedMs > remarkMs && lack !== remarked) {
      remarked = lack;
      onWait(`waiting, because ${lack}`);
    }
    await sleep(clock, waitedMs > remarkMs ? 5 * pollMs : pollMs, signal);
  }
}

/** Resolves when a task listens on some port beyond localhost, or has had time for that: it may be no server at all. */
export async function awaitAnyListener(
  pid: number,
  clock: Clock,
  signal: AbortSignal,
): Promise<void> {
  const untilMs = clock.monotonic() + anyPortLimitMs;
  while (clock.monotonic() < untilMs) {
    if (listeningPorts(await readSocketTables(pid)).length > 0) return;
    await sleep(clock, pollMs, signal);
  }
}

/** The TCP sockets in the network namespace of a process; none if it has ended. */
export async function readSocketTables(pid: number): Promise<string> {
  const tables = ["tcp", "tcp6"].map((name) =>
    readFile(`/proc/${pid}/net/${name}`, "utf8").catch(() => ""),
  );
  return (await Promise.all(tables)).join("");
}

/** Pure: the ports that are open beyond localhost. */
export function listeningPorts(tables: string): number[] {
  return [...tables.matchAll(listeningSocket)].flatMap(([, address = "", port = ""]) =>
    loopback.test(address) ? [] : Number.parseInt(port, 16),
  );
}

/** Pure: the addresses at which a port may be reached from inside its namespace. */
export function listeningAddresses(tables: string, port: number): string[] {
  return [...tables.matchAll(listeningSocket)].flatMap(([, address = "", hexPort = ""]) => {
    if (Number.parseInt(hexPort, 16) !== port) return [];
    // A socket on "::" usually takes IPv4 too, and the namespace may have no IPv6.
    if (/^0+$/.test(address)) return address.length === 8 ? "127.0.0.1" : ["127.0.0.1", "::1"];
    const bytes = Buffer.from(address.replace(/^0{16}FFFF0000/, ""), "hex").swap32();
    return bytes.length === 4 ? bytes.join(".") : bytes.toString("hex").replace(/.{4}\B/g, "$&:");
  });
}

/** Pure: says which of the ports the proxy could not connect to; undefined if there is none. */
export function missingListener(tables: string, ports: readonly number[]): string | undefined {
  const sockets = Array.from(tables.matchAll(listeningSocket), ([, address = "", port = ""]) => ({
    port: Number.parseInt(port, 16),
    isLocal: loopback.test(address),
  }));
  for (const port of ports) {
    const found = sockets.filter((socket) => socket.port === port);
    if (found.length === 0) return `nothing listens on the routed port ${port}`;
    if (found.every(({ isLocal }) => isLocal)) {
      return `the routed port ${port} is open only on localhost, not on 0.0.0.0`;
    }
  }
  return undefined;
}
