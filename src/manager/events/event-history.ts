import type { Clock } from "../../base/clock.ts";
import type { WatchMessage } from "../../gen/skep/WatchMessage.ts";
import { timestampMs } from "../../model/time.ts";
import { failureEvents } from "./failure-events.ts";
import { subscribeEvents, type WatchedStore } from "./watch.ts";

/** Maximum number of events that a manager keeps. Docker keeps 256. */
export const keptEventsMax = 1_000;

/** The latest events since this manager started, and the stored failures of services, for `docker events --since`. */
export class EventHistory {
  readonly #clock: Pick<Clock, "now">;
  readonly #events: WatchMessage[] = [];
  #store: WatchedStore | undefined;
  #unsubscribe: () => void = () => {};

  constructor(deps: { readonly clock: Pick<Clock, "now"> }) {
    this.#clock = deps.clock;
  }

  /** Starts to record events. The store must have restored its state before, because that causes no events. */
  start(store: WatchedStore): void {
    this.stop();
    this.#store = store;
    this.#unsubscribe = subscribeEvents(store, this.#clock, (message) => {
      this.#events.push(message);
      if (this.#events.length > keptEventsMax) this.#events.shift();
    });
  }

  /** Stops to record, but keeps the recorded events. */
  stop(): void {
    this.#unsubscribe();
    this.#unsubscribe = () => {};
  }

  /** Returns the recorded events from `sinceMs` on, oldest first. */
  since(sinceMs: number): WatchMessage[] {
    const known = new Set(this.#events.map(({ attributes }) => attributes["task.id"]));
    const stored = [...(this.#store?.view().all("service") ?? [])]
      .flatMap((service) => failureEvents(service))
      .filter(({ attributes }) => !known.has(attributes["task.id"]))
      .sort((a, b) => timestampMs(a.time) - timestampMs(b.time));
    return [...stored, ...this.#events].filter(({ time }) => timestampMs(time) >= sinceMs);
  }
}
