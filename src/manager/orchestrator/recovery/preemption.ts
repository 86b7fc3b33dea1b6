import type { Node } from "../../../gen/skep/Node.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { asksTheSame } from "../../../model/specs/same-specs.ts";
import { allows } from "../../../model/volumes/allowed-nodes.ts";
import { isWithItsVolume } from "../../../model/volumes/tracking.ts";
import type { PinnedTask } from "../../../scheduler/filters/pin.ts";
import { takesTasks } from "../../../scheduler/filters/ready.ts";
import { handoverWaitOf } from "../../../scheduler/handover-wait.ts";
import { keepsPlace, nodeInfoOf, usageOf } from "../../../scheduler/node-info.ts";
import { nodeWithout } from "../../../scheduler/node-without.ts";
import { Pipeline } from "../../../scheduler/pipeline.ts";
import { dataAllowsOrigin } from "../../../scheduler/place-at-origin.ts";
import type { Assignment } from "../../../scheduler/scheduling-pass.ts";
import { chooseGeneric } from "../../../scheduler/scheduling-pass.ts";
import { dataAnchorOf } from "../../../scheduler/volumes/path-anchor.ts";
import type { StoreView } from "../../../store/store-view.ts";
import type { Action } from "../actions.ts";
import { fitsNowhere } from "../handover/handover.ts";
import { hasAnonymousData } from "../task-data.ts";
import {
  byAge,
  endedByItself,
  hasEnded,
  isUnassigned,
  observedAtMs,
  observedState,
  runningAtMs,
  shouldRun,
} from "../task-facts.ts";
import { canFailBack, failBack } from "./failback.ts";

/** How a task that fits nowhere gets back the capacity that its slot had. */
export interface Preemption {
  readonly actions: readonly Action[];
  /** Reserves the capacity while the victims stop. Not set if they move away first. */
  readonly claim?: Assignment;
}

/** Whether the task fits nowhere, and other tasks could be in its way. */
export function lacksCapacity(task: Task): boolean {
  if (!shouldRun(task) || !fitsNowhere(task) || task.jobIteration || task.spec?.oneOff)
    return false;
  const { reserved, ports } = usageOf(task);
  return reserved.nanoCpus + reserved.memoryBytes + reserved.generic.size + ports.length > 0;
}

/**
 * Pure: takes the place that a slot had on a node back from the tasks that have come there since. A task that can run
 * on no other node always has that right. Any other has it after a failover, against tasks that lose nothing by it.
 * A new service, or one that asks for more than before, preempts nothing. Undefined if the task must wait.
 */
export function planPreemption(view: StoreView, task: Task, nowMs: number): Preemption | undefined {
  const earlier = placedBefore(view, task);
  const last = earlier.at(-1);
  // A slot that is rejected again and again frees its place each time, and would stop each task that takes it.
  if (last === undefined || (observedState(last) === "REJECTED" && !hasStarted(last)))
    return undefined;
  const anchor = dataAnchorOf(view, task);
  if (earlier.some(shouldRun) || !asksTheSame(last.spec, task.spec)) return undefined;
  if (anchor.kind === "wait" || handoverWaitOf(view, task) !== undefined) return undefined;
  const onlyNodeId = onlyNodeOf(view, task);
  const node = view.get("node", onlyNodeId ?? task.origin?.nodeId ?? "");
  if (node === undefined || earlier.some((other) => other.nodeId === node.id && !hasEnded(other)))
    return undefined;
  if (onlyNodeId ? last.nodeId !== node.id : !dataAllowsOrigin(view, task)) return undefined;

  const info = nodeInfoOf(node, view.tasksOfNode(node.id));
  const pinned: PinnedTask = "pin" in anchor ? { ...task, pin: anchor.pin } : task;
  const pipeline = new Pipeline(pinned);
  const without = (victims: readonly Task[]) =>
    nodeWithout(info, (holder) => !keepsPlace(holder) || victims.includes(holder));
  const mustYield = (holder: Task): boolean => {
    const isBound = isWithItsVolume(view, holder) || onlyNodeOf(view, holder) !== undefined;
    if (onlyNodeId === undefined) return !isBound && losesNothing(view, holder);
    if (!isBound) return isDisplaced(holder) || tookPlaceOf(holder, last, task);
    return (
      tookPlaceOf(holder, last, task) &&
      heldPlace(last, node) &&
      !heldPlace(placedBefore(view, holder).at(-1), node)
    );
  };
  const candidates = info.holders.filter(
    (holder) => isPreemptible(holder, node) && mustYield(holder),
  );
  if (pipeline.fits(info) || !pipeline.fits(without(candidates))) return undefined;
  const victims = fewest(candidates, (some) => pipeline.fits(without(some)));
  if (victims.some((victim) => isMovingAway(view, victim))) return undefined;
  const movable = victims.find((victim) => !victim.moving && canFailBack(view, victim, [], nowMs));
  if (movable) return { actions: failBack(view, movable, nowMs) };
  return {
    actions: victims.map(({ id }) => ({ kind: "interrupt", taskId: id })),
    claim: { taskId: task.id, nodeId: node.id, generic: chooseGeneric(without(victims), task) },
  };
}

/** The node to which the task is bound by its mode, its data or its constraints. */
function onlyNodeOf(view: StoreView, task: Task): string | undefined {
  if (task.slot === 0) return task.nodeId;
  const anchor = dataAnchorOf(view, task);
  if ("pin" in anchor) return anchor.pin.nodeId;
  const allowed = [...view.all("node")].filter((node) => allows(task.spec, node));
  return allowed.length === 1 ? allowed[0]?.id : undefined;
}

/** The other tasks of the slot that have had a node, oldest first. */
function placedBefore(view: StoreView, { id, serviceId, slot, nodeId }: Task): Task[] {
  return view
    .tasksOfSlot(serviceId, slot)
    .filter(
      (other) => other.id !== id && !isUnassigned(other) && (slot > 0 || other.nodeId === nodeId),
    )
    .sort(byAge);
}

/** Decides between two bound slots. A task that was preempted holds no place, so they do not take turns. */
function heldPlace(task: Task | undefined, node: Node): boolean {
  return task?.nodeId === node.id && hasStarted(task) && !task.moving;
}

function isPreemptible(task: Task, node: Node): boolean {
  if (!shouldRun(task) || isUnassigned(task) || task.jobIteration || task.spec?.oneOff)
    return false;
  return !hasStarted(task) || !hasAnonymousData(task, node);
}

function isDisplaced({ origin, nodeId }: Task): boolean {
  return Boolean(origin) && origin?.nodeId !== nodeId;
}

function hasStarted(task: Task): boolean {
  return runningAtMs(task) !== undefined;
}

// A service that was stopped on request has given up its place.
function tookPlaceOf(holder: Task, ended: Task, successor: Task): boolean {
  const runningMs = runningAtMs(holder);
  if (runningMs === undefined) return true;
  const wasLost = endedByItself(ended) || successor.origin?.phase === "ORIGIN_FAILOVER";
  return wasLost && runningMs >= observedAtMs(ended);
}

/** Whether the task is displaced, and either serves nobody yet or has its own node to return to. */
function losesNothing(view: StoreView, task: Task): boolean {
  const origin = view.get("node", task.origin?.nodeId ?? "");
  return isDisplaced(task) && (!hasStarted(task) || (origin !== undefined && takesTasks(origin)));
}

function isMovingAway(view: StoreView, task: Task): boolean {
  const isStuck = (other: Task) =>
    byAge(task, other) < 0 && (fitsNowhere(other) || hasEnded(other));
  return task.moving && !view.tasksOfSlot(task.serviceId, task.slot).some(isStuck);
}

/** Spares as many candidates as possible: first those that belong on the node, then those that run, oldest first. */
function fewest(
  candidates: readonly Task[],
  isEnough: (victims: readonly Task[]) => boolean,
): readonly Task[] {
  const rank = (task: Task) =>
    Number(task.moving) * 4 + Number(isDisplaced(task)) * 2 + Number(!hasStarted(task));
  let victims = candidates;
  for (const spared of candidates.toSorted((a, b) => rank(a) - rank(b) || byAge(a, b))) {
    const others = victims.filter((victim) => victim !== spared);
    if (isEnough(others)) victims = others;
  }
  return victims;
}
