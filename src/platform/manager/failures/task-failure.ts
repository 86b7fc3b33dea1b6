import type { Task } from "../../../gen/skep/Task.ts";
import { observedState } from "../../../manager/orchestrator/task-facts.ts";
import { restartPolicyOf } from "../../../model/defaults.ts";
import { routesOf } from "../../../model/routes/service-routes.ts";

/** A service that is restarted after so long a delay is meant to end, like a job with a schedule. */
const restMs = 60_000;

/** Whether the task has failed. An exit with code 0 counts if the service was meant to keep running, or has a route. */
export function hasFailed(task: Task): boolean {
  const state = observedState(task);
  if (state !== "COMPLETE") return state === "FAILED" || state === "REJECTED";
  if (routesOf(task.serviceAnnotations?.labels).length > 0) return true;
  const { condition, delayMs } = restartPolicyOf(task.spec);
  return task.jobIteration === null && condition === "RESTART_ANY" && delayMs < restMs;
}

/** Why a task has failed. */
export function causeOf({ status }: Task): string {
  if (status?.state === "COMPLETE") return "its command ended with exit code 0";
  return status?.err || status?.message || "it has failed";
}
