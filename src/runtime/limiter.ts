import { systemClock } from "../base/clock.ts";

/** An operation that takes longer is waiting for something, such as a file server, and no longer holds up others. */
const turnMaxMs = 5_000;

/** Runs at most `max` operations at the same time. Others wait in the order of their calls. */
export class Limiter {
  readonly #max: number;
  readonly #waiting: (() => void)[] = [];
  #running = 0;

  constructor(max: number) {
    this.#max = max;
  }

  /** Only an operation that `mayBlock` loses its turn when it takes long. */
  async run<T>(work: () => Promise<T>, { mayBlock } = { mayBlock: false }): Promise<T> {
    if (this.#running >= this.#max) {
      await new Promise<void>((resolve) => this.#waiting.push(resolve));
    } else {
      this.#running += 1;
    }
    let hasTurn = true;
    const endTurn = (): void => {
      if (!hasTurn) return;
      hasTurn = false;
      const next = this.#waiting.shift();
      if (next === undefined) this.#running -= 1;
      else next();
    };
    const timer = mayBlock ? systemClock.setTimer(turnMaxMs, endTurn) : undefined;
    try {
      return await work();
    } finally {
      timer?.cancel();
      endTurn();
    }
  }
}
