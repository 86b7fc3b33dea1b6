import type { TaskReasonFacts } from "../../api/syntax/reasons/kinds.ts";
import type { Clock } from "../../base/clock.ts";
import { elapsedInWords } from "../../base/elapsed.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { healthTimeMs, timeToSettleMs } from "../../model/health-time.ts";
import type { HealthCheck, HealthStatus } from "./health-check.ts";

export interface Start {
  readonly task: Task;
  /** The check as its user has set it, and as it runs. */
  readonly own: HealthCheck;
  readonly check: HealthCheck;
}

export interface StartDeps {
  readonly clock: Clock;
  readonly onWait?: (taskId: string, note: string, reason: TaskReasonFacts) => void;
}

/**
 * Says why a task waits once its own check would have failed it. Call the result when the start is over. It reports how
 * long a slow one took, by which the leader times the next.
 */
export function watchStart(
  { task, own, check }: Start,
  { clock, onWait }: StartDeps,
): (outcome?: HealthStatus) => void {
  const allowedMs = timeToSettleMs(check);
  if (allowedMs > healthTimeMs(task.spec))
    onWait?.(task.id, "", { kind: "health-check", allowedMs });
  const startMs = clock.monotonic();
  const ownMs = own.startPeriodMs + own.retries * own.intervalMs;
  const timer = clock.setTimer(ownMs, () => {
    if (check.startPeriodMs <= own.startPeriodMs) return;
    const periodMs = check.startPeriodMs + check.retries * check.intervalMs;
    onWait?.(
      task.id,
      `waiting for its health check to pass; it gets ${elapsedInWords(periodMs).toLowerCase()}, because it may be loading or recovering its data`,
      { kind: "health-check", allowedMs: allowedMs - ownMs },
    );
  });
  return (outcome) => {
    timer.cancel();
    const tookMs = Math.round(clock.monotonic() - startMs);
    if (outcome === "unhealthy" || (outcome === "healthy" && tookMs > ownMs))
      onWait?.(task.id, "", { kind: "slow-start", allowedMs: tookMs });
  };
}
