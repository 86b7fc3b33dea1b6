import type { LocalRestarts } from "../../gen/skep/LocalRestarts.ts";
import type { Task } from "../../gen/skep/Task.ts";
import type { TaskStatus } from "../../gen/skep/TaskStatus.ts";
import type { RestartPolicyValues } from "../../model/defaults.ts";
import { restartPolicyOfTask } from "../../model/job-schedule.ts";
import { joinRestarts, localRestartsOf } from "../../model/local-restarts.ts";

/** Longer than an election, after which the leader replaces a task as usual. */
const leaderPatienceMs = 3_000;
/** Keeps a program that exits at once from taking all of its host's time. */
const delayMinMs = 1_000;

/** What a node knows when the container of a running task has ended, and no leader has answered since. */
export interface EndedRun {
  readonly task: Task;
  /** The node's own status of the task. */
  readonly status: TaskStatus;
  readonly hasFailed: boolean;
  readonly endedAtMs: number;
  readonly nowMs: number;
  /** For how long the node has had no session, or has waited for the leader's answer. */
  readonly noLeaderMs: number;
  /** Whether the container still has its network, mounts and secrets, and may write to its volumes. */
  readonly canRunAgain: boolean;
}

export type RestartStep =
  /** The task gets its final state, and the rest is up to the leader. */
  | { readonly kind: "report" }
  /** If a leader answers meanwhile, the node reports. */
  | { readonly kind: "wait"; readonly forMs: number }
  | { readonly kind: "restart" };

/** Pure: whether and when a node restarts a task in place. */
export function nextRestartStep(run: EndedRun): RestartStep {
  const { task, hasFailed, endedAtMs, nowMs, noLeaderMs } = run;
  const policy = restartPolicyOfTask(task);
  const own = countedRestarts(run);
  const restarts = task.earlierRestarts ? joinRestarts(task.earlierRestarts, own) : own;
  const hasAttempts =
    policy.maxAttempts === 0 || attemptsOf(restarts, endedAtMs, policy) < policy.maxAttempts;
  if (!run.canRunAgain || !hasAttempts || !isWanted(task, hasFailed, policy))
    return { kind: "report" };
  const delayMs = Math.max(
    delayMinMs,
    policy.delayMs * (policy.delayGrowth ?? 1) ** restarts.count,
  );
  const forMs = Math.max(endedAtMs + delayMs - nowMs, leaderPatienceMs - noLeaderMs);
  return forMs > 0 ? { kind: "wait", forMs } : { kind: "restart" };
}

// The restarts during an earlier loss of the leader count only for jobs.
function countedRestarts(run: EndedRun): LocalRestarts {
  const all = localRestartsOf(run);
  const atMs = all.atMs.filter((restartMs) => restartMs >= run.nowMs - run.noLeaderMs);
  const countsAll = run.task.desiredState === "COMPLETE" || atMs.length === all.atMs.length;
  return countsAll ? all : { ...all, count: atMs.length, atMs };
}

function isWanted(task: Task, hasFailed: boolean, { condition }: RestartPolicyValues): boolean {
  if (task.spec?.oneOff || condition === "RESTART_NONE") return false;
  if (task.desiredState === "COMPLETE") return hasFailed;
  return task.desiredState === "RUNNING" && (hasFailed || condition !== "RESTART_ON_FAILURE");
}

// Counts as the orchestrator does: the restarts within the window or, if the delays alone would fill that, those since
// the last run that lasted for a whole window.
function attemptsOf(
  { count, atMs }: LocalRestarts,
  endedAtMs: number,
  { windowMs, delayMs, maxAttempts }: RestartPolicyValues,
): number {
  if (windowMs === 0) return count;
  const isWide = windowMs > maxAttempts * delayMs;
  const lastForgiven = atMs.findLastIndex((startMs, index) => {
    const nextMs = isWide ? undefined : atMs[index + 1];
    return (nextMs === undefined ? endedAtMs : nextMs - delayMs) - startMs >= windowMs;
  });
  return lastForgiven < 0 ? count : atMs.length - 1 - lastForgiven;
}
