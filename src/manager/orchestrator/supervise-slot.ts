import type { Service } from "../../gen/skep/Service.ts";
import type { Task } from "../../gen/skep/Task.ts";
import type { Action } from "./actions.ts";
import { createTask, type DecisionContext } from "./new-task.ts";
import { promotionTimeMs, replacementTimeMs } from "./restart-policy.ts";
import { isMoving, isOccupied, type Slot } from "./slots.ts";
import { isUnassigned, type NodeLookup, observedState, stopTask } from "./task-facts.ts";
import { keepsPlace } from "./updates/handover.ts";
import { planStandIn } from "./updates/stand-in.ts";
import { isUpdating } from "./updates/update.ts";

/** How the slots of a service are supervised. */
export interface SlotRules {
  /** The desired state of the service's tasks. */
  readonly desiredState: "RUNNING" | "COMPLETE";
  readonly startFirst: boolean;
  /** Whether an empty slot may get a new task now. A global service's node may be paused. */
  mayCreate(slot: Slot): boolean;
}

/**
 * The restart supervisor. It keeps exactly one live task in a slot. Lost tasks are stopped and get a replacement with
 * desired state READY, which may run once `promotionTimeMs` is reached. If there are several live tasks, all but the
 * best are stopped.
 */
export function superviseSlot(
  service: Service,
  slot: Slot,
  nodes: NodeLookup,
  rules: SlotRules,
  context: DecisionContext,
): Action[] {
  const actions: Action[] = slot.lost.map(stopTask);
  if (!isOccupied(slot)) {
    if (slot.finished || !rules.mayCreate(slot)) return actions;
    const atMs = replacementTimeMs(slot.tasks.at(-1), service.specVersion?.index ?? 0);
    if (atMs > context.nowMs) actions.push({ kind: "wakeAt", atMs });
    else actions.push(createTask(service, slot.key, "READY", context));
    return actions;
  }
  const surplus = surplusTasks(slot, rules.startFirst || isMoving(slot));
  actions.push(...surplus.map(stopTask));
  if (rules.mayCreate(slot)) actions.push(...planStandIn(service, slot, nodes, context));
  for (const task of [...slot.clean, ...slot.dirty]) {
    if (task.desiredState !== "READY" || surplus.includes(task)) continue;
    // The wait for a predecessor begins only when that one has been asked to stop.
    if (slot.dirty.some((old) => old !== task && !isUnassigned(old))) continue;
    // A successor without a place stays READY, so that it also waits for an old task that is restarted meanwhile.
    if (isUpdating(service) && isUnassigned(task) && slot.clean.includes(task)) continue;
    const atMs = promotionTimeMs(task, slot.tasks, nodes);
    if (atMs <= context.nowMs) {
      actions.push({ kind: "setDesired", taskId: task.id, desired: rules.desiredState });
    } else {
      actions.push({ kind: "wakeAt", atMs });
    }
  }
  return actions;
}

/** The live tasks that should stop because there is a better one. */
function surplusTasks(slot: Slot, startFirst: boolean): Task[] {
  const clean = bestFirst(slot.clean);
  const dirty = bestFirst(slot.dirty);
  const surplus = [...clean.slice(1), ...dirty.slice(1)];
  const next = clean[0];
  const old = dirty[0];
  if (next !== undefined && old !== undefined && !keepsPlace(old, next, startFirst)) {
    surplus.push(old);
  }
  return surplus;
}

/** Sorts running tasks before others, then older ones before newer ones. */
function bestFirst(tasks: readonly Task[]): Task[] {
  return [
    ...tasks.filter((task) => observedState(task) === "RUNNING"),
    ...tasks.filter((task) => observedState(task) !== "RUNNING"),
  ];
}
