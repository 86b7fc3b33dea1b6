import type { Service } from "../../../gen/skep/Service.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { updateConfigOf } from "../../../model/defaults.ts";
import { stopDelayOf } from "../../../model/networks/balancer-labels.ts";
import { isNodeFault } from "../../../model/pressure.ts";
import { isReplicated } from "../../../model/service-mode.ts";
import { keepGettingRejected } from "../node-faults.ts";
import {
  endedByItself,
  isOnDrainedNode,
  type NodeLookup,
  observedState,
  shouldRun,
} from "../task-facts.ts";
import { fitsNowhere } from "./handover.ts";
import { isPaused } from "./update-status.ts";

/**
 * Whether a task of a drained node runs on until its replacement does. A proxy that polls the API would otherwise see
 * a service without tasks, and fail all requests until its next poll. This is for start-first services with a stop
 * delay. The drain goes ahead once a replacement has failed or fits nowhere. A fault of a node is no such failure, unless
 * it keeps repeating. `slot` is sorted by age.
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
    stopDelayOf(service.spec?.annotations?.labels).ms > 0 &&
    !haveFailed(slot.slice(slot.indexOf(task) + 1))
  );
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
