import type { Service } from "../../../gen/skep/Service.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { updateConfigOf } from "../../../model/defaults.ts";
import { stopDelayOf } from "../../../model/networks/balancer-labels.ts";
import { isNodeFault } from "../../../model/pressure.ts";
import { isRouted } from "../../../model/routes/service-routes.ts";
import { isReplicated } from "../../../model/service-mode.ts";
import { keepGettingRejected } from "../node-faults.ts";
import {
  byAge,
  endedByItself,
  isOnDrainedNode,
  isOnLostNode,
  type NodeLookup,
  observedState,
  shouldRun,
} from "../task-facts.ts";
import { isPaused } from "../update-status.ts";
import { fitsNowhere } from "./handover.ts";

/**
 * Whether a task of a drained node runs on until its replacement does. This is for start-first services behind a proxy,
 * which would otherwise see a service without tasks. The drain goes ahead once a replacement has failed or fits nowhere.
 * A fault of a node is no such failure, unless it keeps repeating. `slot` is sorted by age.
 */
export function awaitsReplacement(
  service: Service,
  task: Task,
  slot: readonly Task[],
  nodes: NodeLookup,
): boolean {
  return (
    isOnDrainedNode(task, nodes) &&
    observedState(task) === "RUNNING" &&
    isReplicated(service) &&
    !isPaused(service) &&
    updateConfigOf(service).order === "START_FIRST" &&
    isBehindProxy(service) &&
    !haveFailed(slot.slice(slot.indexOf(task) + 1))
  );
}

/**
 * The task that runs on when a drain would take all tasks of a stop-first service behind a proxy. It goes once another
 * slot runs elsewhere, or once none can be expected to. So each slot still stops first, and the proxy always has a task.
 */
export function lastToLeave(
  service: Service,
  slots: readonly (readonly Task[])[],
  nodes: NodeLookup,
): Task | undefined {
  if (!keepsLastTask(service)) return;
  const running = slots.flat().filter((one) => shouldRun(one) && observedState(one) === "RUNNING");
  if (running.some((one) => !isOnLostNode(one, nodes))) return;
  const [last] = running.filter((one) => isOnDrainedNode(one, nodes)).sort(byAge);
  if (last === undefined) return;
  const isComing = (slot: readonly Task[]) => {
    const since = slot.findLastIndex((one) => one.nodeId === last.nodeId) + 1;
    return !slot.includes(last) && slot.some(shouldRun) && !haveFailed(slot.slice(since));
  };
  return slots.map((slot) => slot.toSorted(byAge)).some(isComing) ? last : undefined;
}

/** Whether `lastToLeave` applies to the service. */
export function keepsLastTask(service: Service): boolean {
  return (
    isReplicated(service) &&
    updateConfigOf(service).order !== "START_FIRST" &&
    isBehindProxy(service)
  );
}

// A stop delay is for a proxy that polls the API.
function isBehindProxy({ spec }: Service): boolean {
  return stopDelayOf(spec?.annotations?.labels).ms > 0 || isRouted(spec);
}

function haveFailed(replacements: readonly Task[]): boolean {
  return (
    keepGettingRejected(replacements) ||
    replacements.some(
      (next) =>
        (endedByItself(next) && !isNodeFault(next)) || (shouldRun(next) && fitsNowhere(next)),
    )
  );
}
