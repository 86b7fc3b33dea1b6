import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import { createDirtyCheck } from "../../../../manager/orchestrator/dirty.ts";
import {
  hasEnded,
  type NodeLookup,
  observedState,
  shouldRun,
} from "../../../../manager/orchestrator/task-queries.ts";
import { isPaused } from "../../../../manager/orchestrator/update-status.ts";
import { canaryPercentOf } from "../../../../model/canary.ts";
import { defaultWeight } from "../../../../model/routes/service-routes.ts";

/** HAProxy's limit. */
const weightMax = 256;

/**
 * The load balancer weights of a service's tasks, by id. During a canary update, the new tasks share the canary
 * percentage, and get their weight before they start. Tasks failed for their HTTP errors get weight 0 while the update
 * is paused or until they are replaced, unless that would more than double the load on the rest.
 */
export function routeWeights(
  service: Service,
  tasks: readonly Task[],
  nodes: NodeLookup,
): Record<string, number> {
  const weights: Record<string, number> = {};
  const percent = canaryPercentOf(service);
  if (percent === undefined && !tasks.some((task) => task.trafficFailure)) return weights;
  const live = tasks.filter((task) => shouldRun(task) && !hasEnded(task));
  const running = live.filter((task) => observedState(task) === "RUNNING");
  const isOld = createDirtyCheck(service, nodes);
  const failed = running.filter(
    (task) => task.trafficFailure && (isPaused(service) || isOld(task)),
  );
  if (2 * failed.length <= running.length) for (const { id } of failed) weights[id] = 0;
  const old = running.filter((task) => isOld(task) && weights[task.id] !== 0);
  const fresh = live.filter((task) => !isOld(task) && weights[task.id] !== 0);
  if (percent === undefined || old.length === 0 || fresh.length === 0) return weights;
  // The desired weight of one new task relative to one old task. Rounding favours the old tasks, which keep the default
  // weight if possible.
  const ratio = (percent * old.length) / ((100 - percent) * fresh.length);
  const weight = Math.min(weightMax, Math.max(1, Math.floor(defaultWeight * ratio)));
  for (const { id } of fresh) weights[id] = weight;
  if (weight > 1 && weight < weightMax) return weights;
  // The new tasks' weight is at a limit, so reach the ratio by adjusting the old tasks instead.
  for (const { id } of old) weights[id] = Math.min(weightMax, Math.ceil(weight / ratio));
  return weights;
}
