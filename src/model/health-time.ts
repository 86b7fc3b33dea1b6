import type { Task } from "../gen/skep/Task.ts";
import type { TaskSpec } from "../gen/skep/TaskSpec.ts";
import { durationMs } from "./time.ts";

/** Docker's defaults for a health check. */
export const healthDefaults = { intervalMs: 30_000, timeoutMs: 30_000, retries: 3 };

/** The longest time after which a new container is healthy or unhealthy. */
export function timeToSettleMs(
  check: typeof healthDefaults & { readonly startPeriodMs: number },
): number {
  return check.startPeriodMs + check.retries * (check.intervalMs + check.timeoutMs);
}

/** That time as far as the spec tells. Only the task's node knows what its image adds. */
export function healthTimeMs(spec: TaskSpec | null): number {
  const check = spec?.container?.healthcheck;
  if (!check || check.test[0] === "NONE") return 0;
  return timeToSettleMs({
    startPeriodMs: durationMs(check.startPeriod, 0),
    intervalMs: durationMs(check.interval, 0) || healthDefaults.intervalMs,
    timeoutMs: durationMs(check.timeout, 0) || healthDefaults.timeoutMs,
    retries: check.retries || healthDefaults.retries,
  });
}

/** The time in which a task may set up, load or recover its data, unless it has been seen to need more. */
export const patientStartMs = 300_000;

/** How long a task took to become healthy, or was given in vain; 0 if the time of its check was enough. */
export function slowStartMs({ status }: Task): number {
  return status?.reason?.kind === "slow-start" ? status.reason.allowedMs : 0;
}
