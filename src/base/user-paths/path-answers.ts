import { systemClock } from "../clock.ts";
import { runCommand, tryCommand } from "../command.ts";
import { ClusterError, isClusterError } from "../errors.ts";

/** A shorter wait is not worth telling. */
const quietMs = 2_000;
/** How long a request waits for a path. */
export const pathTimeoutMs = 30_000;

/** Somebody who waits for a path for as long as it takes, as a task does. */
export interface Waiter {
  readonly signal: AbortSignal;
  /** Is told what takes so long, and "" when that is over. */
  readonly onWait: (reason: string) => void;
}

/**
 * Waits until the file system of `path` answers, and resolves with whether the path exists. Without a waiter, it throws
 * DEADLINE_EXCEEDED after 30 s.
 */
export async function pathAnswers(path: string, waiter?: Waiter): Promise<boolean> {
  // A client may answer stat(2) from its cache, but must ask the server for statfs(2).
  const asked = tryCommand("stat", ["--file-system", "--format=", "--", path], {
    env: { PATH: process.env["PATH"], LC_ALL: "C" },
    timeoutMs: waiter === undefined ? pathTimeoutMs : Number.POSITIVE_INFINITY,
    signal: waiter?.signal,
  });
  const { exitCode, stderr } = await tellingWait(path, waiter, asked).catch((error: unknown) => {
    throw isClusterError(error, "DEADLINE_EXCEEDED") ? unanswered(path) : error;
  });
  if (exitCode === 0) return true;
  const reason = stderr.trim().split(": ").at(-1) ?? "";
  if (/^(No such file or directory|Not a directory)$/.test(reason)) return false;
  // Some FUSE programs have no statfs(2). That is an answer too.
  if (/^(Function not implemented|Operation not supported)$/.test(reason)) return true;
  throw new ClusterError("INTERNAL", `cannot access ${path}: ${reason}`);
}

/** The paths without symbolic links. Throws INTERNAL if one does not exist, and DEADLINE_EXCEEDED after 30 s. */
export async function realPaths(paths: readonly string[]): Promise<string[]> {
  if (paths.length === 0) return [];
  const { stdout } = await runCommand("realpath", ["-ez", "--", ...paths]);
  return stdout.split("\0").slice(0, -1);
}

/** Resolves with `work`. If that takes long, the waiter is told that it waits for `what`. */
export async function tellingWait<T>(
  what: string,
  waiter: Waiter | undefined,
  work: Promise<T>,
): Promise<T> {
  let isTold = false;
  const timer = systemClock.setTimer(quietMs, () => {
    isTold = true;
    waiter?.onWait(`waiting for ${what}, whose file system is slow or does not answer`);
  });
  try {
    return await work;
  } finally {
    timer.cancel();
    if (isTold) waiter?.onWait("");
  }
}

/** The error for a request that has waited long enough. */
export function unanswered(what: string): ClusterError {
  const text = `the file system of ${what} does not answer; check its server, and try again`;
  return new ClusterError("DEADLINE_EXCEEDED", text);
}
