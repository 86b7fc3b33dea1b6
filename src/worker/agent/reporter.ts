import { type Clock, sleep, type Timer } from "../../base/clock.ts";
import { errorMessage } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import type { Task } from "../../gen/skep/Task.ts";
import type { TaskState } from "../../gen/skep/TaskState.ts";
import type { TaskStatus } from "../../gen/skep/TaskStatus.ts";
import type { TaskStatusUpdateInput } from "../../gen/skep/TaskStatusUpdate.ts";

const batchDelayMs = 5;
const passingDelayMs = 500;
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
  readonly #pending = new Map<string, { readonly status: TaskStatus; readonly mayWait: boolean }>();
  #send: SendStatuses | undefined;
  #timer: Timer | undefined;
  #dueMs = 0;
  #sending = false;

  constructor(deps: { clock: Clock; log: Logger }) {
    this.#clock = deps.clock;
    this.#log = deps.log;
  }

  report(taskId: string, status: TaskStatus, task?: DesiredTask): void {
    const mayWait = isPassing(status.state, task);
    this.#pending.set(taskId, { status, mayWait });
    this.#schedule(mayWait ? passingDelayMs : batchDelayMs);
  }

  /** Starts to send to a new leader, beginning with the latest status of every task (`statuses`). */
  connected(send: SendStatuses, statuses: Iterable<readonly [string, TaskStatus]>): void {
    for (const [taskId, status] of statuses) {
      if (!this.#pending.has(taskId)) this.#pending.set(taskId, { status, mayWait: false });
    }
    this.#send = send;
    this.#schedule(0);
  }

  disconnected(): void {
    this.#send = undefined;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** Resolves when the leader has received all states, when there is no connection, or after `maxMs`. */
  async flushed(maxMs: number): Promise<void> {
    const untilMs = this.#clock.monotonic() + maxMs;
    while (this.#pending.size > 0 && this.#send !== undefined) {
      if (this.#clock.monotonic() >= untilMs) return;
      await sleep(this.#clock, batchDelayMs);
    }
  }

  #schedule(delayMs: number): void {
    if (this.#send === undefined || this.#sending || this.#pending.size === 0) return;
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
    const batch = [...this.#pending].slice(0, updatesPerCallMax);
    this.#sending = true;
    let delayMs = 0;
    try {
      await send(batch.map(([taskId, { status }]) => ({ taskId, status })));
      for (const [taskId, sent] of batch) {
        if (this.#pending.get(taskId) === sent) this.#pending.delete(taskId);
      }
      if ([...this.#pending.values()].every(({ mayWait }) => mayWait)) delayMs = passingDelayMs;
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
 * Pure: whether nothing waits for this state, which often lasts only a moment. Each report costs the managers a write,
 * and reporting a job as RUNNING also makes every node rewrite its load balancers twice.
 */
export function isPassing(state: TaskState, task: DesiredTask | undefined): boolean {
  if (state === "READY") return task !== undefined && task.desiredState !== "READY";
  if (state === "RUNNING") return Boolean(task?.jobIteration);
  return state === "ACCEPTED" || state === "PREPARING" || state === "STARTING";
}
