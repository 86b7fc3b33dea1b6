import { BoundedQueue } from "../../base/async/bounded-queue.ts";
import type { Clock } from "../../base/clock.ts";
import type { LocalEvent } from "../../rest/backend.ts";
import { localEventKey } from "../../rest/translate/node/event.ts";
import type { BadEnds } from "./bad-ends.ts";

const keptMax = 1_000;
const listenerQueueMax = 10_000;

/** The events of this node. Clients that ask for past ones get the last 1,000, and the stored ones before them. */
export class LocalEvents {
  readonly #clock: Clock;
  readonly #badEnds: BadEnds;
  readonly #kept: LocalEvent[] = [];
  readonly #listeners = new Set<BoundedQueue<LocalEvent>>();

  #count = 0;

  constructor(clock: Clock, badEnds: BadEnds) {
    this.#badEnds = badEnds;
    this.#clock = clock;
  }

  /** How many events there were since the daemon started. */
  get count(): number {
    return this.#count;
  }

  emit(
    type: string,
    action: string,
    id: string,
    attributes: Readonly<Record<string, string>> = {},
  ): void {
    const event = { type, action, id, attributes, atMs: this.#clock.now() };
    this.#count += 1;
    void this.#badEnds.add(event);
    this.#kept.push(event);
    if (this.#kept.length > keptMax) this.#kept.shift();
    for (const listener of this.#listeners) listener.push(event);
  }

  /**
   * Yields kept events since `sinceMs` (none when undefined), then new ones until aborted. A slow reader
   * loses the oldest.
   */
  async *follow(
    sinceMs: number | undefined,
    signal: AbortSignal,
  ): AsyncGenerator<LocalEvent, void, void> {
    const queue = new BoundedQueue<LocalEvent>({
      itemsMax: listenerQueueMax,
      onFull: "drop-oldest",
    });
    const earlier = sinceMs === undefined ? [] : this.#kept.filter(({ atMs }) => atMs >= sinceMs);
    this.#listeners.add(queue);
    const close = (): void => queue.close();
    signal.addEventListener("abort", close, { once: true });
    if (signal.aborted) close();
    try {
      if (sinceMs !== undefined) yield* await this.#storedBefore(earlier, sinceMs);
      yield* earlier;
      yield* queue;
    } finally {
      signal.removeEventListener("abort", close);
      this.#listeners.delete(queue);
    }
  }

  async #storedBefore(earlier: readonly LocalEvent[], sinceMs: number): Promise<LocalEvent[]> {
    const stored = await this.#badEnds.read();
    const known = new Set([...earlier, ...this.#kept].map(localEventKey));
    return stored.filter((event) => event.atMs >= sinceMs && !known.has(localEventKey(event)));
  }
}
