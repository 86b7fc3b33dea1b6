import { mkdtemp, rm } from "node:fs/promises";
import { join } from "node:path";
import { forEachLimited } from "../../base/async/for-each-limited.ts";
import { errorMessage } from "../../base/errors.ts";
import type { SshAddress } from "../../client/connection/endpoint.ts";
import { retryFor } from "../../operations/retry-request.ts";
import { Interrupted } from "../../operations/session.ts";
import type { Session } from "../session.ts";
import { RemoteHost } from "./remote-host.ts";

/** Concurrency limit. Beyond this, a laptop's uplink is the bottleneck. */
const hostsAtOnce = 8;
const retryMs = 1_000;

export type OpenHost = (address: SshAddress) => RemoteHost;

/** Calls `use` with the hosts and a function to open more, then closes all their ssh connections. */
export async function withHosts(
  session: Session,
  addresses: readonly SshAddress[],
  use: (hosts: readonly RemoteHost[], open: OpenHost) => Promise<void>,
): Promise<void> {
  // Not os.tmpdir(): on macOS its path is too long for a Unix socket.
  const folder = await mkdtemp("/tmp/skep-ssh-");
  const hosts: RemoteHost[] = [];
  const open: OpenHost = (address) => {
    const host = new RemoteHost(address, join(folder, String(hosts.length)));
    hosts.push(host);
    return host;
  };
  try {
    await use(addresses.map(open), open);
  } catch (error) {
    if (!session.interrupted.aborted) throw error;
    throw new Interrupted("Interrupted. The same command continues where this one has stopped.");
  } finally {
    await forEachLimited(hosts, hostsAtOnce, (host) => host.close());
    await rm(folder, { recursive: true, force: true });
  }
}

/** Runs `step` on all hosts, then throws their errors together, each prefixed with its host's name. */
export async function forEachHost<T extends { readonly name: string }>(
  session: Session,
  hosts: readonly T[],
  step: (host: T) => Promise<void>,
  concurrency = hostsAtOnce,
): Promise<void> {
  const problems = new Map<T, string>();
  await forEachLimited(hosts, concurrency, async (host) => {
    if (session.interrupted.aborted) return;
    await step(host).catch((error: unknown) => problems.set(host, errorMessage(error)));
  });
  session.interrupted.throwIfAborted();
  throwProblems(hosts.map((host) => [host.name, problems.get(host)]));
}

/** Throws one error for all hosts that have a problem. */
export function throwProblems(
  problems: readonly (readonly [name: string, problem: string | undefined])[],
): void {
  const texts = problems.flatMap(([name, problem]) =>
    problem === undefined ? [] : `${name}: ${problem.replaceAll("\n", "\n  ")}`,
  );
  if (texts.length > 0) throw new Error(texts.join("\n"));
}

export function throwIfProblem(problem: string | undefined): void {
  if (problem !== undefined) throw new Error(problem);
}

/** If `work` throws, appends `note` to the error message, to tell the user what state things are in. */
export async function withErrorNote<T>(
  note: string | (() => string),
  work: () => Promise<T>,
): Promise<T> {
  try {
    return await work();
  } catch (cause) {
    const line = typeof note === "string" ? note : note();
    throw new Error(`${errorMessage(cause)}\n${line}`, { cause });
  }
}

/** Repeats `attempt` while it throws, and throws its last error after `timeoutMs`. */
export async function retryUntilTimeout<T>(
  session: Session,
  timeoutMs: number,
  attempt: () => Promise<T>,
  pauseMs = retryMs,
): Promise<T> {
  return await retryFor(session, attempt, { timeoutMs, pauseMs });
}
