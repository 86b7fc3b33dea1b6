import type { Task } from "../gen/skep/Task.ts";
import { hasClaim } from "../model/claim.ts";
import { asksTheSame, sameEndpoint } from "../model/specs/same-specs.ts";
import { atLeast } from "../model/task-state.ts";
import { type NodeInfo, type NodeLoad, usageOf } from "./node-info.ts";
import { nodeWithout } from "./node-without.ts";
import { Pipeline } from "./pipeline.ts";
import { placeBatch } from "./schedule.ts";
import {
  type Assignment,
  chooseGeneric,
  type Placements,
  type SchedulingPass,
  type Unplaced,
} from "./scheduling-pass.ts";

/**
 * Places tasks during updates, when a slot's old task (the predecessor) runs until the new one has a place. A successor
 * that fits only in its predecessor's place claims it (decision 0033). An instance belongs to one pass, and does no IO.
 */
export class Successors {
  readonly #pass: SchedulingPass;
  /** The holders of each slot, for the services that were asked about. */
  readonly #services = new Map<string, Map<string, Task[]>>();
  /** The slots whose successors this pass has placed. */
  readonly #placed = new Set<string>();
  /** The predecessors that their nodes no longer count. A task that prefers a node is tried twice in one pass. */
  readonly #discounted = new Set<string>();
  /** The claims that this pass has turned into assignments. */
  readonly #redeemed = new Set<string>();

  constructor(pass: SchedulingPass) {
    this.#pass = pass;
  }

  /** Like `placeBatch`, for tasks that may have predecessors. Yields results, and undefined where it may be paused. */
  *place(batch: readonly Task[]): Generator<Placements | undefined> {
    const open: Task[] = [];
    for (const task of batch) {
      const decided = hasClaim(task) ? this.#redeem(task) : this.#discountPredecessor(task);
      if (decided === undefined) open.push(task);
      else yield decided;
      yield;
    }
    for (const _ of this.#pass.prepare(open)) yield;
    const { assignments, unplaced } = placeBatch(this.#pass, open);
    const refusals = new Map(unplaced.map((one) => [one.taskId, one]));
    for (const task of open) if (!refusals.has(task.id)) this.#placed.add(slotOf(task));
    const waiting: Unplaced[] = [];
    for (const task of open) {
      const refusal = refusals.get(task.id);
      if (refusal === undefined) continue;
      waiting.push(this.#claim(task) ?? refusal);
      yield;
    }
    yield { assignments, unplaced: waiting };
  }

  // A predecessor must not push its successor to another node, or an update would undo the spread. With a limit of
  // replicas per node, only a successor that starts after it may use that room, and only its own, because the predecessor
  // stays if that one finds no place.
  #discountPredecessor(task: Task): Placements | undefined {
    const stopsFirst = task.desiredState === "READY";
    const hasLimit = Boolean(task.spec?.placement?.maxReplicasPerNode);
    const old = stopsFirst || !hasLimit ? this.#predecessorOf(task) : undefined;
    if (old === undefined) return undefined;
    if (!this.#discounted.has(old.id)) this.#pass.recount(old.nodeId, old.serviceId, -1);
    this.#discounted.add(old.id);
    if (!stopsFirst || (!hasLimit && !mayAttachOnce(old))) return undefined;
    const load = this.#pass.loadOf(old.nodeId);
    const isAvoided =
      load !== undefined && !mayAttachOnce(old) && this.#pass.avoidanceFor(task)(load) > 0;
    if (!isAvoided) {
      const placed = this.#pass.placePreassigned({ ...task, nodeId: old.nodeId });
      if (placed.assignments.length > 0) return placed;
    }
    if (hasLimit) {
      this.#pass.recount(old.nodeId, old.serviceId, 1);
      this.#discounted.delete(old.id);
    }
    return undefined;
  }

  // Returns a claim, or what the task lacks even without its predecessor; undefined if the task shall just wait.
  #claim(task: Task): Unplaced | undefined {
    const old = this.#predecessorOf(task);
    const load = old && this.#pass.loadOf(old.nodeId);
    if (old === undefined || load === undefined) return undefined;
    const pipeline = new Pipeline(task);
    const later = this.#afterStops(load, old);
    if (!pipeline.fits(later)) {
      const others = task.nodeId === "" ? this.#pass.loads.filter((each) => each !== load) : [];
      return { taskId: task.id, explanation: pipeline.explain([later, ...others]) };
    }
    if (task.desiredState !== "READY" && this.#isRoomComing(task, pipeline)) return undefined;
    const claim = assignmentOn(later, task);
    load.reserve(usageOf(task), claim.generic);
    load.holders = [...load.holders, task];
    this.#pass.recount(load.id, task.serviceId, 1);
    return { taskId: task.id, explanation: "", claim };
  }

  // Assigns a task whose claimed place is free. Otherwise the task keeps its claim as long as it can be met.
  #redeem(task: Task): Placements | undefined {
    const load = this.#pass.loadOf(task.nodeId);
    if (load === undefined) return undefined;
    const pipeline = new Pipeline(task);
    // Another claim needs no room beside its running predecessor, which the update may hold until this task works.
    const running = new Set(
      load.holders.filter((holder) => !isPending(holder) && !isStopping(holder)).map(slotOf),
    );
    const isDeferred = (holder: Task) =>
      hasClaim(holder) && running.has(slotOf(holder)) && !this.#redeemed.has(holder.id);
    const now = nodeWithout(
      load,
      (holder) => holder.id === task.id || (!running.has(slotOf(task)) && isDeferred(holder)),
    );
    if (pipeline.fits(now)) {
      this.#redeemed.add(task.id);
      const assignment = assignmentOn(now, task);
      // The claim has reserved all amounts, but the task may get resources of other names.
      load.takenGeneric = [
        ...load.takenGeneric,
        ...assignment.generic.filter(({ named }) => named),
      ];
      return { assignments: [assignment], unplaced: [] };
    }
    const later = this.#afterStops(load, task);
    const outcome = pipeline.fits(later)
      ? { explanation: "", claim: assignmentOn(later, task) }
      : { explanation: pipeline.explain([later]) };
    return { assignments: [], unplaced: [{ taskId: task.id, ...outcome }] };
  }

  // The node without `gone`, without stopping tasks, and without those whose places are claimed.
  #afterStops(load: NodeLoad, gone: Task): NodeInfo {
    const claimed = new Set(load.holders.filter(isPending).map(slotOf));
    return nodeWithout(
      load,
      (holder) =>
        holder.id === gone.id ||
        isStopping(holder) ||
        (!isPending(holder) && claimed.has(slotOf(holder))),
    );
  }

  // Whether another slot's update will free a place. A start-first update waits for that, and so keeps its order.
  #isRoomComing(task: Task, pipeline: Pipeline): boolean {
    if (task.nodeId !== "") return false;
    for (const [slot, holders] of this.#slotsOf(task.serviceId)) {
      const isLeaving = (holder: Task) =>
        isStopping(holder) ||
        (this.#placed.has(slot) && isOlder(holder, task)) ||
        holders.some((other) => !isStopping(other) && isOlder(holder, other));
      for (const leaving of holders.filter(isLeaving)) {
        const load = this.#pass.loadOf(leaving.nodeId);
        if (load && pipeline.fits(nodeWithout(load, (holder) => holder === leaving))) return true;
      }
    }
    return false;
  }

  #predecessorOf(task: Task): Task | undefined {
    if (task.jobIteration !== null) return undefined;
    const holders = this.#slotsOf(task.serviceId).get(slotOf(task));
    const old = holders?.find(
      (holder) => !isStopping(holder) && !isPending(holder) && isOlder(holder, task),
    );
    // A task that is only being moved gains nothing from a restart in the same place.
    const isMove =
      old?.moving &&
      asksTheSame(old.spec, task.spec) &&
      sameEndpoint(old.endpoint?.spec, task.endpoint?.spec);
    return isMove ? undefined : old;
  }

  #slotsOf(serviceId: string): ReadonlyMap<string, readonly Task[]> {
    const known = this.#services.get(serviceId);
    if (known !== undefined) return known;
    const slots = new Map<string, Task[]>();
    for (const { holders } of this.#pass.loads) {
      for (const holder of holders) {
        if (holder.serviceId !== serviceId) continue;
        const slot = slotOf(holder);
        slots.set(slot, [...(slots.get(slot) ?? []), holder]);
      }
    }
    this.#services.set(serviceId, slots);
    return slots;
  }
}

// A disk may be attached to one node only, so that no other could prepare the successor while the task runs.
function mayAttachOnce({ spec }: Task): boolean {
  return (spec?.container?.mounts ?? []).some(
    ({ volume }) =>
      !["", "local"].includes(volume?.driver ?? "") ||
      volume?.driverOptions["device"]?.startsWith("/dev/"),
  );
}

function assignmentOn(info: NodeInfo, task: Task): Assignment {
  const generic = chooseGeneric(info, task);
  return { taskId: task.id, nodeId: info.node.id, generic };
}

function slotOf({ serviceId, slot, nodeId }: Task): string {
  return `${serviceId}/${slot > 0 ? slot : nodeId}`;
}

function isOlder(a: Task, b: Task): boolean {
  return (a.specVersion?.index ?? 0) < (b.specVersion?.index ?? 0);
}

function isStopping(task: Task): boolean {
  return atLeast(task.desiredState, "SHUTDOWN");
}

// A holder is PENDING if it has a claim, which may not be written yet.
function isPending(task: Task): boolean {
  return task.status?.state === "PENDING";
}
