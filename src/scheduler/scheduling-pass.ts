import type { GenericResource } from "../gen/skep/GenericResource.ts";
import type { Network } from "../gen/skep/Network.ts";
import type { Task } from "../gen/skep/Task.ts";
import { privilegesOf } from "../model/containers/privileges/task-privileges.ts";
import { requiredFeaturesOfTask } from "../model/features/features.ts";
import { isAttachment } from "../model/networks/attachment.ts";
import type { BrokenPair } from "../model/networks/path-verdicts.ts";
import { claimReserved } from "../model/resources.ts";
import { AvoidingSpread, avoidanceOf } from "./avoidance.ts";
import { type Cut, cutsFor, pathsToAvoid } from "./broken-paths.ts";
import { neededAddresses } from "./filters/host-ports.ts";
import { hasNode, pinOf } from "./filters/pin.ts";
import { preferImageHolder } from "./image-holder.ts";
import {
  groupKeyOf,
  hostPortsOf,
  isPlaceholder,
  isSameSlot,
  type NodeInfo,
  NodeLoad,
  type TaskUsage,
  usageOf,
} from "./node-info.ts";
import { nodeWithout } from "./node-without.ts";
import { Pipeline } from "./pipeline.ts";
import { reservedRoomNote } from "./reserved-room-note.ts";
import { ServiceTallies } from "./service-tallies.ts";
import { SharedOrder } from "./shared-order.ts";
import {
  descriptorsOf,
  keepsFailing,
  type Partition,
  partitionBy,
  type Spread,
  spreadOver,
} from "./spread.ts";

/** A group with fewer tasks than this fraction of the nodes uses `SharedOrder` instead of sorting the nodes itself. */
const smallGroupRatio = 1 / 8;
const stepNodes = 1_000;
const nothing: readonly never[] = [];

/** A task and the node it was placed on. */
export interface Assignment {
  readonly taskId: string;
  readonly nodeId: string;
  /** The generic resources that the task received. */
  readonly generic: readonly GenericResource[];
}

/** A task that fits on no node, with the reason. */
export interface Unplaced {
  readonly taskId: string;
  readonly explanation: string;
  /** Set if the task is blocked by its storage. */
  readonly heldBy?: "volume" | "host-path" | "handover";
  /** The resources reserved for the task, which it gets once the task that it replaces has stopped. */
  readonly claim?: Assignment;
}

/** The result for each task. */
export interface Placements {
  readonly assignments: readonly Assignment[];
  readonly unplaced: readonly Unplaced[];
}

/** The requirements of a task, from its spec, endpoint and service. */
interface Requirements {
  readonly task: Task;
  /** Identifies everything that the fixed filters check: those whose result does not change as tasks are placed. */
  readonly candidatesKey: string;
  /** Identifies everything that any filter checks; undefined when that depends on the service. */
  readonly key: string | undefined;
  readonly pipeline: Pipeline;
  readonly usage: TaskUsage;
}

/** The nodes that pass the fixed filters for some requirements. Valid for a whole pass. */
interface CandidateSet {
  readonly candidates: readonly NodeLoad[];
  /** Created when it is first needed. */
  order(): SharedOrder;
  endGroup(): void;
  /** Partitions the candidates by the task's spread preferences. Yields after about 1,000 nodes. */
  partition(task: Task): Generator<void, Partition>;
}

/**
 * Places tasks on nodes. It starts from the nodes as they were when they were added, and counts the tasks that it
 * places. It does no IO, and equal input gives equal output. A large group may be placed in several batches.
 */
export class SchedulingPass {
  /** By ascending id. */
  readonly #loads: NodeLoad[] = [];
  readonly #tallies = new ServiceTallies();
  #loadsById: ReadonlyMap<string, NodeLoad> | undefined;
  readonly nowMs: number;
  readonly #candidateSets = new Map<string, CandidateSet>();
  /**
   * Explanations for tasks that do not fit, by their requirements. They remain valid, because a pass only fills nodes.
   */
  readonly #explanations = new Map<string, string>();
  #spread: { readonly groupKey: string; readonly spread: Spread } | undefined;
  /** The requirements of the last task. Consecutive batches often have the same ones. */
  #lastRequirements: Requirements | undefined;
  readonly #networkOf: ((id: string) => Network | undefined) | undefined;
  #brokenPairs: readonly BrokenPair[] | undefined;

  /** Without `networkOf`, broken data paths are ignored. */
  constructor(nowMs: number, networkOf?: (id: string) => Network | undefined) {
    this.#networkOf = networkOf;
    this.nowMs = nowMs;
  }

  /** Adds all nodes, by ascending id. Must be called first. Yields after each 1,000 nodes. */
  *addNodes(nodes: Iterable<NodeInfo>): Generator<void> {
    for (const info of nodes) {
      this.#loads.push(new NodeLoad(info, this.#tallies));
      if (this.#loads.length % stepNodes === 0) yield;
    }
  }

  /**
   * Finds and sorts the candidates for a group in advance, in steps of a few milliseconds. Without this, `place` would
   * do it in one long step.
   */
  *prepare(group: readonly Task[]): Generator<void> {
    const first = group[0];
    if (first === undefined || hasNode(first)) return;
    yield;
    const requirements = this.#requirementsOf(first);
    if (requirements.key !== undefined && this.#explanations.has(requirements.key)) return;
    const set = yield* this.#findCandidates(requirements);
    if (this.#sharesOrder(group, first, set)) return;
    yield* this.#spreadSteps(first, set);
  }

  /** Places tasks of one group (`groupKeyOf`) that have no node yet. */
  place(group: readonly Task[]): Placements {
    const first = group[0];
    if (first === undefined) return { assignments: [], unplaced: [] };
    const requirements = this.#requirementsOf(first);
    const { pipeline, usage } = requirements;
    const cached =
      requirements.key === undefined ? undefined : this.#explanations.get(requirements.key);
    if (cached !== undefined) return { assignments: [], unplaced: leaveUnplaced(group, cached) };

    const set = resultOf(this.#findCandidates(requirements));
    const take = this.#nodePicker(group, first, pipeline, set);
    const assignments: Assignment[] = [];
    for (const task of group) {
      const load = take();
      if (load === undefined) break;
      assignments.push(assign(task, load, usage));
    }
    set.endGroup();
    if (assignments.length === group.length) return { assignments, unplaced: [] };
    const explanation = pipeline.explain(this.#loads) + reservedRoomNote(pipeline, this.#loads);
    if (requirements.key !== undefined) this.#explanations.set(requirements.key, explanation);
    return { assignments, unplaced: leaveUnplaced(group.slice(assignments.length), explanation) };
  }

  /**
   * Places a task that has only one possible node: a global service's task, a task pinned to its volume, or a network
   * attachment for a container that is already running.
   */
  placePreassigned(task: Task): Placements {
    const load = this.loadOf(pinOf(task)?.nodeId ?? task.nodeId);
    const pipeline = new Pipeline(task);
    const room = load && roomFor(task, load);
    if (load && room && (isAttachment(task) || pipeline.fits(room))) {
      return { assignments: [assign(task, load, usageOf(task), room)], unplaced: [] };
    }
    const explanation = pipeline.explain(room === undefined ? [] : [room]);
    return { assignments: [], unplaced: leaveUnplaced([task], explanation) };
  }

  get loads(): readonly NodeLoad[] {
    return this.#loads;
  }

  loadOf(nodeId: string): NodeLoad | undefined {
    this.#loadsById ??= new Map(this.#loads.map((load) => [load.id, load]));
    return this.#loadsById.get(nodeId);
  }

  /** Adjusts a node's task count for the service. The nodes are sorted again for the next batch. */
  recount(nodeId: string, serviceId: string, change: 1 | -1): void {
    this.loadOf(nodeId)?.count(serviceId, change);
    this.sortAgain();
  }

  /** Invalidates the cached node orders, which do not reflect tasks added by `placePreassigned`. */
  sortAgain(): void {
    this.#spread = undefined;
    this.#candidateSets.clear();
  }

  /** How strongly the task's group avoids each node. */
  avoidanceFor(task: Task): (load: NodeLoad) => number {
    const groupKey = groupKeyOf(task);
    const cuts = this.#cutsFor(task);
    return (load) => avoidanceOf(load, groupKey, this.nowMs, cuts?.get(load.id));
  }

  #cutsFor(task: Task): ReadonlyMap<string, Cut> | undefined {
    if (task.networks.length === 0) return undefined;
    this.#brokenPairs ??= pathsToAvoid(this.#loads, this.nowMs);
    if (this.#brokenPairs.length === 0) return undefined;
    const networks = task.networks.flatMap(({ networkId }) => this.#networkOf?.(networkId) ?? []);
    return cutsFor(networks, this.#brokenPairs, (id) => this.loadOf(id)?.holders ?? nothing);
  }

  /**
   * Returns a function that picks the node for the group's next task. A small group uses the shared order for as long
   * as that has good nodes without a task of the service, and then sorts the nodes itself.
   */
  #nodePicker(
    group: readonly Task[],
    first: Task,
    pipeline: Pipeline,
    set: CandidateSet,
  ): () => NodeLoad | undefined {
    const groupKey = groupKeyOf(first);
    const hasCapacity = (load: NodeLoad) => pipeline.hasCapacity(load);
    const avoidance = this.avoidanceFor(first);
    const isGoodFit = (load: NodeLoad) =>
      hasCapacity(load) && avoidance(load) === 0 && !keepsFailing(load, groupKey, this.nowMs);
    const suits = (load: NodeLoad) => load.countOf(first.serviceId) === 0 && isGoodFit(load);
    let sharedOrder = this.#sharesOrder(group, first, set) ? set.order() : undefined;
    let spread: Spread | undefined;
    const take = () => {
      const load = sharedOrder?.take(suits);
      if (load !== undefined) return load;
      sharedOrder = undefined;
      spread ??= resultOf(this.#spreadSteps(first, set));
      return spread.take(hasCapacity);
    };
    // Only a single task prefers a node that already has its image.
    if (group.length > 1) return take;
    return () => {
      const chosen = take();
      const holder = chosen && preferImageHolder(first, chosen, set.candidates, isGoodFit);
      // The cached node order has already counted the task on `chosen`, so it is now wrong.
      if (holder !== chosen) this.#spread = undefined;
      return holder;
    };
  }

  #sharesOrder(group: readonly Task[], first: Task, set: CandidateSet): boolean {
    return (
      (first.spec?.placement?.preferences.length ?? 0) === 0 &&
      group.length <= set.candidates.length * smallGroupRatio &&
      this.#spread?.groupKey !== groupKeyOf(first)
    );
  }

  /** The order of nodes for this group. Only the last group's order is cached. */
  *#spreadSteps(first: Task, set: CandidateSet): Generator<void, Spread> {
    const groupKey = groupKeyOf(first);
    if (this.#spread?.groupKey === groupKey) return this.#spread.spread;
    const partition = yield* set.partition(first);
    const spread = new AvoidingSpread(
      (yield* spreadOver(partition, first, this.nowMs)).spread,
      () => resultOf(spreadOver(partition, first, this.nowMs)).spread,
      this.avoidanceFor(first),
    );
    this.#spread = { groupKey, spread };
    return spread;
  }

  #requirementsOf(task: Task): Requirements {
    const last = this.#lastRequirements;
    if (
      last?.task.spec === task.spec &&
      last.task.endpoint === task.endpoint &&
      last.task.serviceId === task.serviceId
    ) {
      return last;
    }
    const candidatesKey = candidatesKeyOf(task);
    this.#lastRequirements = {
      task,
      candidatesKey,
      key: requirementsKeyOf(task, candidatesKey),
      pipeline: new Pipeline(task),
      usage: usageOf(task),
    };
    return this.#lastRequirements;
  }

  *#findCandidates({ candidatesKey: key, pipeline }: Requirements): Generator<void, CandidateSet> {
    const cached = this.#candidateSets.get(key);
    if (cached !== undefined) return cached;
    const candidates: NodeLoad[] = [];
    let count = 0;
    for (const load of this.#loads) {
      if (pipeline.mayEverFit(load)) candidates.push(load);
      count += 1;
      if (count % stepNodes === 0) yield;
    }
    const skippedMax = Math.ceil(candidates.length * smallGroupRatio);
    let order: SharedOrder | undefined;
    const partitions = new Map<string, Partition>();
    const set: CandidateSet = {
      candidates,
      order() {
        order ??= new SharedOrder(candidates, skippedMax);
        return order;
      },
      endGroup: () => order?.endGroup(),
      *partition(task) {
        const descriptors = descriptorsOf(task);
        const name = JSON.stringify(descriptors);
        const partition = partitions.get(name) ?? (yield* partitionBy(candidates, descriptors));
        partitions.set(name, partition);
        return partition;
      },
    };
    this.#candidateSets.set(key, set);
    return set;
  }
}

/** Runs all steps without pauses and returns the result. */
function resultOf<T>(steps: Generator<void, T>): T {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}

// Reserved room is open to the task for which it is held. It is also open to a task that can run only there and has
// lost its place for a moment, as in a restart: the reservation then moves.
function roomFor(task: Task, load: NodeLoad): NodeInfo {
  if (!load.holders.some(isPlaceholder)) return load;
  const own = load.holders.find((holder) => isSameSlot(holder, task));
  const belongsHere = task.slot === 0 || pinOf(task)?.waivesAvailability;
  return (own ? isPlaceholder(own) : belongsHere) ? nodeWithout(load, isPlaceholder) : load;
}

function assign(task: Task, load: NodeLoad, usage: TaskUsage, room: NodeInfo = load): Assignment {
  const generic = usage.reserved.generic.size === 0 ? nothing : chooseGeneric(room, task);
  load.reserve(usage, generic);
  load.count(task.serviceId);
  return { taskId: task.id, nodeId: load.id, generic };
}

/** The generic resources that a task gets on a node where it fits. */
export function chooseGeneric(load: NodeInfo, task: Task): readonly GenericResource[] {
  const offered = load.node.description?.resources?.generic ?? [];
  return claimReserved(task, offered, load.takenGeneric) ?? nothing;
}

function leaveUnplaced(tasks: readonly Task[], explanation: string): readonly Unplaced[] {
  return tasks.map((task) => ({ taskId: task.id, explanation }));
}

function candidatesKeyOf(task: Task): string {
  const placement = task.spec?.placement;
  const drivers = (task.spec?.container?.mounts ?? []).map((mount) => [
    mount.type,
    mount.volume?.driver,
  ]);
  return JSON.stringify([
    placement?.constraints,
    placement?.platforms,
    drivers,
    task.spec?.logDriver?.name,
    requiredFeaturesOfTask(task),
    privilegesOf(task.spec?.container),
    neededAddresses(task),
  ]);
}

function requirementsKeyOf(task: Task, candidatesKey: string): string | undefined {
  if ((task.spec?.placement?.maxReplicasPerNode ?? 0) > 0) return undefined;
  const reservations = task.spec?.resources?.reservations;
  return `${candidatesKey}${JSON.stringify([reservations, hostPortsOf(task)])}`;
}
