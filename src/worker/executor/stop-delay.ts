import type { Task } from "../../gen/skep/Task.ts";
import { stopDelayOf } from "../../model/networks/balancer-labels.ts";
import { durationMs } from "../../model/time.ts";
import type { AssignmentSet } from "../agent/assignment-set.ts";

/**
 * Pure: how long a task that must stop runs on, so that proxies which poll the API can turn away from it. Without
 * another task, such a proxy fails requests anyway, and an automatic delay would only hold up the replacement.
 */
export function stopDelayMs(task: Task, set: Pick<AssignmentSet, "service" | "endpoint">): number {
  const service = set.service.get(task.serviceId);
  // The task has its service's labels only as they were at its creation.
  const { ms, isAutomatic } = service?.stopDelay
    ? { ms: durationMs(service.stopDelay, 0), isAutomatic: service.stopDelayIsAutomatic }
    : stopDelayOf(task.serviceAnnotations?.labels);
  if (ms === 0 || !isAutomatic) return ms;
  const hasOther = [...set.endpoint.values()].some(
    ({ serviceId, taskId, serving }) =>
      serving && serviceId === task.serviceId && taskId !== task.id,
  );
  return hasOther ? ms : 0;
}
