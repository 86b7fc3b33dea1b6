import type { Clock } from "../../base/clock.ts";
import type { Logger } from "../../base/log.ts";
import type {
  AssignmentsMessage,
  AssignmentsMessageInput,
} from "../../gen/skep/AssignmentsMessage.ts";
import type { Task } from "../../gen/skep/Task.ts";
import type { StoreEvent } from "../../store/objects.ts";
import type { Store } from "../../store/store.ts";
import { Acknowledgements, type PendingAcks } from "./acknowledgements.ts";
import { AssignmentIndex, type AssignmentPart, type DirtyItem } from "./assignment-index.ts";
import { isStatusOnlyChange } from "./assignment-items.ts";
import { FeedBatcher } from "./feed-batcher.ts";
import { Forwardings } from "./forwardings.ts";
import { splitAssignmentsMessage } from "./message-parts.ts";
import { NodeAssignments } from "./node-assignments.ts";
import { lacksAddress, maySendTo } from "./plan-forwarding.ts";
import { ProxyHolds } from "./proxy-holds.ts";
import { goesOutOfService, isStopping, StopHolds } from "./stop-holds.ts";
import { Wakeup } from "./wakeup.ts";

interface Subscriber {
  readonly assignments: NodeAssignments;
  readonly wakeup: Wakeup;
}

/** Sends each node with a session its assignments: first all of them, then changes. */
export class AssignmentFeed {
  readonly #store: Store;
  readonly #mayBeAlive: (nodeId: string) => boolean;
  readonly #index = new AssignmentIndex();
  readonly #batcher: FeedBatcher;
  readonly #acks = new Acknowledgements();
  /** Delays the shutdown of tasks until other nodes have stopped sending them traffic. */
  readonly #holds: StopHolds;
  /** Takes over when a hold is overdue: the stopped task's addresses then forward to its service. */
  readonly #forwardings: Forwardings;
  /** Delays the shutdown of tasks that Traefik may still list as backends. */
  readonly #proxyHolds: ProxyHolds;
  readonly #subscribers = new Map<string, Subscriber>();
  #unsubscribe: () => void = () => {};

  /** `mayBeAlive` reports whether the host of a DOWN node might still be running. */
  constructor(
    deps: { readonly store: Store; readonly clock: Clock; readonly log: Logger },
    mayBeAlive: (nodeId: string) => boolean = () => false,
  ) {
    this.#mayBeAlive = mayBeAlive;
    this.#store = deps.store;
    this.#batcher = new FeedBatcher(deps.clock, deps.store);
    const onRelease = (task: Task) => this.#markTaskDirty(task.nodeId, `task/${task.id}`);
    const acks = this.#acks;
    this.#forwardings = new Forwardings({
      ...deps,
      acks,
      maySend: (id) => this.#maySendTraffic(id),
    });
    this.#holds = new StopHolds({
      clock: deps.clock,
      acks,
      isDown: (id) => this.#store.view().get("node", id)?.status?.state === "DOWN",
      onOverdue: (tasks, awaited) => this.#forwardings.begin(tasks, awaited),
      onRelease,
    });
    this.#proxyHolds = new ProxyHolds(deps.clock, onRelease);
  }

  async start(parts: readonly AssignmentPart[] = []): Promise<void> {
    const view = this.#store.view();
    this.#index.load(view, parts);
    this.#proxyHolds.onManagerAvailable();
    // The previous leader may have been delaying the shutdown of these tasks, and some nodes may still route to them.
    this.#holdStops([...view.all("task")].filter((task) => isStopping(task) && !task.forwarding));
    this.#unsubscribe = this.#store.subscribe((events) => this.#apply(events));
    await this.#forwardings.start();
  }

  stop(): void {
    this.#unsubscribe();
    this.#holds.stop();
    this.#forwardings.stop();
    this.#proxyHolds.stop();
  }

  /**
   * Streams assignment messages to the node until `signal` is aborted. A newer stream from the same node replaces this
   * one.
   */
  async run(
    nodeId: string,
    write: (message: AssignmentsMessageInput) => Promise<void>,
    signal: AbortSignal,
  ): Promise<void> {
    const subscriber = { assignments: new NodeAssignments(nodeId), wakeup: new Wakeup() };
    this.#acks.onResubscribe(nodeId);
    if (this.#store.view().get("node", nodeId)?.role === "MANAGER")
      this.#proxyHolds.onManagerAvailable();
    this.#subscribers.set(nodeId, subscriber);
    try {
      for (let isFirst = true; !signal.aborted; isFirst = false) {
        const message = this.#nextMessage(subscriber.assignments, isFirst);
        if (message !== undefined) {
          for (const part of splitAssignmentsMessage(message)) await write(part);
        }
        await subscriber.wakeup.wait(signal);
        if (!signal.aborted) await this.#batcher.waitForBatch();
      }
    } finally {
      if (this.#subscribers.get(nodeId) === subscriber) this.#subscribers.delete(nodeId);
    }
  }

  /** Records that the node has applied the message whose sequence number is `resultsIn`. */
  acknowledge(nodeId: string, resultsIn: string): void {
    const sequence = Number(resultsIn);
    const subscriber = this.#subscribers.get(nodeId);
    if (subscriber === undefined || !Number.isSafeInteger(sequence)) return;
    this.#acks.acknowledge(nodeId, Math.min(sequence, subscriber.assignments.sequence));
  }

  /** The sequence number of the last message that was made for the node. */
  sequenceOf(nodeId: string): number {
    return this.#subscribers.get(nodeId)?.assignments.sequence ?? 0;
  }

  #nextMessage(assignments: NodeAssignments, isFirst: boolean): AssignmentsMessage | undefined {
    const appliesTo = assignments.sequence;
    const source = {
      view: this.#store.view(),
      index: this.#index,
      held: { has: (id: string) => this.#holds.has(id) || this.#proxyHolds.has(id) },
    };
    const changes = assignments.collect(source);
    const hasNothingToSend = assignments.sequence === appliesTo;
    if (hasNothingToSend) {
      this.#acks.onMessageSkipped(assignments.nodeId, appliesTo + 1);
      return undefined;
    }
    return {
      type: isFirst ? "COMPLETE_SET" : "INCREMENTAL",
      appliesTo: isFirst ? "" : String(appliesTo),
      resultsIn: String(assignments.sequence),
      changes,
      more: false,
      needsNoAck: !this.#acks.waitsFor(assignments.nodeId),
    };
  }

  #apply(events: readonly StoreEvent[]): void {
    const view = this.#store.view();
    const stopping: Task[] = [];
    this.#batcher.noteEntry();
    for (const event of events) {
      for (const dirty of this.#index.apply(event, view)) this.#markDirty(dirty);
      if (event.table === "task" && !isStatusOnlyChange(event)) {
        const nodes = new Set([event.object.nodeId, event.previous?.nodeId ?? ""]);
        // Include the node that runs the task's preflight (`trial`), a dry run of its preparation.
        for (const trial of [event.object.trial, event.previous?.trial]) {
          if (trial) nodes.add(trial.nodeId);
        }
        for (const nodeId of nodes) this.#markTaskDirty(nodeId, `task/${event.object.id}`);
      } else if (event.table === "network") {
        // A change of the ingress networks affects all nodes, but it is rare.
        for (const { assignments } of this.#subscribers.values()) assignments.markInterestsDirty();
      } else if (event.table === "node") {
        const { id, status } = event.object;
        const isDead = status?.state === "DOWN" && !status.hostAnswers;
        if (isDead || event.kind === "remove") this.#acks.onNodeGone(id);
      }
      const task = goesOutOfService(event);
      if (task !== undefined) stopping.push(task);
      // A new task needs an address, so free the addresses that stopped tasks hold only for forwarding.
      if (event.table === "task" && lacksAddress(event.object)) this.#forwardings.releaseAll();
    }
    this.#holdStops(stopping);
  }

  /**
   * Places stop holds: delays the shutdown of these tasks until every node that may send them traffic has acknowledged
   * that they no longer serve.
   */
  #holdStops(tasks: readonly Task[]): void {
    if (tasks.length === 0) return;
    const networkIds = [
      ...new Set(tasks.flatMap((task) => task.networks.map(({ networkId }) => networkId))),
    ];
    const view = this.#store.view();
    const awaited: PendingAcks = new Map();
    for (const node of view.all("node")) {
      const { id, status } = node;
      const maySend = () =>
        this.#maySendTraffic(id) && tasks.some((task) => maySendTo(view, node, task));
      if (status?.state === "DOWN" && !maySend()) continue;
      const assignments = this.#subscribers.get(id)?.assignments;
      // Until this leader has sent the node a complete set, assume that the node load-balances to any task.
      const isAffected =
        assignments?.isComplete !== true ||
        networkIds.some((networkId) => assignments.interests.networks.has(networkId));
      if (isAffected) awaited.set(id, (assignments?.sequence ?? 0) + 1);
    }
    this.#holds.hold(tasks, awaited);
    this.#proxyHolds.hold(tasks, view);
    // Every node must either get a message, or find that it has no changes.
    for (const { wakeup } of this.#subscribers.values()) wakeup.wake();
  }

  #maySendTraffic(nodeId: string): boolean {
    const status = this.#store.view().get("node", nodeId)?.status;
    if (status === undefined) return false;
    return status?.state !== "DOWN" || status.hostAnswers === true || this.#mayBeAlive(nodeId);
  }

  #markDirty({ scope, key }: DirtyItem): void {
    for (const { assignments, wakeup } of this.#subscribers.values()) {
      if (!assignments.isIn(scope)) continue;
      assignments.markDirty(key);
      wakeup.wake();
    }
  }

  #markTaskDirty(nodeId: string, key: `task/${string}`): void {
    const subscriber = this.#subscribers.get(nodeId);
    if (subscriber === undefined) return;
    subscriber.assignments.markDirty(key);
    subscriber.assignments.markInterestsDirty();
    subscriber.wakeup.wake();
  }
}
