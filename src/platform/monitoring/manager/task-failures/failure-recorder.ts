import { type Clock, sleep } from "../../../../base/clock.ts";
import type { Logger } from "../../../../base/log.ts";
import type { Failure } from "../../../../gen/skep/Failure.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import type { LogBroker } from "../../../../manager/logs/log-broker.ts";
import { hasFailed } from "../../../../manager/orchestrator/restart-policy.ts";
import {
  hasEnded,
  observedAtMs,
  shouldRun,
} from "../../../../manager/orchestrator/task-queries.ts";
import { killsOf } from "../../../../model/memory-kills.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import { timestampMs } from "../../../../model/time.ts";
import type { StoreEvent } from "../../../../store/objects.ts";
import type { Store } from "../../../../store/store.ts";
import { stackMasks } from "../../../variables/manager/hidden.ts";
import {
  currentKills,
  hasOutdatedSeries,
  killsToStore,
  unrecordedKills,
} from "../metrics/current-kills.ts";
import { failureOf, isNewFailureCause, killRecordOf, withFailure } from "./failure-records.ts";
import { readLastLines } from "./last-lines.ts";

/** At most one Raft entry is written per round, covering at most `servicesPerRound` services. */
const roundMs = 1_000;
const servicesPerRound = 10;
/** The minimum interval between writes for one service, for a new cause and for a repeated one. */
const writeIntervalMs = { newCause: 5_000, repetition: 30_000 };
/** The maximum number of pending failures per service. Additional failures only increase a count. */
const pendingMax = 3;
/** With more pending services than this, logs are read at write time instead of immediately. */
const earlyReadersMax = 50;

export interface FailureRecorderDeps {
  readonly store: Store;
  readonly logs: Pick<LogBroker, "subscribe">;
  readonly clock: Clock;
  readonly log: Logger;
}

/**
 * A failure that is not stored yet. For a new cause the log is read immediately, before the task reaper removes the
 * task.
 */
interface PendingFailure {
  readonly failure: Failure;
  readonly lines: ReturnType<typeof readLastLines> | undefined;
}

/** Writes `Service.failures`. Runs on the leader, and has no timer while no task fails. */
export class FailureRecorder {
  readonly #deps: FailureRecorderDeps;
  readonly #stopping = new AbortController();
  /** By service id, oldest first. Only the last entry may repeat a known cause. */
  readonly #pending = new Map<string, PendingFailure[]>();
  /** The tasks with OOM kills among the pending failures, by service id and task id. */
  readonly #oomKilledTasks = new Map<string, Map<string, Task>>();
  readonly #writtenAtMs = new Map<string, number>();
  #unsubscribe: () => void = () => {};
  #loop: Promise<void> | undefined;

  constructor(deps: FailureRecorderDeps) {
    this.#deps = deps;
  }

  start(): void {
    const { store } = this.#deps;
    this.#unsubscribe = store.subscribe((events) => {
      for (const event of events) this.#onEvent(event);
    });
    // The previous leader may not have recorded the most recent failures.
    const view = store.view();
    const missed: [Task, Failure][] = [];
    for (const task of view.all("task")) {
      if (!hasFailed(task) && killsOf(task) === 0) continue;
      const service = view.get("service", task.serviceId);
      const lastMs = timestampMs(service?.failures?.records.at(-1)?.at);
      const oomKills = unrecordedKills(service, task);
      if (hasFailed(task) && observedAtMs(task) > lastMs)
        missed.push([task, failureOf(task, view)]);
      else if (oomKills > 0) missed.push([task, killRecordOf(task, view, oomKills)]);
    }
    missed.sort(([, a], [, b]) => timestampMs(a.at) - timestampMs(b.at));
    for (const [task, failure] of missed) this.#add(task, failure, { mayReadLog: false });
    for (const service of view.all("service")) this.#queueWriteIfSeriesOutdated(service);
    this.#wake();
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    this.#unsubscribe();
    await this.#loop;
  }

  #onEvent(event: StoreEvent): void {
    if (event.table === "service" && event.kind === "remove") {
      this.#writtenAtMs.delete(event.object.id);
    }
    if (event.table === "service" && event.kind === "update")
      this.#queueWriteIfSeriesOutdated(event.object);
    if (event.table !== "task" || event.kind !== "update" || event.previous === undefined) return;
    const { object: task, previous } = event;
    const { store } = this.#deps;
    // Exiting with code 0 is not a failure for a task that was asked to stop.
    const wasStopped = task.status?.state === "COMPLETE" && !shouldRun(previous);
    const oomKills = killsOf(task) - killsOf(previous);
    const hasJustFailed = hasFailed(task) && !hasEnded(previous) && !wasStopped;
    if (hasJustFailed) this.#add(task, failureOf(task, store.view()), { mayReadLog: true });
    else if (oomKills > 0)
      this.#add(task, killRecordOf(task, store.view(), oomKills), { mayReadLog: true });
    this.#wake();
  }

  /**
   * A service stores a count of its successive OOM kills (a "series"), which is outdated once its image or memory limit
   * changes. Every write drops an outdated series, so this queues a write, even without a failure to record.
   */
  #queueWriteIfSeriesOutdated(service: Service): void {
    if (service.pendingDelete || !hasOutdatedSeries(service)) return;
    this.#pending.set(service.id, this.#pending.get(service.id) ?? []);
    this.#writtenAtMs.delete(service.id);
    this.#wake();
  }

  #add(task: Task, record: Failure, { mayReadLog }: { mayReadLog: boolean }): void {
    const service = this.#deps.store.view().get("service", task.serviceId);
    if (service === undefined || service.pendingDelete) return;
    if (killsOf(task) > 0) {
      const killed = this.#oomKilledTasks.get(service.id) ?? new Map<string, Task>();
      this.#oomKilledTasks.set(service.id, killed.set(task.id, task));
    }
    const pending = this.#pending.get(service.id) ?? [];
    // Compares with the stored failures, and with those that are in `pending` at the time of the call.
    const hasNewCause = (candidate: Failure): boolean => {
      const stored = service.failures?.records ?? [];
      const known = pending.map(({ failure }) => failure).reduce(withFailure, stored);
      return isNewFailureCause(known, candidate);
    };
    const hasSpaceForTwo = () => pending.length + 2 <= pendingMax;
    // Take the last failure off the queue. Put it back if it has a new cause, and the queue has space for both it and
    // the new failure. Otherwise merge it into the new failure's count.
    const failure = { ...record };
    const last = pending.pop();
    if (last !== undefined) {
      if (hasSpaceForTwo() && hasNewCause(last.failure)) pending.push(last);
      else failure.count += last.failure.count;
    }
    // Read the log now only if a later failure would not absorb `failure` in the same way: it must have a new
    // cause, and the queue must have space for both.
    const readsNow =
      mayReadLog &&
      hasSpaceForTwo() &&
      this.#pending.size < earlyReadersMax &&
      hasNewCause(failure);
    pending.push({ failure, lines: readsNow ? this.#readLog(failure) : undefined });
    this.#pending.set(service.id, pending);
  }

  #readLog({ taskId }: Failure): ReturnType<typeof readLastLines> {
    return readLastLines(taskId, this.#deps, this.#stopping.signal);
  }

  #wake(): void {
    if (this.#pending.size > 0) this.#loop ??= this.#run();
  }

  async #run(): Promise<void> {
    const { clock, log } = this.#deps;
    const { signal } = this.#stopping;
    const pause = (ms: number) => sleep(clock, ms, signal).catch(() => {});
    // Yield first, so that the rest of the current batch of store events is included in this round.
    await pause(0);
    while (this.#pending.size > 0 && !signal.aborted) {
      // The write fails if leadership is lost. The next leader recovers the failures from the task history.
      await this.#write().catch((err: unknown) => log.debug({ err }, "failures were not recorded"));
      await pause(roundMs);
    }
    this.#loop = undefined;
  }

  async #write(): Promise<void> {
    const { store, clock } = this.#deps;
    const due = [...this.#pending]
      .filter(([id, pending]) => this.#isDue(id, pending))
      .slice(0, servicesPerRound);
    const reads = due.map(async ([id, pending]) => {
      const killed = [...(this.#oomKilledTasks.get(id)?.values() ?? [])];
      this.#oomKilledTasks.delete(id);
      this.#pending.delete(id);
      if (store.view().get("service", id)) this.#writtenAtMs.set(id, clock.monotonic());
      const failures = pending.map(async ({ failure, lines }) => ({
        ...failure,
        ...(await (lines ?? this.#readLog(failure))),
      }));
      return { id, killed, failures: await Promise.all(failures) };
    });
    const results = await Promise.all(reads);
    if (this.#stopping.signal.aborted) return;
    await store.update((tx) => {
      for (const { id, killed, failures } of results) {
        const service = tx.get("service", id);
        if (service === undefined || service.pendingDelete) continue;
        const mask = stackMasks(tx, stackOfSpec(service.spec)).data;
        const records = failures
          .map((failure) => ({ ...failure, logLines: failure.logLines.map(mask) }))
          .reduce(withFailure, service.failures?.records ?? []);
        // The service remembers how many kills it has counted per task, so that none is counted twice. That is needed
        // while the task is in the store, or if `#add` has queued the task again during the awaits above.
        const mayBeCountedAgain = (taskId: string) =>
          store.view().get("task", taskId) !== undefined ||
          this.#oomKilledTasks.get(id)?.has(taskId) === true;
        const oomKills = killsToStore(
          currentKills(service, killed, clock.now()),
          mayBeCountedAgain,
        );
        tx.update("service", { ...service, failures: { records, ...oomKills } });
      }
    });
  }

  #isDue(serviceId: string, pending: readonly PendingFailure[]): boolean {
    const { store, clock } = this.#deps;
    const records = store.view().get("service", serviceId)?.failures?.records ?? [];
    const hasNewCause = pending.some(({ failure }) => isNewFailureCause(records, failure));
    const sinceMs = clock.monotonic() - (this.#writtenAtMs.get(serviceId) ?? -Infinity);
    return sinceMs >= (hasNewCause ? writeIntervalMs.newCause : writeIntervalMs.repetition);
  }
}
