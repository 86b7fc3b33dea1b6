import type { Clock } from "../../base/clock.ts";

const windowMs = 1_000;
const batchMs = { min: 10, perNode: 0.5, max: 1_000 };
/** Changes are collected until the store has written nothing for `quiet`, but for no longer than `max`. */
const settleMs = { quiet: 15, max: 120 };

/**
 * Decides how long a node's changes are collected for one message. While very many nodes have changes, they would wait
 * for the leader anyway, and fewer messages save it more time than the wait takes.
 */
export class FeedPace {
  readonly #clock: Pick<Clock, "monotonic">;
  /** The nodes that had changes in the current second, and how many had in the one before. */
  readonly #nodes = new Set<string>();
  #nodesBefore = 0;
  #window = 0;
  #entryAtMs = -Infinity;

  constructor(clock: Pick<Clock, "monotonic">) {
    this.#clock = clock;
  }

  /** Records that the node has changes, and returns how long to collect more. */
  batchMsFor(nodeId: string): number {
    const window = Math.floor(this.#clock.monotonic() / windowMs);
    if (window !== this.#window) {
      this.#nodesBefore = window === this.#window + 1 ? this.#nodes.size : 0;
      this.#nodes.clear();
      this.#window = window;
    }
    const nodes = Math.max(this.#nodes.add(nodeId).size, this.#nodesBefore);
    return Math.min(Math.max(batchMs.min, nodes * batchMs.perNode), batchMs.max);
  }

  /** Records that the store has applied an entry. */
  noteEntry(): void {
    this.#entryAtMs = this.#clock.monotonic();
  }

  /**
   * How much longer to collect changes after `waitedMs`. A step of an update is several entries in quick succession, and
   * each message about them would make every node rewrite its load balancers.
   */
  moreMsAfter(waitedMs: number, isWriting: boolean): number {
    const quietMs = isWriting ? 0 : this.#clock.monotonic() - this.#entryAtMs;
    const untilQuietMs = settleMs.quiet - quietMs;
    return Math.max(0, Math.min(untilQuietMs, settleMs.max - waitedMs));
  }
}
