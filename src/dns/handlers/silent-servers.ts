import { type Clock, sleep } from "../../base/clock.ts";

/** A server may have lost only one query, and know names that the next one does not. So it keeps its place. */
const headStartMs = 100;

/** Remembers which name servers did not answer their last query, so that further names do not wait for them. */
export class SilentServers {
  readonly #clock: Clock;
  readonly #silent = new Set<string>();
  /** A silent server gets one query at a time. */
  readonly #retried = new Set<string>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The answer to `query`, which asks `server`; undefined if the next of `all` should be asked instead. */
  async ask<T>(
    server: string,
    all: readonly string[],
    query: () => Promise<T>,
  ): Promise<T | undefined> {
    for (const one of this.#silent) if (!all.includes(one)) this.#silent.delete(one);
    const hasBetter = all.slice(all.indexOf(server) + 1).some((one) => !this.#silent.has(one));
    if (!this.#silent.has(server) || !hasBetter) return await this.#note(server, query);
    if (this.#retried.has(server)) return undefined;
    this.#retried.add(server);
    const answer = this.#note(server, query).finally(() => this.#retried.delete(server));
    return await Promise.race([answer, sleep(this.#clock, headStartMs).then(() => undefined)]);
  }

  async #note<T>(server: string, query: () => Promise<T>): Promise<T | undefined> {
    const answer = await query().catch(() => undefined);
    if (answer === undefined) this.#silent.add(server);
    else this.#silent.delete(server);
    return answer;
  }
}
