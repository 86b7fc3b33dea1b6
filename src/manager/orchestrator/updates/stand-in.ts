import type { Service } from "../../../gen/skep/Service.ts";
import { restartPolicyOf } from "../../../model/defaults.ts";
import type { Action } from "../actions.ts";
import { createTask, type DecisionContext } from "../new-task.ts";
import { mayRestart } from "../restart-policy.ts";
import type { Slot } from "../slots.ts";
import {
  endedByItself,
  hasEnded,
  isOnDownNode,
  isUnassigned,
  type NodeLookup,
  observedAtMs,
  specVersionOf,
} from "../task-facts.ts";
import { sameTaskSpec } from "./dirty.ts";
import { fitsNowhere } from "./handover.ts";
import { isUpdating } from "./update.ts";

/**
 * Restarts a slot's old task with its own spec and restart policy while its successor fits nowhere. Otherwise an update
 * that cannot proceed would lose a replica with each crash and each lost node.
 */
export function planStandIn(
  service: Service,
  slot: Slot,
  nodes: NodeLookup,
  context: DecisionContext,
): Action[] {
  const [next] = slot.clean;
  if (next === undefined || slot.dirty.length > 0 || !isUpdating(service)) return [];
  if (!slot.clean.every(fitsNowhere)) return [];
  const old = slot.tasks.findLast((task) => !isUnassigned(task));
  if (old === undefined || sameTaskSpec(old, next) || !mayRestart(old, slot.tasks)) return [];
  if (!hasEnded(old) && !isOnDownNode(old, nodes)) return [];
  const atMs = endedByItself(old) ? observedAtMs(old) + restartPolicyOf(old.spec).delayMs : 0;
  if (atMs > context.nowMs) return [{ kind: "wakeAt", atMs }];
  const { task } = createTask(service, slot.key, "RUNNING", context);
  const { spec, specVersion, logDriver } = old;
  return [
    {
      kind: "createTask",
      task: { ...task, spec, specVersion, logDriver },
      specVersion: specVersionOf(service),
    },
  ];
}
