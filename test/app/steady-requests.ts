import { until } from "../support/until.ts";

/** So many good answers in succession show that the site is back. */
const steadyCount = 15;

interface Attempt {
  readonly sentMs: number;
  /** Undefined unless it has succeeded. */
  answeredMs?: number;
}

/** Sends numbered requests at a fixed rate, as customers do who do not wait for each other. */
export class SteadyRequests {
  readonly #attempts: Attempt[] = [];
  readonly #timer: NodeJS.Timeout;
  #lastError = "";

  constructor(everyMs: number, send: (number: number) => Promise<unknown>) {
    this.#timer = setInterval(() => {
      const attempt: Attempt = { sentMs: performance.now() };
      send(this.#attempts.push(attempt) - 1).then(
        () => {
          attempt.answeredMs = performance.now();
        },
        (error: Error) => {
          this.#lastError = error.message;
        },
      );
    }, everyMs);
  }

  /** The numbers of those that have succeeded. */
  get acknowledged(): number[] {
    return this.#attempts.flatMap(({ answeredMs }, number) => (answeredMs ? number : []));
  }

  /** For each request of this time span, how long its answer took. That is undefined if none has come. */
  durationsMs(sinceMs: number, lengthMs: number): (number | undefined)[] {
    return this.#attempts
      .filter(({ sentMs }) => sentMs >= sinceMs && sentMs < sinceMs + lengthMs)
      .map(({ sentMs, answeredMs }) => answeredMs && Math.round(answeredMs - sentMs));
  }

  /**
   * Waits until requests from `sinceMs` on succeed steadily, each within `slowMs`. Resolves with the time from then to
   * the first of these answers.
   */
  async pauseSince(sinceMs: number, slowMs = Number.MAX_VALUE): Promise<number> {
    const isGood = ({ sentMs, answeredMs = Number.POSITIVE_INFINITY }: Attempt) =>
      sentMs >= sinceMs && answeredMs - sentMs < slowMs;
    const find = () =>
      this.#attempts.find(
        (_, at, all) => all.slice(at, at + steadyCount).filter(isGood).length === steadyCount,
      )?.answeredMs;
    const answeredMs = await until("steady answers", 180_000, find, 250).catch((error: Error) => {
      throw new Error(`${error.message}; the last error was: ${this.#lastError}`);
    });
    return answeredMs - sinceMs;
  }

  stop(): void {
    clearInterval(this.#timer);
  }
}
