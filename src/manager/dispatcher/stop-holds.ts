import { setPatientTimer } from "../../base/async/patient-timer.ts";
import type { Clock, Timer } from "../../base/clock.ts";
import type { Logger } from "../../base/log.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { mayStillRun } from "../../model/may-still-run.ts";
import { isServing } from "../../model/networks/endpoint-assignments.ts";
import { atLeast } from "../../model/task-state.ts";
import { isUnreachable } from "../../model/unreachable.ts";
import type { StoreEvent } from "../../store/objects.ts";

/** Maximum time that a stop is held back. On an overloaded machine, a node needed 3.2 s to update its rules. */
const holdMaxMs = 10_000;
const holdSteps = 5;
/** After so many extensions a stop is late. */
const extensionsMax = 7;
const extensionMs = 5_000;

/** Tasks that went out of service at the same time. */
interface Hold {
  tasks: readonly Task[];
  /** By node: the number of the message that the node must have applied. */
  readonly waitingFor: Map<string, number>;
  timer: Timer;
}

/**
 * Returns the task if this change takes it out of service while it still runs, so that other nodes may still send it
 * requests.
 */
export function goesOutOfService(event: StoreEvent): Task | undefined {
  if (event.table !== "task" || event.kind !== "update" || event.previous === undefined)
    return undefined;
  const wasInUse = isServing(event.previous) || isUnreachable(event.previous);
  return wasInUse && isStopping(event.object) ? event.object : undefined;
}

/** Whether the task still runs but must stop, and load balancers may still know it. */
export function isStopping(task: Task): boolean {
  return (
    task.networks.length > 0 &&
    atLeast(task.status?.state ?? "NEW", "RUNNING") &&
    mayStillRun(task) &&
    !isServing(task) &&
    !isUnreachable(task)
  );
}

/**
 * Implements the stop order. A task that goes out of service is stopped only after every node that may send it requests
 * has removed it from its load balancers and DNS, or after 10 s. That includes nodes that cannot be reached, because
 * their rules work without the daemon. One that is expected back gets more time.
 */
export class StopHolds {
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #onRelease: (task: Task) => void;
  readonly #isAwaited: (nodeId: string, task: Task, isLate: boolean) => boolean;
  readonly #holds = new Set<Hold>();
  readonly #taskIds = new Set<string>();

  constructor(deps: {
    readonly clock: Clock;
    readonly log: Logger;
    readonly onRelease: (task: Task) => void;
    /** Whether the task's stop shall go on waiting for a node that is overdue. */
    readonly isAwaited: (nodeId: string, task: Task, isLate: boolean) => boolean;
  }) {
    this.#isAwaited = deps.isAwaited;
    this.#clock = deps.clock;
    this.#log = deps.log;
    this.#onRelease = deps.onRelease;
  }

  has(taskId: string): boolean {
    return this.#taskIds.has(taskId);
  }

  /** Whether a stop waits for an acknowledgement of this node. */
  waitsFor(nodeId: string): boolean {
    for (const { waitingFor } of this.#holds) if (waitingFor.has(nodeId)) return true;
    return false;
  }

  /** Holds back the stop of `tasks`. `waitingFor` contains the number of the next message for each node. */
  hold(tasks: readonly Task[], waitingFor: Map<string, number>): void {
    if (waitingFor.size === 0) return;
    const timer = setPatientTimer(this.#clock, holdMaxMs, holdSteps, () => this.#expire(hold, 0));
    const hold: Hold = { tasks, waitingFor, timer };
    this.#holds.add(hold);
    for (const { id } of tasks) this.#taskIds.add(id);
  }

  /** Must be called when a node gets all assignments again: its next message has number 1. */
  resubscribed(nodeId: string): void {
    for (const { waitingFor } of this.#holds) {
      if (waitingFor.has(nodeId)) waitingFor.set(nodeId, 1);
    }
  }

  /** Records that the node has applied all messages up to `sequence`. */
  acknowledged(nodeId: string, sequence: number): void {
    this.#stopWaiting(nodeId, (wanted) => wanted <= sequence);
  }

  /** Records that message `sequence` was not needed, because the node did not know the tasks. */
  hadNoChanges(nodeId: string, sequence: number): void {
    this.#stopWaiting(nodeId, (wanted) => wanted === sequence);
  }

  /** Must be called when the node's host is dead, or the node was removed. */
  nodeDown(nodeId: string): void {
    this.#stopWaiting(nodeId, () => true);
  }

  stop(): void {
    for (const { timer } of this.#holds) timer.cancel();
    this.#holds.clear();
    this.#taskIds.clear();
  }

  #stopWaiting(nodeId: string, isDone: (wanted: number) => boolean): void {
    for (const hold of this.#holds) {
      const wanted = hold.waitingFor.get(nodeId);
      if (wanted === undefined || !isDone(wanted)) continue;
      hold.waitingFor.delete(nodeId);
      if (hold.waitingFor.size === 0) this.#release(hold);
    }
  }

  #expire(hold: Hold, extensions: number): void {
    const nodeIds = [...hold.waitingFor.keys()];
    const isKept = (task: Task) =>
      nodeIds.some((nodeId) => this.#isAwaited(nodeId, task, extensions >= extensionsMax));
    const due = new Set(hold.tasks.filter((task) => !isKept(task)));
    hold.tasks = hold.tasks.filter((task) => !due.has(task));
    if (hold.tasks.length === 0) this.#holds.delete(hold);
    else hold.timer = this.#clock.setTimer(extensionMs, () => this.#expire(hold, extensions + 1));
    if (due.size === 0) return;
    this.#log.warn(
      { tasks: due.size, nodeIds },
      "stopping tasks that these nodes may still send requests to, because they did not update their rules in time",
    );
    this.#letStop([...due]);
  }

  #release(hold: Hold): void {
    hold.timer.cancel();
    this.#holds.delete(hold);
    this.#letStop(hold.tasks);
  }

  #letStop(tasks: readonly Task[]): void {
    for (const { id } of tasks) this.#taskIds.delete(id);
    for (const task of tasks) this.#onRelease(task);
  }
}
