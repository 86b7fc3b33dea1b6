import type { EventEmitter } from "node:events";
import type { IncomingMessage } from "node:http";
import { type Clock, sleep } from "../base/clock.ts";

/** A poll has ended when its next request has not come for this long. A busy proxy can pause for a second. */
const quietMs = 2_000;
/** After this time the daemon stops although a poll is under way. */
const waitMaxMs = 10_000;
const checkMs = 50;
const partOfPoll = /^(\/v[\d.]+)?\/(services|version|networks|tasks|nodes)\b/;

/**
 * Knows whether Traefik is in the middle of a poll, which is a series of requests. If one of the first fails, Traefik
 * keeps its routes. If a later one does, it drops those of all remaining services until its next poll (decision 0056).
 */
export class ProxyPolls {
  readonly #clock: Clock;
  #unanswered = 0;
  #lastAnswerMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Must be called for each request. */
  note(request: Pick<IncomingMessage, "headers" | "url">, response: EventEmitter): void {
    const isTraefik = request.headers["user-agent"]?.startsWith("Traefik") === true;
    if (!isTraefik || !partOfPoll.test(request.url ?? "")) return;
    this.#unanswered += 1;
    response.once("close", () => {
      this.#unanswered -= 1;
      this.#lastAnswerMs = this.#clock.monotonic();
    });
  }

  /** Resolves at a moment when no poll is under way. */
  async betweenPolls(): Promise<void> {
    const clock = this.#clock;
    const deadline = clock.monotonic() + waitMaxMs;
    const isUnderWay = () =>
      this.#unanswered > 0 || clock.monotonic() < this.#lastAnswerMs + quietMs;
    while (isUnderWay() && clock.monotonic() < deadline) await sleep(clock, checkMs);
  }
}
