import type { Task } from "../../../../gen/skep/Task.ts";
import { mayRestart } from "../../../../manager/orchestrator/restart-policy.ts";
import { createdAtMs, endedByItself } from "../../../../manager/orchestrator/task-queries.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { historyMs } from "./history.ts";

const minuteMs = 60_000;
/** Above this many restarts per hour, the oldest minute is dropped early. */
const restartsMax = 100_000;

type TaskSlot = Pick<Task, "serviceId" | "nodeId" | "slot">;

/** Whether the task has ended by itself, and its restart policy replaces it. */
export function causesRestart(task: Task, view: StoreView): boolean {
  const { serviceId, nodeId, slot } = task;
  if (serviceId === "" || !endedByItself(task)) return false;
  // Global tasks have slot 0. Their predecessors are the service's tasks on the same node.
  const tasks = slot > 0 ? view.tasksOfSlot(serviceId, slot) : view.tasksOfNode(nodeId);
  const earlier = tasks
    .filter((other) => other.serviceId === serviceId && createdAtMs(other) <= createdAtMs(task))
    .sort((a, b) => createdAtMs(a) - createdAtMs(b));
  return mayRestart(task, earlier);
}

/** Counts the restarts of the last hour, to the minute. */
export class Restarts {
  readonly #byMinute = new Map<number, TaskSlot[]>();
  readonly #counts = new Map<string, number>();
  #total = 0;

  add({ serviceId, nodeId, slot }: TaskSlot, atMs: number): void {
    if (this.#total >= restartsMax) this.#forget(Math.min(...this.#byMinute.keys()));
    const minute = Math.floor(atMs / minuteMs);
    const taskSlots = this.#byMinute.get(minute) ?? [];
    const taskSlot = { serviceId, nodeId, slot };
    taskSlots.push(taskSlot);
    this.#byMinute.set(minute, taskSlots);
    this.#count(taskSlot, 1);
  }

  expire(nowMs: number): void {
    for (const minute of this.#byMinute.keys()) {
      if ((minute + 1) * minuteMs <= nowMs - historyMs) this.#forget(minute);
    }
  }

  /** The restarts of a service on a node. One of the ids may be "", which means all. */
  of(serviceId: string, nodeId: string): number {
    return this.#counts.get(serviceId + nodeId) ?? 0;
  }

  ofSlot(taskSlot: TaskSlot): number {
    // Checking the service first avoids building a key for the many tasks without restarts.
    return this.#counts.has(taskSlot.serviceId) ? (this.#counts.get(slotKey(taskSlot)) ?? 0) : 0;
  }

  #forget(minute: number): void {
    for (const taskSlot of this.#byMinute.get(minute) ?? []) this.#count(taskSlot, -1);
    this.#byMinute.delete(minute);
  }

  #count(taskSlot: TaskSlot, change: number): void {
    const { serviceId, nodeId } = taskSlot;
    this.#total += change;
    for (const key of new Set([serviceId, nodeId, serviceId + nodeId, slotKey(taskSlot)])) {
      const count = (this.#counts.get(key) ?? 0) + change;
      if (count === 0) this.#counts.delete(key);
      else this.#counts.set(key, count);
    }
  }
}

function slotKey({ serviceId, nodeId, slot }: TaskSlot): string {
  return `${serviceId}.${slot || nodeId}`;
}
