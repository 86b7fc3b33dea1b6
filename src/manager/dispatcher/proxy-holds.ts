import type { Clock, Timer } from "../../base/clock.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { stopDelayOf } from "../../model/networks/balancer-labels.ts";
import type { StoreView } from "../../store/store-view.ts";

/**
 * Traefik repeats a failed poll after growing pauses, which reach 29 s. This is what the stop delay lacks to outlast
 * such a pause and the poll after it.
 */
const holdMs = 10_000;

/** Holds back the stops of Traefik's tasks shortly after a manager was away, whose API Traefik may have missed. */
export class ProxyHolds {
  readonly #clock: Clock;
  readonly #onRelease: (task: Task) => void;
  readonly #tasks = new Map<string, Task>();
  #timer: Timer | undefined;

  constructor(clock: Clock, onRelease: (task: Task) => void) {
    this.#clock = clock;
    this.#onRelease = onRelease;
  }

  has(taskId: string): boolean {
    return this.#tasks.has(taskId);
  }

  /** Must be called when a manager may have begun to serve the API again. */
  managerReturned(): void {
    // Tasks that are held already keep their time, so that a manager which returns again and again stops no update.
    if (this.#tasks.size > 0) return;
    this.#timer?.cancel();
    this.#timer = this.#clock.setTimer(holdMs, () => {
      const tasks = [...this.#tasks.values()];
      this.stop();
      for (const task of tasks) this.#onRelease(task);
    });
  }

  /** Must be called with the tasks that go out of service. */
  hold(tasks: readonly Task[], view: StoreView): void {
    if (this.#timer === undefined) return;
    for (const task of tasks) {
      const labels = view.get("service", task.serviceId)?.spec?.annotations?.labels;
      const { ms, isAutomatic } = stopDelayOf(labels);
      if (isAutomatic && ms > 0) this.#tasks.set(task.id, task);
    }
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#tasks.clear();
  }
}
