import type { Clock } from "../../base/clock.ts";

/** An older answer is asked for again. */
const ageMsMax = 10_000;

/** Lets the steps of one command share the answers to their reads. A failure is not kept. */
export class RecentAnswers {
  readonly #answers = new Map<string, { atMs: number; value: Promise<unknown> }>();
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Each caller gets a copy of its own. */
  async get(url: string, ask: () => Promise<unknown>): Promise<unknown> {
    const atMs = this.#clock.monotonic();
    let answer = this.#answers.get(url);
    if (answer === undefined || atMs - answer.atMs > ageMsMax) {
      answer = { atMs, value: ask() };
      answer.value.catch(() => this.#answers.delete(url));
      this.#answers.set(url, answer);
    }
    return structuredClone(await answer.value);
  }
}
