import type { Clock } from "../../../../base/clock.ts";
import { errorMessage } from "../../../../base/errors.ts";
import type { QueryResult } from "./demand.ts";
import { queryPrometheus } from "./prometheus-query.ts";

/** The error for a policy with a query when no Prometheus server is configured. */
export const noPrometheus =
  "the swarm has no Prometheus server; set one with skep swarm update --autoscale-prometheus URL";

const queryEveryMs = 6_000;
const timeoutMs = 5_000;

/** Repeats one service's query in the background, one request at a time, so that a slow server delays no decision. */
export class QueryPoller {
  readonly #expression: string;
  readonly #clock: Clock;
  #result: QueryResult | undefined;
  #request: AbortController | undefined;

  constructor(expression: string, clock: Clock) {
    this.#expression = expression;
    this.#clock = clock;
  }

  /** Returns the latest result, and requests the next one if that is due. */
  poll(url: string | undefined): QueryResult | undefined {
    const atMs = this.#clock.monotonic();
    if (url === undefined) return { atMs, error: noPrometheus };
    const isDue = this.#result === undefined || atMs - this.#result.atMs >= queryEveryMs;
    if (isDue && this.#request === undefined) void this.#query(url, atMs);
    return this.#result;
  }

  /** Cancels the current request. */
  stop(): void {
    this.#request?.abort();
    this.#request = undefined;
  }

  async #query(url: string, atMs: number): Promise<void> {
    this.#request = new AbortController();
    try {
      const call = { clock: this.#clock, timeoutMs, signal: this.#request.signal };
      this.#result = { atMs, value: await queryPrometheus(url, this.#expression, call) };
    } catch (error) {
      this.#result = { atMs, error: errorMessage(error) };
    } finally {
      this.stop();
    }
  }
}
