import type { Node } from "../../../gen/skep/Node.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { sameTaskRequirements } from "../../../model/specs/same-specs.ts";
import { constraintsAllow } from "../../../model/volumes/allowed-nodes.ts";
import { mayHaveStorage } from "../../../model/volumes/task-volumes.ts";
import { isOnVolumeHome } from "../../../model/volumes/tracking.ts";
import type { PinnedTask } from "../../../scheduler/filters/pin.ts";
import { acceptsTasks } from "../../../scheduler/filters/ready.ts";
import { handoverWaitOf } from "../../../scheduler/handover-wait.ts";
import { countsAsReplica, nodeInfoOf, usageOf } from "../../../scheduler/node-info.ts";
import { nodeWithout } from "../../../scheduler/node-without.ts";
import { Pipeline } from "../../../scheduler/pipeline.ts";
import { dataAllowsOrigin } from "../../../scheduler/place-at-origin.ts";
import { withReservationsOn } from "../../../scheduler/reservations/held-room.ts";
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
  hasStarted,
  isUnassigned,
  observedAtMs,
  observedState,
  runningAtMs,
  shouldRun,
} from "../task-queries.ts";
import { canFailBack, failBack, swapPartnersOf } from "./failback.ts";

/** A plan that lets an unschedulable task reclaim the capacity that its slot previously had. */
export interface Preemption {
  readonly actions: readonly Action[];
  /** Reserves the capacity while the victims (the preempted tasks) stop. Not set if they move away first. */
  readonly claim?: Assignment;
}

/** Whether the task is unschedulable and needs resources or ports that other tasks could be holding. */
export function lacksCapacity(task: Task): boolean {
  if (!shouldRun(task) || !fitsNowhere(task) || task.jobIteration || task.spec?.oneOff)
    return false;
  const { reserved, ports } = usageOf(task);
  const hasReservations =
    reserved.nanoCpus > 0 || reserved.memoryBytes > 0 || reserved.generic.size > 0;
  return hasReservations || ports.length > 0;
}

/**
 * Reclaims a slot's previous capacity on a node from the tasks that were placed there since. A pinned task (one that
 * can run on no other node) may always preempt. An unpinned task may preempt only on its origin (its node before a
 * failover), and only victims that can return or go elsewhere. While its predecessor still runs, it may preempt only in a swap.
 * New services, and those that request more than before, never preempt. Returns undefined if the task must wait.
 */
export function planPreemption(view: StoreView, task: Task, nowMs: number): Preemption | undefined {
  const predecessors = placedBefore(view, task);
  const predecessor = predecessors.at(-1);
  // A repeatedly rejected slot releases its capacity each time, and would keep evicting whichever task took it.
  if (
    predecessor === undefined ||
    (observedState(predecessor) === "REJECTED" && !hasStarted(predecessor))
  )
    return undefined;
  const running = predecessors.filter(shouldRun);
  if (running.some(({ origin }) => origin?.phase !== "ORIGIN_LEAVING")) return undefined;
  if (!sameTaskRequirements(predecessor.spec, task.spec)) return undefined;
  // The anchor says whether the task's data pins it to a node, or is not available yet.
  const anchor = dataAnchorOf(view, task);
  const waitsForData = anchor.kind === "wait" || handoverWaitOf(view, task) !== undefined;
  if (waitsForData) return undefined;
  const pinnedNodeId = pinnedNodeOf(view, task);
  const node = view.get("node", pinnedNodeId ?? task.origin?.nodeId ?? "");
  if (node === undefined) return undefined;
  const isPredecessorStopping = predecessors.some(
    (other) => other.nodeId === node.id && !hasEnded(other),
  );
  if (isPredecessorStopping) return undefined;
  const mayReturnToNode = pinnedNodeId
    ? predecessor.nodeId === node.id
    : dataAllowsOrigin(view, task);
  if (!mayReturnToNode) return undefined;

  const occupied = nodeInfoOf(node, view.tasksOfNode(node.id));
  const info = pinnedNodeId ? occupied : withReservationsOn(view, occupied);
  const pinned: PinnedTask = "pin" in anchor ? { ...task, pin: anchor.pin } : task;
  const pipeline = new Pipeline(pinned);
  const nodeAfterEvicting = (victims: readonly Task[]) =>
    nodeWithout(info, (holder) => !countsAsReplica(holder) || victims.includes(holder));
  // A holder is a task that currently holds resources or ports on the node. Of those that came after the slot was lost,
  // only one may have to leave, because two could count on the same room elsewhere.
  const newcomer = info.holders.find(
    (holder) =>
      pinnedNodeId === undefined &&
      isPreemptible(holder, node) &&
      tookPlaceOf(holder, predecessor, task) &&
      pipeline.fits(nodeAfterEvicting([holder])) &&
      canRunElsewhere(view, holder),
  );
  const mustYield = (holder: Task): boolean => {
    const isHolderPinned = isOnVolumeHome(view, holder) || pinnedNodeOf(view, holder) !== undefined;
    if (pinnedNodeId === undefined)
      return !isHolderPinned && (losesNothing(view, holder) || holder === newcomer);
    if (!isHolderPinned) return isDisplaced(holder) || tookPlaceOf(holder, predecessor, task);
    // Both tasks are pinned here. The waiting slot wins only if it ran here before and the holder's slot did not.
    return (
      tookPlaceOf(holder, predecessor, task) &&
      wasEstablishedOn(predecessor, node) &&
      !wasEstablishedOn(placedBefore(view, holder).at(-1), node)
    );
  };
  const partnerIds = running.flatMap((one) => swapPartnersOf(view, one, nowMs)).map(({ id }) => id);
  const candidates = info.holders.filter(
    (holder) =>
      isPreemptible(holder, node) &&
      (running.length > 0 ? partnerIds.includes(holder.id) : mustYield(holder)),
  );
  // Preemption must be both necessary and sufficient.
  if (pipeline.fits(info) || !pipeline.fits(nodeAfterEvicting(candidates))) return undefined;
  const victims = minimizeVictims(candidates, (subset) => pipeline.fits(nodeAfterEvicting(subset)));
  if (victims.some((victim) => isMovingAway(view, victim))) return undefined;
  // Prefer moving a victim back to its own origin over stopping it.
  const movable = victims.find((victim) => !victim.moving && canFailBack(view, victim, [], nowMs));
  if (movable) return { actions: failBack(view, movable, nowMs) };
  return {
    actions: victims.map(({ id }) => ({ kind: "interrupt", taskId: id })),
    claim: {
      taskId: task.id,
      nodeId: node.id,
      generic: chooseGeneric(nodeAfterEvicting(victims), task),
    },
  };
}

/** The node to which the task is bound by its mode, its data or its constraints. */
function pinnedNodeOf(view: StoreView, task: Task): string | undefined {
  if (task.slot === 0) return task.nodeId; // A task of a global service.
  const anchor = dataAnchorOf(view, task);
  if ("pin" in anchor) return anchor.pin.nodeId;
  const allowed = [...view.all("node")].filter((node) => constraintsAllow(task.spec, node));
  return allowed.length === 1 ? allowed[0]?.id : undefined;
}

/** The other tasks of the slot that have had a node, oldest first. */
function placedBefore(view: StoreView, { id, serviceId, slot, nodeId }: Task): Task[] {
  // All tasks of a global service have slot number 0, so their slots are told apart by node.
  const isSameSlot = (other: Task) => slot > 0 || other.nodeId === nodeId;
  return view
    .tasksOfSlot(serviceId, slot)
    .filter((other) => other.id !== id && !isUnassigned(other) && isSameSlot(other))
    .sort(byAge);
}

/**
 * Whether the task has started on the node. This breaks the tie between two slots that are pinned there. A preempted
 * (`moving`) task does not count, or the slots would preempt each other forever.
 */
function wasEstablishedOn(task: Task | undefined, node: Node): boolean {
  return task?.nodeId === node.id && hasStarted(task) && !task.moving;
}

function isPreemptible(task: Task, node: Node): boolean {
  if (!shouldRun(task) || isUnassigned(task) || task.jobIteration || task.spec?.oneOff)
    return false;
  return !hasStarted(task) || !hasAnonymousData(task, node);
}

/** Whether the task is away from its origin, the node on which its slot ran before a failover. */
function isDisplaced({ origin, nodeId }: Task): boolean {
  return Boolean(origin) && origin?.nodeId !== nodeId;
}

// Whether `holder` has not run yet, or took the capacity after `ended` was lost. A task that was stopped on request
// does not count as lost: it has forfeited its capacity.
function tookPlaceOf(holder: Task, ended: Task, successor: Task): boolean {
  const runningMs = runningAtMs(holder);
  if (runningMs === undefined) return true;
  const wasLost = endedByItself(ended) || successor.origin?.phase === "ORIGIN_FAILOVER";
  return wasLost && runningMs >= observedAtMs(ended);
}

/** Whether the task is displaced, and either has not started yet or can return to its origin node. */
function losesNothing(view: StoreView, task: Task): boolean {
  const origin = view.get("node", task.origin?.nodeId ?? "");
  return isDisplaced(task) && (!hasStarted(task) || (origin !== undefined && acceptsTasks(origin)));
}

/** Whether the task is new to its node, keeps no data there, and fits on another node now. */
function canRunElsewhere(view: StoreView, task: Task): boolean {
  if (mayHaveStorage(task.spec) || placedBefore(view, task).at(-1)?.nodeId === task.nodeId)
    return false;
  const pipeline = new Pipeline(task);
  return [...view.all("node")].some(
    (node) =>
      node.id !== task.nodeId &&
      pipeline.fits(withReservationsOn(view, nodeInfoOf(node, view.tasksOfNode(node.id)))),
  );
}

function isMovingAway(view: StoreView, task: Task): boolean {
  const isStuckSuccessor = (other: Task) =>
    byAge(task, other) < 0 && (fitsNowhere(other) || hasEnded(other));
  return task.moving && !view.tasksOfSlot(task.serviceId, task.slot).some(isStuckSuccessor);
}

/** Spares as many candidates as possible: first those that belong on the node, then those that run, oldest first. */
function minimizeVictims(
  candidates: readonly Task[],
  isEnough: (victims: readonly Task[]) => boolean,
): readonly Task[] {
  // Lower ranks are spared first. Each weight exceeds the sum of the following ones.
  const rank = (task: Task) =>
    Number(task.moving) * 4 + Number(isDisplaced(task)) * 2 + Number(!hasStarted(task));
  let victims = candidates;
  for (const spared of candidates.toSorted((a, b) => rank(a) - rank(b) || byAge(a, b))) {
    const others = victims.filter((victim) => victim !== spared);
    if (isEnough(others)) victims = others;
  }
  return victims;
}
