import { BoundedQueue } from "../../base/async/bounded-queue.ts";
import type { Clock, Timer } from "../../base/clock.ts";
import { setTimerAt } from "../../base/clock-steps.ts";
import { ClusterError, invalidArgument } from "../../base/errors.ts";
import { newId } from "../../base/ids.ts";
import type { Random } from "../../base/random.ts";
import type { LogMessage } from "../../gen/skep/LogMessage.ts";
import type { PublishLogsMessage } from "../../gen/skep/PublishLogsMessage.ts";
import type { SubscribeLogsRequest } from "../../gen/skep/SubscribeLogsRequest.ts";
import type { SubscriptionMessageInput } from "../../gen/skep/SubscriptionMessage.ts";
import { timestampMs } from "../../model/time.ts";
import type { Store } from "../../store/store.ts";
import { isSelected, selectedNodes } from "./log-selection.ts";
import { incompleteText, notAvailable } from "./missing-logs.ts";

/** How long to wait for a node that sends nothing, unless the reader uses `--follow`. */
const silenceMaxMs = 10_000;
/** Maximum number of subscription messages queued for one node. */
const commandsMax = 1_000;
const reasonLengthMax = 300;

export interface LogBrokerDeps {
  readonly store: Store;
  readonly clock: Clock;
  readonly random: Random;
}

interface Subscription {
  readonly id: string;
  readonly request: SubscribeLogsRequest;
  readonly deliver: (messages: LogMessage[]) => Promise<void>;
  /** Nodes that were asked for logs and have not finished, with the stream that each of them uses. */
  readonly publishing: Map<string, AsyncIterable<PublishLogsMessage> | undefined>;
  /** All nodes that were ever asked for logs, including those that have finished. */
  readonly asked: Set<string>;
  /** Nodes that could not send all of their logs, with the reasons. */
  readonly missing: Map<string, string>;
  readonly finish: () => void;
  /** Number of messages that wait for the reader. */
  delivering: number;
  idleTimer: Timer | undefined;
  /** Whether the reader uses `--follow` and `until` has not passed yet. */
  isFollowing: boolean;
  untilTimer: Timer | undefined;
}

/** Connects readers of logs with the nodes that have them. Runs on the leader only. */
export class LogBroker {
  readonly #deps: LogBrokerDeps;
  readonly #subscriptions = new Map<string, Subscription>();
  readonly #listeners = new Map<string, BoundedQueue<SubscriptionMessageInput>>();
  readonly #stopping = new AbortController();

  constructor(deps: LogBrokerDeps) {
    this.#deps = deps;
  }

  /** Ends all subscriptions. Readers must subscribe at the new leader. */
  stop(): void {
    this.#stopping.abort();
    for (const { finish } of this.#subscriptions.values()) finish();
    for (const queue of this.#listeners.values()) queue.close();
  }

  /**
   * Delivers the requested logs. With `follow`, it continues up to `until`, or until `signal` is aborted. If nodes
   * were missing, it throws UNAVAILABLE with Swarm's warning at the end.
   */
  async subscribe(
    request: SubscribeLogsRequest,
    deliver: (messages: LogMessage[]) => Promise<void>,
    signal: AbortSignal,
  ): Promise<void> {
    const { store, random, clock } = this.#deps;
    const { selector, options } = request;
    const untilMs = options?.until ? timestampMs(options.until) : Infinity;
    const follow = options?.follow === true && untilMs > clock.now();
    if (selector === null) throw invalidArgument("name a service, task or node");
    const { promise: finished, resolve } = Promise.withResolvers<void>();
    const finish = (): void => resolve();
    const subscription: Subscription = {
      id: newId(random),
      request: { selector, options: options && { ...options, follow } },
      deliver,
      publishing: new Map(),
      asked: new Set(),
      missing: new Map(),
      finish,
      delivering: 0,
      idleTimer: undefined,
      isFollowing: follow,
      untilTimer: undefined,
    };
    this.#subscriptions.set(subscription.id, subscription);
    signal.addEventListener("abort", finish);
    const unsubscribe = store.subscribe((events) => {
      if (!subscription.isFollowing) return;
      for (const event of events) {
        if (event.table !== "task" || event.kind === "remove") continue;
        if (isSelected(event.object, selector))
          this.#requestLogs(subscription, event.object.nodeId);
      }
    });
    try {
      for (const nodeId of selectedNodes(store.view(), selector))
        this.#requestLogs(subscription, nodeId);
      if (selector.withKept) this.#requestRetainedLogs(subscription);
      if (follow && options.until) this.#followUntil(subscription, untilMs);
      this.#finishIfComplete(subscription);
      if (!signal.aborted && !this.#stopping.signal.aborted) await finished;
    } finally {
      unsubscribe();
      signal.removeEventListener("abort", finish);
      this.#close(subscription);
    }
    if (this.#stopping.signal.aborted) {
      throw new ClusterError("UNAVAILABLE", "the leader changed; ask for the logs again");
    }
    if (signal.aborted || subscription.missing.size === 0) return;
    const text = incompleteText(store.view(), subscription.missing);
    throw new ClusterError("UNAVAILABLE", `warning: ${text}`);
  }

  /** Sends a node its log subscriptions for as long as its stream is open. */
  async listen(
    nodeId: string,
    write: (message: SubscriptionMessageInput) => Promise<void>,
    signal: AbortSignal,
  ): Promise<void> {
    const queue = new BoundedQueue<SubscriptionMessageInput>({
      itemsMax: commandsMax,
      onFull: "refuse",
    });
    this.#listeners.get(nodeId)?.close();
    this.#listeners.set(nodeId, queue);
    const onAbort = (): void => queue.close();
    signal.addEventListener("abort", onAbort);
    for (const subscription of this.#subscriptions.values()) {
      if (!subscription.isFollowing) continue;
      const wasMissing = subscription.missing.delete(nodeId);
      // The node has stopped its earlier publication, even if this broker has not noticed the broken connection yet.
      const wasPublishing = subscription.publishing.delete(nodeId);
      if (wasMissing || wasPublishing) this.#requestLogs(subscription, nodeId);
    }
    try {
      for await (const message of queue) await write(message);
    } finally {
      signal.removeEventListener("abort", onAbort);
      if (this.#listeners.get(nodeId) === queue) {
        this.#listeners.delete(nodeId);
        for (const subscription of this.#subscriptions.values()) {
          if (subscription.publishing.has(nodeId))
            this.#finishNode(subscription, nodeId, notAvailable);
        }
      }
    }
  }

  /** Receives the logs that a node publishes. Throws NOT_FOUND when the subscription has ended. */
  async publish(nodeId: string, messages: AsyncIterable<PublishLogsMessage>): Promise<void> {
    let current: Subscription | undefined;
    // Unless the node closes the stream properly, its logs count as incomplete.
    let fault: string | undefined = notAvailable;
    try {
      for await (const { subscriptionId, messages: lines, close, error } of messages) {
        const subscription = this.#subscriptions.get(subscriptionId);
        if (subscription === undefined || !subscription.asked.has(nodeId)) {
          throw new ClusterError("NOT_FOUND", `log subscription ${subscriptionId} has ended`);
        }
        if (subscription !== current && subscription.publishing.has(nodeId)) {
          subscription.publishing.set(nodeId, messages);
        }
        current = subscription;
        // A node may publish only its own lines, and only the broker may send warnings.
        const ownLines = lines.filter(
          ({ context, warning }) => context?.nodeId === nodeId && !warning,
        );
        await this.#deliver(current, ownLines);
        if (close) fault = error && `could not search: ${error.slice(0, reasonLengthMax)}`;
      }
    } finally {
      // If the node was asked again meanwhile, it uses another stream now.
      if (current?.publishing.get(nodeId) === messages) this.#finishNode(current, nodeId, fault);
    }
  }

  async #deliver(subscription: Subscription, messages: LogMessage[]): Promise<void> {
    subscription.delivering += 1;
    this.#restartTimeout(subscription);
    try {
      if (messages.length > 0) await subscription.deliver(messages);
    } finally {
      subscription.delivering -= 1;
      this.#restartTimeout(subscription);
    }
  }

  /** Requests the retained logs of removed tasks, which may be on any node. */
  #requestRetainedLogs(subscription: Subscription): void {
    const { selector, options } = subscription.request;
    // A search includes unreachable nodes too, so that the result lists the nodes it could not search.
    const isSearch = Boolean(options?.pattern);
    for (const { id, status } of this.#deps.store.view().all("node")) {
      // For a single service, skip disconnected nodes instead of failing the request.
      const shouldRequest = Boolean(selector?.stack) || this.#listeners.has(id);
      if (isSearch || (shouldRequest && status?.state !== "DOWN"))
        this.#requestLogs(subscription, id);
    }
  }

  #requestLogs(subscription: Subscription, nodeId: string): void {
    if (subscription.publishing.has(nodeId) || subscription.missing.has(nodeId)) return;
    if (subscription.asked.has(nodeId) && !subscription.isFollowing) return;
    // The tasks of a removed node stay in the store for a while, but their logs have gone with it.
    if (this.#deps.store.view().get("node", nodeId) === undefined) return;
    const queue = this.#listeners.get(nodeId);
    const { id, request } = subscription;
    if (queue?.push({ id, selector: request.selector, options: request.options }) === true) {
      subscription.asked.add(nodeId);
      subscription.publishing.set(nodeId, undefined);
      this.#restartTimeout(subscription);
    } else {
      this.#markMissing(subscription, nodeId, notAvailable);
    }
  }

  #markMissing(subscription: Subscription, nodeId: string, reason: string): void {
    subscription.missing.set(nodeId, reason);
    if (!subscription.isFollowing || !subscription.request.options?.pattern) return;
    // A search with `--follow` may never end, so warn the reader now.
    const warning = incompleteText(this.#deps.store.view(), [[nodeId, reason]]);
    const empty = { context: null, timestamp: null, stream: "STDERR", data: Buffer.of() } as const;
    subscription.deliver([{ ...empty, warning }]).catch(() => {}); // The reader has gone.
  }

  #followUntil(subscription: Subscription, untilMs: number): void {
    const { clock } = this.#deps;
    if (untilMs > clock.now()) {
      subscription.untilTimer = setTimerAt(clock, untilMs, () =>
        this.#followUntil(subscription, untilMs),
      );
      return;
    }
    subscription.isFollowing = false;
    this.#restartTimeout(subscription);
    this.#finishIfComplete(subscription);
  }

  #finishNode(subscription: Subscription, nodeId: string, fault: string | undefined): void {
    subscription.publishing.delete(nodeId);
    if (fault) this.#markMissing(subscription, nodeId, fault);
    this.#finishIfComplete(subscription);
  }

  /** Without `follow`, the subscription ends when every node has finished. */
  #finishIfComplete({ isFollowing, publishing, finish }: Subscription): void {
    if (!isFollowing && publishing.size === 0) finish();
  }

  /**
   * Restarts the timeout for silent nodes. It does not run while the reader is busy, for example in `| less`, because
   * the nodes then wait for the reader.
   */
  #restartTimeout(subscription: Subscription): void {
    subscription.idleTimer?.cancel();
    if (subscription.isFollowing || subscription.delivering > 0) return;
    if (!this.#subscriptions.has(subscription.id)) return;
    subscription.idleTimer = this.#deps.clock.setTimer(silenceMaxMs, () => {
      for (const nodeId of subscription.publishing.keys())
        this.#markMissing(subscription, nodeId, notAvailable);
      subscription.finish();
    });
  }

  #close(subscription: Subscription): void {
    subscription.idleTimer?.cancel();
    subscription.untilTimer?.cancel();
    this.#subscriptions.delete(subscription.id);
    for (const nodeId of subscription.asked) {
      this.#listeners.get(nodeId)?.push({ id: subscription.id, close: true });
    }
  }
}
