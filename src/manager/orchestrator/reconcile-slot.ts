import type { Service } from "../../gen/skep/Service.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { serviceModeOf } from "../../model/service-mode.ts";
import type { Action } from "./actions.ts";
import { keepsLastTask } from "./handover/drain-handover.ts";
import { replicatedRules } from "./modes/replicated.ts";
import type { DecisionContext } from "./new-task.ts";
import { recoveryStateOf } from "./revisions/recovery.ts";
import { isOccupied, numberedSlot, slotsOf } from "./slots.ts";
import { superviseSlot } from "./supervise-slot.ts";
import type { NodeLookup } from "./task-queries.ts";
import { planWithUnreachableTasks } from "./unreachable/plan-unreachable.ts";
import { isUpdating } from "./update-status.ts";
import { planUpdate } from "./updates/update.ts";

/**
 * Whether a task change can only affect its own slot. True for a replicated service in a steady state. The exception is
 * a service whose last task must keep running during a drain, because that depends on the other slots.
 */
export function isDecidedBySlot(service: Service): boolean {
  return (
    serviceModeOf(service.spec) === "replicated" &&
    !service.pendingDelete &&
    !service.stopped &&
    !service.lastRun &&
    !isUpdating(service) &&
    // After a failure, what a slot tries next depends on what works in the others.
    recoveryStateOf(service) === "none" &&
    !keepsLastTask(service)
  );
}

/**
 * Plans the same actions as `reconcileService`, but for one slot and from its tasks alone. So the cost does not depend
 * on the size of the service. Returns undefined when the other slots matter, because the slot is empty or has an
 * outdated task.
 */
export function reconcileSlot(
  service: Service,
  tasks: Iterable<Task>,
  nodes: NodeLookup,
  context: DecisionContext,
): Action[] | undefined {
  if (!isDecidedBySlot(service)) return undefined;
  const [slot] = slotsOf(service, tasks, nodes, numberedSlot);
  if (slot === undefined || slot.outdated) return undefined;
  return planWithUnreachableTasks(service, slot.tasks, { nodes, nowMs: context.nowMs }, () => [
    ...superviseSlot(service, slot, nodes, replicatedRules(service), context),
    ...planUpdate(service, [slot], isOccupied, context).actions,
  ]);
}
