import { type Clock, sleep } from "../../base/clock.ts";

// Each duration grows by `perNode` for every waiting node, and is clamped to [min, max].
const minWaitMs = { min: 10, perNode: 0.5, max: 1_000 };
const maxWaitMs = { min: 120, perNode: 2, max: 4_000 };
/** The store counts as settled after this long without a write. Computing one large change alone can take 100 ms. */
const settledMs = { min: 15, perNode: 0.15, max: 300 };
/** Number of nodes to wake before yielding to the event loop. */
const nodesPerSlice = 50;

export interface BatchRound {
  /** The number of nodes that have changes. */
  readonly nodes: number;
  readonly waitedMs: number;
  /** Time since the store's last write. */
  readonly quietMs: number;
}

/**
 * Returns how much longer a round should collect changes; 0 if it is over. One step of a rolling update is a burst of
 * Raft entries, and a message per entry would make every node rewrite its load balancers each time. The wait grows with
 * the number of nodes: the leader is then the bottleneck, and batching saves more time than it costs.
 */
export function remainingBatchWaitMs({ nodes, waitedMs, quietMs }: BatchRound): number {
  const scaleByNodes = ({ min, perNode, max }: typeof minWaitMs): number =>
    Math.min(Math.max(min, nodes * perNode), max);
  const untilSettledMs = Math.min(
    scaleByNodes(settledMs) - quietMs,
    scaleByNodes(maxWaitMs) - waitedMs,
  );
  return Math.max(0, scaleByNodes(minWaitMs) - waitedMs, untilSettledMs);
}

/** Debounces assignment messages: nodes with pending changes wait in shared rounds, so each gets fewer messages. */
export class FeedBatcher {
  readonly #clock: Clock;
  readonly #store: { readonly isWriting: boolean };
  #waiting: (() => void)[] = [];
  #entryAtMs = -Infinity;

  constructor(clock: Clock, store: { readonly isWriting: boolean }) {
    this.#clock = clock;
    this.#store = store;
  }

  /** Records that the store has applied an entry. */
  noteEntry(): void {
    this.#entryAtMs = this.#clock.monotonic();
  }

  /** Resolves at the end of the current round, when the caller may send its node's message. */
  waitForBatch(): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      const isFirstOfRound = this.#waiting.length === 1;
      if (isFirstOfRound) void this.#runRound();
    });
  }

  async #runRound(): Promise<void> {
    const clock = this.#clock;
    const waiting = this.#waiting;
    const startMs = clock.monotonic();
    for (let remainingMs = minWaitMs.min; remainingMs >= 1;) {
      await sleep(clock, remainingMs);
      const nowMs = clock.monotonic();
      const quietMs = this.#store.isWriting ? 0 : nowMs - this.#entryAtMs;
      remainingMs = remainingBatchWaitMs({
        nodes: waiting.length,
        waitedMs: nowMs - startMs,
        quietMs,
      });
    }
    this.#waiting = [];
    for (let at = 0; at < waiting.length; at += nodesPerSlice) {
      if (at > 0) await sleep(clock, 0);
      for (const resolve of waiting.slice(at, at + nodesPerSlice)) resolve();
    }
  }
}
