import type { SampledRequest } from "./read-requests.ts";

/** An id is remembered for this many polls, which is longer than it stays in the proxy's stick table. */
const pollsRetained = 6;

/**
 * Detects requests whose task closed the connection without responding. HAProxy often mistakes that for a keep-alive
 * timeout (2.6 always does for an HTTP/2 GET). It then resets the client's stream without logging, so the request only
 * appears in its stick table of open requests.
 */
export class DroppedRequests {
  /** The ids of failed requests that were already counted, per poll, newest first. Bounded by the logging quota. */
  #counted = [new Set<string>()];
  #suspects: readonly SampledRequest[] = [];

  noteLogged({ id, outcome }: SampledRequest): void {
    if (outcome !== "served") this.#counted[0]?.add(id);
  }

  /**
   * Records the requests that ended without a response. Returns those from the previous poll that were never logged.
   */
  detect(unanswered: readonly SampledRequest[]): SampledRequest[] {
    const dropped = this.#suspects.filter(({ id }) => !this.#counted.some((ids) => ids.has(id)));
    this.#counted = [new Set(dropped.map(({ id }) => id)), ...this.#counted].slice(
      0,
      pollsRetained,
    );
    this.#suspects = unanswered;
    return dropped;
  }
}
