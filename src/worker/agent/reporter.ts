import { type Clock, sleep, type Timer } from "../../base/clock.ts";
import { defined } from "../../base/defined.ts";
import { errorMessage } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import type { Task } from "../../gen/skep/Task.ts";
import type { TaskState } from "../../gen/skep/TaskState.ts";
import type { TaskStatus } from "../../gen/skep/TaskStatus.ts";
import type { TaskStatusUpdateInput } from "../../gen/skep/TaskStatusUpdate.ts";
import type { AdoptionChecks } from "./adoption-checks.ts";

const batchDelayMs = 5;
/** Transient states are held back this long, since a later state usually supersedes them. */
const transientDelayMs = 500;
const updatesPerCallMax = 1_000;
const retryDelayMs = 250;

/** Sends a batch of task states to the leader. */
export type SendStatuses = (updates: TaskStatusUpdateInput[]) => Promise<void>;

/**
 * Reports the states of tasks to the leader. It keeps the latest status of each task until the leader has received it,
 * and sends all of them to a new leader, so that no state is lost.
 */
export class Reporter {
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #checks: Pick<AdoptionChecks, "isHealthy"> | undefined;
  readonly #pending = new Map<string, { readonly status: TaskStatus; readonly mayWait: boolean }>();
  #send: SendStatuses | undefined;
  #timer: Timer | undefined;
  #dueMs = 0;
  #sending = false;
  /** Sequence numbers of leader pings. A ping is an empty batch, and covers all pings requested before it was sent. */
  #pingsRequested = 0;
  #pingsAcked = 0;
  readonly #waiters = new Set<() => void>();
  /** Undefined while there is a session and no ping is pending. */
  #silentSinceMs: number | undefined;

  constructor(deps: { clock: Clock; log: Logger; checks?: Pick<AdoptionChecks, "isHealthy"> }) {
    this.#checks = deps.checks;
    this.#clock = deps.clock;
    this.#log = deps.log;
    this.#silentSinceMs = deps.clock.monotonic();
  }

  report(taskId: string, status: TaskStatus, task?: DesiredTask): void {
    const mayWait = isTransientState(status.state, task);
    this.#pending.set(taskId, { status, mayWait });
    this.#schedule(mayWait ? transientDelayMs : batchDelayMs);
  }

  /**
   * Checks for a leader with a quorum. An open session does not prove that, because its loss takes seconds to detect.
   * The returned function waits for the response, and resolves to false after `maxMs` or on abort.
   */
  pingLeader(): (maxMs: number, signal: AbortSignal) => Promise<boolean> {
    const sequence = ++this.#pingsRequested;
    const isAcked = () => this.#pingsAcked >= sequence;
    this.#silentSinceMs ??= this.#clock.monotonic();
    this.#schedule(0);
    return async (maxMs, signal) => {
      if (isAcked()) return true;
      const ended = new AbortController();
      const wake = () => isAcked() && ended.abort();
      this.#waiters.add(wake);
      await sleep(this.#clock, maxMs, AbortSignal.any([signal, ended.signal])).catch(() => {});
      this.#waiters.delete(wake);
      ended.abort(); // lets the combined signal be collected
      return isAcked();
    };
  }

  /** How long there has been no session, or no response to `pingLeader`. */
  noLeaderMs(): number {
    const nowMs = this.#clock.monotonic();
    return nowMs - (this.#silentSinceMs ?? nowMs);
  }

  /** Starts to send to a new leader, beginning with the latest status of every task (`statuses`). */
  connected(send: SendStatuses, statuses: Iterable<readonly [string, TaskStatus]>): void {
    // Drop queued RUNNING reports that `statuses` does not confirm, as they may be stale.
    const current = new Map(statuses);
    for (const [taskId, { status }] of this.#pending) {
      if (status.state === "RUNNING" && !current.has(taskId)) this.#pending.delete(taskId);
    }
    for (const [taskId, status] of current) {
      if (!this.#pending.has(taskId)) this.#pending.set(taskId, { status, mayWait: false });
    }
    this.#send = send;
    this.#recordLeaderContact();
    this.#schedule(0);
  }

  disconnected(): void {
    this.#send = undefined;
    this.#silentSinceMs ??= this.#clock.monotonic();
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** Resolves when the leader has received all states, when there is no connection, or after `maxMs`. */
  async waitUntilFlushed(maxMs: number): Promise<void> {
    const untilMs = this.#clock.monotonic() + maxMs;
    while (this.#pending.size > 0 && this.#send !== undefined) {
      if (this.#clock.monotonic() >= untilMs) return;
      await sleep(this.#clock, batchDelayMs);
    }
  }

  get #hasPendingPing(): boolean {
    return this.#pingsRequested > this.#pingsAcked;
  }

  #updateOf(taskId: string, status: TaskStatus): TaskStatusUpdateInput {
    const isHealthy = status.state === "RUNNING" ? this.#checks?.isHealthy(taskId) : undefined;
    return { taskId, status, ...defined({ isHealthy }) };
  }

  #recordLeaderContact(): void {
    const isWaiting = this.#hasPendingPing || this.#send === undefined;
    this.#silentSinceMs = isWaiting ? this.#clock.monotonic() : undefined;
  }

  async #sendPing(send: SendStatuses): Promise<void> {
    const sequence = this.#pingsRequested;
    await send([]);
    this.#pingsAcked = sequence;
    this.#recordLeaderContact();
    for (const wake of this.#waiters) wake();
  }

  #schedule(delayMs: number): void {
    if (this.#pending.size === 0 && !this.#hasPendingPing) return;
    if (this.#send === undefined || this.#sending) return;
    const dueMs = this.#clock.monotonic() + delayMs;
    if (this.#timer !== undefined && this.#dueMs <= dueMs) return;
    this.#timer?.cancel();
    this.#dueMs = dueMs;
    this.#timer = this.#clock.setTimer(delayMs, () => {
      this.#timer = undefined;
      void this.#flush();
    });
  }

  async #flush(): Promise<void> {
    const send = this.#send;
    if (send === undefined) return;
    this.#sending = true;
    let delayMs = 0;
    try {
      if (this.#hasPendingPing) await this.#sendPing(send);
      const batch = [...this.#pending].slice(0, updatesPerCallMax);
      if (batch.length > 0)
        await send(batch.map(([taskId, { status }]) => this.#updateOf(taskId, status)));
      for (const [taskId, sent] of batch) {
        if (this.#pending.get(taskId) === sent) this.#pending.delete(taskId);
      }
      const isNothingUrgent =
        !this.#hasPendingPing && [...this.#pending.values()].every(({ mayWait }) => mayWait);
      if (isNothingUrgent) delayMs = transientDelayMs;
    } catch (error) {
      delayMs = retryDelayMs;
      this.#log.debug({ err: errorMessage(error) }, "could not report task states; will retry");
    } finally {
      this.#sending = false;
    }
    this.#schedule(delayMs);
  }
}

type DesiredTask = Pick<Task, "desiredState" | "jobIteration">;

/**
 * Whether the state is typically short-lived and nothing waits for it, so its report can be delayed. Each report costs
 * a Raft write, and reporting a job as RUNNING also makes every node rewrite its load balancers twice.
 */
export function isTransientState(state: TaskState, task: DesiredTask | undefined): boolean {
  if (state === "READY") return task !== undefined && task.desiredState !== "READY";
  if (state === "RUNNING") return Boolean(task?.jobIteration);
  return state === "ACCEPTED" || state === "PREPARING" || state === "STARTING";
}
