/** A simulated process. It can be paused, and it can end, which cancels all events that were scheduled for it. */
export interface SimProcess {
  readonly name: string;
  isAlive: boolean;
  /** The process is paused until this time, as by SIGSTOP. */
  pausedUntilMs: number;
}

interface PlannedEvent {
  atMs: number;
  sequence: number;
  readonly process: SimProcess | undefined;
  readonly label: string;
  readonly run: () => void;
  isCancelled: boolean;
}

/** More events than this without any time between them are an endless loop. */
const eventsAtOnceMax = 50_000;

/**
 * All future events, ordered by time and then by when they were scheduled. The hash of past events is the same for the
 * same seed.
 */
export class Timeline {
  nowMs = 0;
  steps = 0;
  traceHash = 0x811c9dc5;
  /** Is called for every event that runs. */
  onEvent: ((atMs: number, name: string, label: string) => void) | undefined;
  readonly #heap: PlannedEvent[] = [];
  #sequence = 0;
  #eventsAtOnce = 0;

  /** Schedules `run` in the process or, without one, in the simulation itself. Returns a function that cancels it. */
  plan(
    delayMs: number,
    process: SimProcess | undefined,
    label: string,
    run: () => void,
  ): () => void {
    this.#sequence += 1;
    const atMs = this.nowMs + Math.max(0, delayMs);
    const event = { atMs, sequence: this.#sequence, process, label, run, isCancelled: false };
    this.#push(event);
    return () => {
      event.isCancelled = true;
    };
  }

  /** Runs the next event, and returns false if there is none. */
  step(): boolean {
    for (;;) {
      const event = this.#pop();
      if (event === undefined) return false;
      const { process } = event;
      if (event.isCancelled || process?.isAlive === false) continue;
      if (process !== undefined && process.pausedUntilMs > event.atMs) {
        event.atMs = process.pausedUntilMs;
        this.#push(event); // keeps its sequence, and so its place among the others
        continue;
      }
      this.#eventsAtOnce = event.atMs > this.nowMs ? 0 : this.#eventsAtOnce + 1;
      if (this.#eventsAtOnce > eventsAtOnceMax)
        throw new Error(`time stands still: ${process?.name} repeats "${event.label}"`);
      this.nowMs = Math.max(this.nowMs, event.atMs);
      this.steps += 1;
      this.note(event.label);
      this.#mix(Math.round(event.atMs * 1000) | 0);
      this.onEvent?.(this.nowMs, process?.name ?? "world", event.label);
      event.run();
      return true;
    }
  }

  /** Removes cancelled events to free their memory. This does not affect any others. */
  sweep(): void {
    const kept = this.#heap.filter(
      ({ isCancelled, process }) => !isCancelled && process?.isAlive !== false,
    );
    this.#heap.length = 0;
    for (const event of kept) this.#push(event);
  }

  /** Adds a fact of this run to the hash. */
  note(text: string): void {
    for (let at = 0; at < text.length; at += 1) this.#mix(text.charCodeAt(at));
  }

  #mix(value: number): void {
    this.traceHash = Math.imul(this.traceHash ^ value, 0x01000193) >>> 0;
  }

  #push(event: PlannedEvent): void {
    const heap = this.#heap;
    let at = heap.length;
    heap.push(event);
    while (at > 0) {
      const up = (at - 1) >> 1;
      const parent = heap[up];
      if (parent === undefined || !isBefore(event, parent)) break;
      heap[at] = parent;
      at = up;
    }
    heap[at] = event;
  }

  #pop(): PlannedEvent | undefined {
    const heap = this.#heap;
    const top = heap[0];
    const last = heap.pop();
    if (top === undefined || last === undefined || heap.length === 0) return top;
    let at = 0;
    for (;;) {
      let down = 2 * at + 1;
      const left = heap[down];
      const right = heap[down + 1];
      if (left === undefined) break;
      if (right !== undefined && isBefore(right, left)) down += 1;
      const child = heap[down];
      if (child === undefined || !isBefore(child, last)) break;
      heap[at] = child;
      at = down;
    }
    heap[at] = last;
    return top;
  }
}

function isBefore(a: PlannedEvent, b: PlannedEvent): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.sequence < b.sequence);
}
