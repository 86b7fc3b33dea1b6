import { readFile } from "node:fs/promises";
import type { TaskReasonInfo } from "../../api/syntax/reasons/kinds.ts";
import { type Clock, sleep } from "../../base/clock.ts";
import { failedPrecondition } from "../../base/errors.ts";

const pollMs = 100;
/** The wait is reported only after this delay, since most programs listen sooner. */
const reportAfterMs = 3_000;
const limitMs = 300_000;
/** A task's status names at most this many of the ports on which it listens instead. */
const namedPortsMax = 5;
const anyPortLimitMs = 10_000;
/** Patterns for /proc/net/tcp and tcp6, where addresses are little-endian hex and state 0A is LISTEN. */
const listeningSocket = /^ *\d+: ([0-9A-F]+):([0-9A-F]{4}) \S+ 0A /gm;
/** 127.x.x.x, also as an IPv4-mapped address, and ::1. */
const loopback = /^((0{16}FFFF0000)?[0-9A-F]{6}7F|0{24}01000000)$/;

export interface ListeningWait {
  /** The first process of the task. */
  readonly pid: number;
  readonly ports: readonly number[];
  /** Called with the reason why the task is waiting. */
  readonly onWait: (note: string, reason: TaskReasonInfo) => void;
}

/**
 * Resolves when a task listens on its routed ports. Without this wait, an update would go on to stop another old task
 * while the new task still refuses the proxy's connections. A health check is not enough, because it may probe
 * localhost or another port.
 */
export async function awaitListening(
  { pid, ports, onWait }: ListeningWait,
  clock: Clock,
  signal: AbortSignal,
): Promise<void> {
  const startMs = clock.monotonic();
  let reported = "";
  for (;;) {
    const missing = portWaitOf(await readSocketTables(pid), ports);
    if (missing === undefined) return;
    const { kind, problem } = missing;
    const waitedMs = clock.monotonic() - startMs;
    if (waitedMs > limitMs) {
      throw failedPrecondition(
        `task: ${problem} after ${limitMs / 60_000} minutes: correct the route, or add a health check if the task starts slowly`,
      );
    }
    if (waitedMs > reportAfterMs && problem !== reported) {
      reported = problem;
      onWait(`waiting, because ${problem}`, { kind });
    }
    await sleep(clock, waitedMs > reportAfterMs ? 5 * pollMs : pollMs, signal);
  }
}

/** Resolves when a task listens on any non-loopback port, or after a timeout, since it may not be a server at all. */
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

/** The listening ports that are not bound to a loopback address. */
export function listeningPorts(tables: string): number[] {
  return [...tables.matchAll(listeningSocket)].flatMap(([, address = "", port = ""]) =>
    loopback.test(address) ? [] : Number.parseInt(port, 16),
  );
}

/** The addresses at which a port may be reached from inside its namespace. */
export function listeningAddresses(tables: string, port: number): string[] {
  return [...tables.matchAll(listeningSocket)].flatMap(([, address = "", hexPort = ""]) => {
    if (Number.parseInt(hexPort, 16) !== port) return [];
    const isWildcard = /^0+$/.test(address);
    const isIpv4 = address.length === 8;
    // A socket on "::" usually takes IPv4 too, and the namespace may have no IPv6.
    if (isWildcard) return isIpv4 ? "127.0.0.1" : ["127.0.0.1", "::1"];
    const withoutMappedPrefix = address.replace(/^0{16}FFFF0000/, "");
    const bytes = Buffer.from(withoutMappedPrefix, "hex").swap32();
    if (bytes.length === 4) return bytes.join(".");
    return bytes.toString("hex").replace(/.{4}\B/g, "$&:"); // a colon between groups of four digits
  });
}

/** Describes the first routed port that the proxy could not connect to; undefined if all are listening. */
export function portWaitOf(
  tables: string,
  ports: readonly number[],
): { readonly kind: "closed-port" | "wrong-port"; readonly problem: string } | undefined {
  const open = listeningPorts(tables);
  const port = ports.find((candidate) => !open.includes(candidate));
  if (port === undefined) return undefined;
  if (listeningAddresses(tables, port).length > 0) {
    const problem = `the routed port ${port} is open only on localhost, not on 0.0.0.0`;
    return { kind: "wrong-port", problem };
  }
  const problem = `nothing listens on the routed port ${port}`;
  const others = [...new Set(open)].filter((other) => !ports.includes(other));
  if (others.length === 0) return { kind: "closed-port", problem };
  const named = others.sort((a, b) => a - b).slice(0, namedPortsMax);
  return { kind: "wrong-port", problem: `${problem} (the task listens on ${named.join(", ")})` };
}
