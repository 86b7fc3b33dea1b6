import { type Clock, sleep } from "../../base/clock.ts";

const leastMs = { min: 10, perNode: 0.5, max: 1_000 };
const mostMs = { min: 120, perNode: 2, max: 4_000 };
/** The store has settled when it has written nothing for so long. A large decision alone takes 100 ms. */
const settledMs = { min: 15, perNode: 0.15, max: 300 };
/** So many nodes get their messages before other work of the event loop runs. */
const nodesPerSlice = 50;

export interface Round {
  /** The number of nodes that have changes. */
  readonly nodes: number;
  readonly waitedMs: number;
  /** For how long the store has written nothing. */
  readonly quietMs: number;
}

/**
 * Pure: how much longer a round collects changes; 0 if it is over. A step of an update is several entries in quick
 * succession, and each message about them would make every node rewrite its load balancers. While very many nodes have
 * changes, they would wait for the leader anyway, and fewer messages save it more time than the wait takes.
 */
export function moreMsFor({ nodes, waitedMs, quietMs }: Round): number {
  const forNodes = ({ min, perNode, max }: typeof leastMs): number =>
    Math.min(Math.max(min, nodes * perNode), max);
  const untilSettledMs = Math.min(forNodes(settledMs) - quietMs, forNodes(mostMs) - waitedMs);
  return Math.max(0, forNodes(leastMs) - waitedMs, untilSettledMs);
}

/** Lets the nodes that have changes wait together, in rounds, so that each gets its changes in few messages. */
export class FeedPace {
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

  /** Resolves when a node that has changes now may get its message. */
  turn(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#waiting.push(resolve) === 1) void this.#runRound();
    });
  }

  async #runRound(): Promise<void> {
    const clock = this.#clock;
    const waiting = this.#waiting;
    const startMs = clock.monotonic();
    for (let ms = leastMs.min; ms >= 1; ) {
      await sleep(clock, ms);
      const nowMs = clock.monotonic();
      const quietMs = this.#store.isWriting ? 0 : nowMs - this.#entryAtMs;
      ms = moreMsFor({ nodes: waiting.length, waitedMs: nowMs - startMs, quietMs });
    }
    this.#waiting = [];
    for (let at = 0; at < waiting.length; at += nodesPerSlice) {
      if (at > 0) await sleep(clock, 0);
      for (const resolve of waiting.slice(at, at + nodesPerSlice)) resolve();
    }
  }
}
