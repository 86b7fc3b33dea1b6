import { portName } from "../api/syntax/port-addresses/port-uses.ts";
import { assert } from "../base/assert.ts";
import type { GenericResource } from "../gen/skep/GenericResource.ts";
import type { Node } from "../gen/skep/Node.ts";
import type { Task } from "../gen/skep/Task.ts";
import { hasClaim } from "../model/claim.ts";
import { portUseOf } from "../model/networks/service-ports.ts";
import { isNodeFault } from "../model/pressure.ts";
import { type ResourceAmounts, reservationsOf } from "../model/resources.ts";
import { atLeast, isTerminal } from "../model/task-state.ts";
import { timestampMs } from "../model/time.ts";
import { isUnreachable } from "../model/unreachable.ts";
import type { ServiceTallies } from "./service-tallies.ts";

/** The resources and tasks of a node, as far as they matter for scheduling. */
export interface NodeInfo {
  readonly node: Node;
  /**
   * The tasks that occupy resources on the node, or have claimed them for later. Their observed states may be stale.
   */
  readonly holders: readonly Task[];
  /** Number of tasks that should run on the node. */
  readonly taskCount: number;
  /** Number of tasks of a service that should run on the node. */
  countOf(serviceId: string): number;
  /** Unreserved resources; negative when more is reserved than the node has. */
  readonly freeNanoCpus: number;
  readonly freeMemoryBytes: number;
  readonly takenGeneric: readonly GenericResource[];
  /** Host-mode ports in use, such as "80/tcp" or "127.0.0.1:80/tcp". */
  readonly hostPorts: ReadonlySet<string>;
  /** Times of task failures on the node, by `groupKeyOf`, in milliseconds of the wall clock. */
  readonly failureTimes: ReadonlyMap<string, readonly number[]>;
  /** When the node last rejected a task because of a fault on the node, by `groupKeyOf`. */
  readonly faultTimes: ReadonlyMap<string, number>;
}

/** Holds room for the next task of a slot, whose volume is on its way to the node. It is never stored. */
export type Placeholder = Task & { readonly isPlaceholder: true };

export function isPlaceholder(task: Task): task is Placeholder {
  return "isPlaceholder" in task;
}

/** For two tasks of one node. */
export function isSameSlot(a: Task, b: Task): boolean {
  return a.serviceId === b.serviceId && a.slot === b.slot;
}

/** Identifies a group of tasks with equal specs, which can be placed in the same way. */
export function groupKeyOf(task: Pick<Task, "id" | "serviceId" | "specVersion">): string {
  if (task.serviceId === "") return `task/${task.id}`;
  return `${task.serviceId}/${task.specVersion?.index ?? 0}`;
}

/** The host-mode ports that a task needs. Ports that the node may choose are not included. */
export function hostPortsOf(task: Pick<Task, "endpoint">): readonly string[] {
  const endpoint = task.endpoint;
  if (endpoint === null) return [];
  const ports = endpoint.ports.length > 0 ? endpoint.ports : (endpoint.spec?.ports ?? []);
  return ports
    .filter((port) => port.publishMode === "HOST" && port.publishedPort > 0)
    .map((port) => portName(portUseOf(port)));
}

/** The resources that a task uses on its node. They are the same for all tasks of a group. */
export interface TaskUsage {
  readonly reserved: ResourceAmounts;
  readonly ports: readonly string[];
}

export function usageOf(task: Task): TaskUsage {
  return { reserved: reservationsOf(task), ports: hostPortsOf(task) };
}

/**
 * Whether the task counts as a replica on its node. An unreachable task does, as it may be readopted if the node
 * returns.
 */
export function countsAsReplica(task: Task): boolean {
  return !atLeast(task.desiredState, "SHUTDOWN") || isUnreachable(task);
}

/** Calculates the NodeInfo of a node. `tasks` are all of its tasks, including those that have ended. */
export function nodeInfoOf(node: Node, tasks: Iterable<Task>): NodeInfo {
  const holders: Task[] = [];
  const sum = new NodeSum(node, holders);
  const failureTimes = new Map<string, number[]>();
  const faultTimes = new Map<string, number>();
  for (const task of tasks) {
    const state = task.status?.state ?? "NEW";
    const hasFailed = state === "FAILED" || state === "REJECTED";
    if (hasFailed && task.status?.reason?.kind !== "host-restarted") {
      const key = groupKeyOf(task);
      const times = failureTimes.get(key) ?? [];
      const atMs = timestampMs(task.status?.appliedAt ?? task.status?.timestamp);
      times.push(atMs);
      failureTimes.set(key, times);
      if (isNodeFault(task)) faultTimes.set(key, Math.max(atMs, faultTimes.get(key) ?? 0));
    }
    if ((atLeast(state, "ASSIGNED") && !isTerminal(state)) || hasClaim(task)) {
      holders.push(task);
      sum.reserve(usageOf(task), task.assignedGenericResources);
      if (countsAsReplica(task)) sum.count(task.serviceId);
    }
  }
  if (failureTimes.size > 0) sum.failureTimes = failureTimes;
  if (faultTimes.size > 0) sum.faultTimes = faultTimes;
  return sum;
}

/** The common part of both kinds of NodeInfo: resources that tasks can reserve. */
abstract class NodeUsage implements NodeInfo {
  readonly node: Node;
  holders: readonly Task[];
  taskCount: number;
  freeNanoCpus: number;
  freeMemoryBytes: number;
  takenGeneric: readonly GenericResource[];
  hostPorts: ReadonlySet<string>;
  failureTimes: ReadonlyMap<string, readonly number[]>;
  faultTimes: ReadonlyMap<string, number>;

  constructor(info: Omit<NodeInfo, "countOf">) {
    this.node = info.node;
    this.holders = info.holders;
    this.taskCount = info.taskCount;
    this.freeNanoCpus = info.freeNanoCpus;
    this.freeMemoryBytes = info.freeMemoryBytes;
    this.takenGeneric = info.takenGeneric;
    this.hostPorts = info.hostPorts;
    this.failureTimes = info.failureTimes;
    this.faultTimes = info.faultTimes;
  }

  abstract countOf(serviceId: string): number;

  /** Reserves the resources of a task. */
  reserve(usage: TaskUsage, generic: readonly GenericResource[]): void {
    this.freeNanoCpus -= usage.reserved.nanoCpus;
    this.freeMemoryBytes -= usage.reserved.memoryBytes;
    if (generic.length > 0) this.takenGeneric = [...this.takenGeneric, ...generic];
    const { ports } = usage;
    if (ports.length > 0) this.hostPorts = new Set([...this.hostPorts, ...ports]);
  }
}

// Shared by all nodes without ports or failures.
const noPorts: ReadonlySet<string> = new Set();
const noFailures: ReadonlyMap<string, never> = new Map<string, never>();

/** Adds up the tasks of a node. */
class NodeSum extends NodeUsage {
  #counts: Map<string, number> | undefined;

  constructor(node: Node, holders: readonly Task[]) {
    super({
      holders,
      node,
      taskCount: 0,
      freeNanoCpus: node.description?.resources?.nanoCpus ?? 0,
      freeMemoryBytes: node.description?.resources?.memoryBytes ?? 0,
      takenGeneric: [],
      hostPorts: noPorts,
      failureTimes: noFailures,
      faultTimes: noFailures,
    });
  }

  override countOf(serviceId: string): number {
    return this.#counts?.get(serviceId) ?? 0;
  }

  count(serviceId: string): void {
    this.taskCount += 1;
    this.#counts ??= new Map();
    this.#counts.set(serviceId, (this.#counts.get(serviceId) ?? 0) + 1);
  }
}

/**
 * A node during a scheduling pass. It counts the tasks that the pass places, and leaves the original NodeInfo
 * unchanged.
 */
export class NodeLoad extends NodeUsage {
  /** A copy of the node's id. Reading it from the node object for each task would cause cache misses. */
  readonly id: string;
  readonly #index: number;
  /** The node before this pass; undefined if it had no tasks. */
  readonly #before: NodeInfo | undefined;
  readonly #tallies: ServiceTallies;

  /** All nodes of a pass share one ServiceTallies. */
  constructor(info: NodeInfo, tallies: ServiceTallies) {
    super(info);
    this.id = info.node.id;
    this.#index = tallies.addNode();
    this.#before = info.taskCount > 0 ? info : undefined;
    this.#tallies = tallies;
  }

  override countOf(serviceId: string): number {
    const before = this.#before?.countOf(serviceId) ?? 0;
    return before + this.#tallies.get(serviceId, this.#index);
  }

  /** Increments or decrements the service's task count. */
  count(serviceId: string, change: 1 | -1 = 1): void {
    this.taskCount += change;
    // Sort keys cannot represent a negative count, so the search for the best node would loop forever.
    assert(this.taskCount >= 0, "the count of a node's tasks is not negative");
    this.#tallies.add(serviceId, this.#index, change);
  }
}
