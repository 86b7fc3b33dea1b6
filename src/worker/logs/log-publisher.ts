import { type Clock, sleep } from "../../base/clock.ts";
import { errorMessage } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import type { PublishLogsMessageInput } from "../../gen/skep/PublishLogsMessage.ts";
import type { PublishLogsResponse } from "../../gen/skep/PublishLogsResponse.ts";
import type { SubscriptionMessage } from "../../gen/skep/SubscriptionMessage.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { type LogOwner, logOwnerOf, matchesLogSelector } from "../../model/log-selector.ts";
import { containerIdOf } from "../../model/task-name.ts";
import { timestampMs } from "../../model/time.ts";
import type { ChannelPool, UploadCall } from "../../rpc/channel-pool.ts";
import type { ContainerRuntime } from "../../runtime/container-runtime.ts";
import type { LogEntry } from "../../runtime/logs/log-parser.ts";
import type { LogSearch } from "../../runtime/logs/search/log-searches.ts";
import type { LineOptions } from "../../runtime/logs/whole-lines.ts";
import type { HealthProbe } from "../executor/health-watch.ts";
import type { RetainedLog } from "./expiry.ts";
import { healthLines } from "./health-lines.ts";
import { logPushes } from "./log-messages.ts";
import type { RetainedLogs } from "./retained-logs.ts";

const retryMs = 500;
const newTaskPollMs = 250;
/** The leader gives up on nodes that are silent for ten seconds. */
const keepaliveMs = 2_000;

type Upload = UploadCall<PublishLogsMessageInput, PublishLogsResponse>;
type Source = Pick<LogOwner, "serviceId" | "taskId" | "taskName">;
type Read = (options: LineOptions) => AsyncIterable<LogEntry[]> | Iterable<LogEntry[]>;
/** Sends one log, and resolves with the number of its lines that count for `tail`. */
type Send = (source: Source, read: Read) => Promise<number>;

export interface AccessLogs {
  read(serviceId: string, options: LineOptions): AsyncIterable<LogEntry[]>;
}

export interface LogPublisherDeps {
  readonly nodeId: string;
  readonly channels: ChannelPool;
  readonly runtime: ContainerRuntime;
  readonly accessLogs: AccessLogs | undefined;
  readonly retainedLogs: RetainedLogs;
  readonly failedCheckOf?: (containerId: string) => HealthProbe | undefined;
  readonly tasks: () => readonly Task[];
  readonly clock: Clock;
  readonly log: Logger;
}

/** Sends the logs of this node's tasks to the leader while a client reads them there. */
export class LogPublisher {
  readonly #deps: LogPublisherDeps;
  #session: AbortController | undefined;

  constructor(deps: LogPublisherDeps) {
    this.#deps = deps;
  }

  /** Starts to listen for log subscriptions of a new leader. */
  connected(address: string): void {
    this.disconnected();
    const session = new AbortController();
    this.#session = session;
    void this.#listen(address, session.signal);
  }

  disconnected(): void {
    this.#session?.abort();
    this.#session = undefined;
  }

  async #listen(address: string, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const open = new Map<string, AbortController>();
      try {
        const subscriptions = this.#deps.channels.serverStream(
          address,
          "LogBroker",
          "ListenSubscriptions",
          {},
          { signal },
        );
        for await (const message of subscriptions) {
          open.get(message.id)?.abort();
          open.delete(message.id);
          if (message.close) continue;
          const stop = new AbortController();
          open.set(message.id, stop);
          void this.#publish(address, message, AbortSignal.any([signal, stop.signal]));
        }
      } catch (error) {
        if (signal.aborted) break;
        this.#deps.log.debug(
          { err: errorMessage(error) },
          "the stream of log subscriptions ended; will retry",
        );
      } finally {
        for (const stop of open.values()) stop.abort();
      }
      await sleep(this.#deps.clock, retryMs, signal).catch(() => {});
    }
  }

  async #publish(
    address: string,
    subscription: SubscriptionMessage,
    signal: AbortSignal,
  ): Promise<void> {
    const upload = this.#deps.channels.upload(address, "LogBroker", "PublishLogs", { signal });
    upload.response.catch(() => {}); // the writes below fail with the same error
    try {
      const failure = await this.#serveSubscription(subscription, upload, signal).catch(
        (error: unknown) => {
          // The leader reports the error field as a failed search. Any other failure cancels the stream.
          if (signal.aborted || !subscription.options?.pattern) throw error;
          return { error: errorMessage(error) };
        },
      );
      await upload.write({
        subscriptionId: subscription.id,
        messages: [],
        close: true,
        ...failure,
      });
      upload.end();
      await upload.response;
    } catch (error) {
      upload.cancel();
      if (signal.aborted) return;
      this.#deps.log.debug({ err: errorMessage(error) }, "could not send all logs to the leader");
    }
  }

  async #serveSubscription(
    subscription: SubscriptionMessage,
    upload: Upload,
    closed: AbortSignal,
  ): Promise<undefined> {
    const done = new AbortController();
    const signal = AbortSignal.any([closed, done.signal]);
    const { pattern = "", context, since, until, tail = -1 } = subscription.options ?? {};
    try {
      // A negative `tail` means all lines. A plain tail needs no search, since reading from the end is faster.
      const isSearch = pattern || until || (since && tail < 0);
      const { searches } = this.#deps.runtime.containerLogs;
      const search = isSearch ? searches.open(pattern, signal, context ?? undefined) : undefined;
      if (search) this.#sendKeepalives(search, subscription.id, upload, signal).catch(() => {});
      const send: Send = (owner, read) =>
        this.#send((range) => read({ ...range, search }), owner, subscription, upload, signal);
      await this.#readAll(subscription, send, signal);
    } finally {
      done.abort();
    }
  }

  /** Sends empty messages while the search makes progress. Rejects when the subscription ends. */
  async #sendKeepalives(
    search: LogSearch,
    subscriptionId: string,
    upload: Upload,
    signal: AbortSignal,
  ): Promise<never> {
    for (;;) {
      await sleep(this.#deps.clock, keepaliveMs, signal);
      if (search.hasWorked()) await upload.write({ subscriptionId, messages: [] });
    }
  }

  /** Reads the logs of all selected tasks. With `follow`, this includes tasks that start later. */
  async #readAll(
    subscription: SubscriptionMessage,
    send: Send,
    signal: AbortSignal,
  ): Promise<void> {
    const { clock, runtime, accessLogs } = this.#deps;
    const { selector, options } = subscription;
    if (selector === null) return;
    const serviceId = selector.accessLogOf;
    if (serviceId) {
      await send(
        { serviceId, taskId: "", taskName: "" },
        (range) => accessLogs?.read(serviceId, range) ?? [],
      );
      return;
    }
    const startedTaskIds = new Set<string>();
    const readers: Promise<unknown>[] = [];
    const failures: unknown[] = [];
    const untilMs = options?.until ? timestampMs(options.until) : Infinity;
    const isNew = (owner: LogOwner) =>
      !startedTaskIds.has(owner.taskId) && matchesLogSelector(selector, owner);
    for (;;) {
      for (const owner of this.#deps.tasks().map(logOwnerOf).filter(isNew)) {
        const id = containerIdOf(owner.taskId);
        if (runtime.find(id) === undefined || runtime.spec(id).log?.driver === "none") continue;
        startedTaskIds.add(owner.taskId);
        const reader = send(owner, (range) => runtime.logLines(id, range));
        // The reader is also awaited below, unless the subscription ends before that.
        reader.catch((error: unknown) => failures.push(error));
        readers.push(reader);
      }
      // `withKept` asks for the retained logs of removed tasks too.
      const retained = selector.withKept
        ? (await this.#deps.retainedLogs.list()).filter(isNew)
        : [];
      for (const { taskId } of retained) startedTaskIds.add(taskId);
      await this.#sendRetained(retained, options, send);
      if (options?.follow !== true || clock.now() > untilMs) break;
      if (options.pattern && failures.length > 0) break;
      await sleep(clock, newTaskPollMs, signal);
    }
    await Promise.all(readers);
    if (options?.withHealth) await this.#sendFailedChecks(selector.taskIds, send);
  }

  async #sendFailedChecks(taskIds: readonly string[], send: Send): Promise<void> {
    for (const task of this.#deps.tasks().filter(({ id }) => taskIds.includes(id))) {
      const failed = this.#deps.failedCheckOf?.(containerIdOf(task.id));
      if (failed) await send(logOwnerOf(task), () => [healthLines(failed)]);
    }
  }

  /**
   * Sends the logs of removed tasks. There may be thousands, so they are read sequentially, and `tail` applies per
   * service.
   */
  async #sendRetained(
    newestFirst: readonly RetainedLog[],
    options: SubscriptionMessage["options"],
    send: Send,
  ): Promise<void> {
    const counts = new Map<string, number>();
    const { tail: tailLines = -1, since = null } = options ?? {};
    const hasTail = tailLines >= 0;
    for (const retained of hasTail ? newestFirst : newestFirst.toReversed()) {
      const count = counts.get(retained.serviceName) ?? 0;
      const isTailComplete = hasTail && count >= tailLines;
      const isTooOld = retained.keptAtMs < timestampMs(since);
      if (isTailComplete || isTooOld) continue;
      const tail = hasTail ? { tail: tailLines - count } : {};
      const sent = await send(retained, (range) =>
        this.#deps.retainedLogs.read(retained, { ...range, ...tail }),
      );
      counts.set(retained.serviceName, count + sent);
    }
  }

  async #send(
    read: Read,
    { serviceId, taskId, taskName }: Source,
    { id, options }: SubscriptionMessage,
    upload: Upload,
    signal: AbortSignal,
  ): Promise<number> {
    const streams = options?.streams ?? [];
    const batches = read({
      follow: options?.follow ?? false,
      ...(options !== null && options.tail >= 0 ? { tail: options.tail } : {}),
      ...(options?.since ? { sinceMs: timestampMs(options.since) } : {}),
      ...(options?.until ? { untilMs: timestampMs(options.until) } : {}),
      stdout: streams.length === 0 || streams.includes("STDOUT"),
      stderr: streams.length === 0 || streams.includes("STDERR"),
      signal,
    });
    const context = { serviceId, nodeId: this.#deps.nodeId, taskId, taskName };
    let count = 0;
    for await (const lines of batches) {
      for (const { isContext, isNotice } of lines) if (!isContext && !isNotice) count += 1;
      for (const messages of logPushes(lines, context, options?.takesBatches === true))
        await upload.write({ subscriptionId: id, messages });
    }
    return count;
  }
}
