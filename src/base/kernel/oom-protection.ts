import { readFileSync, writeFileSync } from "node:fs";

/** With -1000 the kernel could not even end a daemon that has itself taken all memory. */
const protectedScore = -999;

/** A line of a shell script after which its programs are the first that the OOM killer chooses. */
export const giveWayLine = "{ echo 1000 > /proc/self/oom_score_adj; } 2> /dev/null || true";

/**
 * Makes this process, and those that it starts, the last that the OOM killer chooses. Returns false if the process
 * lacks CAP_SYS_RESOURCE, as it does in some containers.
 */
export function protectFromOomKiller(): boolean {
  const score = Number(readFileSync("/proc/self/oom_score_adj", "utf8"));
  return score <= protectedScore || setScore("self", protectedScore);
}

/** Takes the inherited protection from a child process that has just been started. */
export function dropOomProtection(pid: number | undefined): void {
  if (pid !== undefined) setScore(pid, 0);
}

function setScore(pid: number | "self", score: number): boolean {
  try {
    writeFileSync(`/proc/${pid}/oom_score_adj`, String(score));
    return true;
  } catch {
    return false;
  }
}
