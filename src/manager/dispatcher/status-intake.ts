import { isDeepStrictEqual } from "node:util";
import type { Clock, Timer } from "../../base/clock.ts";
import { defined } from "../../base/defined.ts";
import { ClusterError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import type { Task } from "../../gen/skep/Task.ts";
import type { TaskStatus } from "../../gen/skep/TaskStatus.ts";
import type { TaskStatusUpdate } from "../../gen/skep/TaskStatusUpdate.ts";
import { withLocalRestarts } from "../../model/local-restarts.ts";
import { mayStillRun } from "../../model/may-still-run.ts";
import { killsOf, withKills } from "../../model/memory-kills.ts";
import { reasonOf, withReason } from "../../model/reasons.ts";
import { originalTaskId } from "../../model/task-preflight.ts";
import { isTerminal, taskStateOrder } from "../../model/task-state.ts";
import { toTimestamp } from "../../model/time.ts";
import type { Store } from "../../store/store.ts";
import { noLongerLeader } from "../common/not-leader.ts";
import { boundedStatus } from "./check-description.ts";
import { applyPreflightStatus } from "./preflight-index.ts";
import type { SessionPart } from "./session-part.ts";

/** Minimum interval between writes. Statuses are batched in the meantime. */
const batchMs = 20;
const pendingMax = 50_000;

interface Pending {
  readonly nodeId: string;
  readonly status: TaskStatus;
  readonly isHealthy: boolean | undefined;
}

interface Waiter {
  resolve(): void;
  reject(error: unknown): void;
}

export interface StatusIntakeDeps {
  readonly store: Pick<Store, "batch">;
  /** The id of this manager, which is stored as `appliedBy`. */
  readonly nodeId: string;
  readonly parts?: () => readonly SessionPart[];
  readonly clock: Clock;
  readonly log: Logger;
}

/** Writes the task statuses that nodes report to the store, many at a time. */
export class StatusIntake {
  readonly #deps: StatusIntakeDeps;
  readonly #log: Logger;
  #pending = new Map<string, Pending>();
  #waiters: Waiter[] = [];
  #timer: Timer | undefined;
  #writing: Promise<void> | undefined;
  #writtenAtMs = -Infinity;
  #stopped = false;

  constructor(deps: StatusIntakeDeps) {
    this.#deps = deps;
    this.#log = deps.log.child({ module: "status-intake" });
  }

  /**
   * Resolves when the statuses are written or contain nothing new. Throws RESOURCE_EXHAUSTED when 50,000 are waiting.
   * They must then be sent again later.
   */
  submit(nodeId: string, updates: readonly TaskStatusUpdate[]): Promise<void> {
    if (this.#stopped) return Promise.reject(noLongerLeader());
    if (this.#pending.size + updates.length > pendingMax) {
      const text = `${pendingMax} task statuses wait to be written; send them again later`;
      return Promise.reject(new ClusterError("RESOURCE_EXHAUSTED", text));
    }
    for (const { taskId, status, isHealthy } of updates) {
      if (status === null) continue;
      // The key contains the node, so that a node cannot replace the reports of another. Reports about tasks of other
      // nodes are dropped later.
      this.#pending.set(`${nodeId}/${taskId}`, {
        nodeId,
        status: boundedStatus(status),
        isHealthy,
      });
    }
    return new Promise((resolve, reject) => {
      this.#waiters.push({ resolve, reject });
      this.#schedule();
    });
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    this.#timer?.cancel();
    for (const { reject } of this.#waiters.splice(0)) reject(noLongerLeader());
    await this.#writing;
  }

  #schedule(): void {
    if (this.#timer !== undefined || this.#writing !== undefined || this.#stopped) return;
    const { clock } = this.#deps;
    const delayMs = Math.max(0, this.#writtenAtMs + batchMs - clock.monotonic());
    this.#timer = clock.setTimer(delayMs, () => {
      this.#timer = undefined;
      this.#writing = this.#flush().finally(() => {
        this.#writing = undefined;
        this.#writtenAtMs = clock.monotonic();
        if (this.#waiters.length > 0) this.#schedule();
      });
    });
  }

  async #flush(): Promise<void> {
    const pending = this.#pending;
    const waiters = this.#waiters;
    this.#pending = new Map();
    this.#waiters = [];
    const { store, clock, nodeId: managerId } = this.#deps;
    const parts = this.#deps.parts?.() ?? [];
    try {
      await store.batch(
        [...pending].map(([key, { nodeId, status: reported, isHealthy }]) => (tx) => {
          const id = key.slice(key.indexOf("/") + 1);
          // `id` is either a task's own id or the id of its preflight copy.
          const task = tx.get("task", originalTaskId(id));
          if (task === undefined) return;
          let status = reported;
          for (const part of parts) status = part.amendStatus?.(tx, task, status) ?? status;
          const writer = { managerId, nowMs: clock.now() };
          if (task.id === id) {
            const after = nextStatus(task, nodeId, status, writer);
            const updated = after ? { ...task, status: after } : task;
            const next = recordUnreachableReport(updated, { nodeId, status, isHealthy });
            if (next !== task) tx.update("task", next);
            return;
          }
          const preflighted = applyPreflightStatus(task, { trialId: id, nodeId, status }, writer);
          if (preflighted !== undefined) tx.update("task", preflighted);
        }),
      );
      for (const { resolve } of waiters) resolve();
    } catch (error) {
      this.#log.debug({ err: error, count: pending.size }, "task statuses not written");
      for (const { reject } of waiters) reject(error);
    }
  }
}

/**
 * The status to write after a node's report. Returns undefined when the task belongs to another node, has already
 * ended, would go back to an earlier state, or has not changed. It keeps the time when the task first ran. A task that
 * the manager rejected stays rejected, but gets the node's message about its end.
 */
export function nextStatus(
  task: Task,
  nodeId: string,
  reported: TaskStatus,
  { managerId, nowMs }: { readonly managerId: string; readonly nowMs: number },
): TaskStatus | undefined {
  const before = task.status;
  const stateBefore = before?.state ?? "NEW";
  if (task.nodeId !== nodeId || reported.state === "REMOVE") return undefined;
  if (before !== null && isTerminal(stateBefore)) {
    const ended = {
      ...withReason(before, undefined),
      message: reported.message,
      container: reported.container,
    };
    // A task that the manager rejected may still run until its node confirms the exit.
    const confirmsExit =
      isTerminal(reported.state) && mayStillRun(task) && !mayStillRun({ status: ended });
    return confirmsExit ? withKills(ended, killsOf({ status: reported })) : undefined;
  }
  if (taskStateOrder(reported.state) < taskStateOrder(stateBefore)) return undefined;
  const now = toTimestamp(nowMs);
  // A short-lived task may exit before RUNNING is reported. Use this manager's clock even then, because the timestamp
  // is compared with others from the same clock.
  const firstRunning = reported.state === "RUNNING" || reported.runningAt ? now : null;
  const plain: TaskStatus = {
    timestamp: reported.timestamp,
    state: reported.state,
    message: reported.message,
    err: reported.err,
    container: reported.container,
    portStatus: reported.portStatus,
    appliedBy: managerId,
    appliedAt: now,
    runningAt: before?.runningAt ?? firstRunning,
  };
  const withRestartCount = withLocalRestarts(
    plain,
    reported.localRestarts ?? before?.localRestarts,
  );
  // "Kills" are OOM kills. Use the stored count for now, so that the comparison below ignores it.
  const after = withKills(
    withReason(withRestartCount, reasonOf({ status: reported })),
    killsOf(task),
  );
  // If only the kill count changed (the task survived), keep the existing timestamps.
  const base = before !== null && isSameReport(before, after) ? before : after;
  const next = withKills(base, killsOf({ status: reported }));
  return next === before ? undefined : next;
}

/** For a task marked unreachable, records that its node has confirmed the stored state, and the task's health. */
function recordUnreachableReport(task: Task, { nodeId, status, isHealthy }: Pending): Task {
  const { unreachable } = task;
  if (!unreachable || (unreachable.isReported && unreachable.isHealthy === isHealthy)) return task;
  if (task.nodeId !== nodeId || task.status?.state !== status.state) return task;
  const { isReplaced } = unreachable;
  return { ...task, unreachable: { isReplaced, isReported: true, ...defined({ isHealthy }) } };
}

function isSameReport(a: TaskStatus, b: TaskStatus): boolean {
  const relevant = (status: TaskStatus): TaskStatus => ({
    ...status,
    timestamp: null,
    appliedBy: "",
    appliedAt: null,
  });
  return a.state === b.state && isDeepStrictEqual(relevant(a), relevant(b));
}
