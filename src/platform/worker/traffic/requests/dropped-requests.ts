import type { SeenRequest } from "./read-requests.ts";

/** An id is remembered for so many looks, which is longer than the proxy's table has it. */
const looksKept = 6;

/**
 * Finds the requests whose task has closed the connection without an answer. HAProxy often takes that for the end of a
 * keep-alive, and 2.6 always does for a GET by HTTP/2. It then resets the client's stream and logs nothing, so only its
 * table of requests has them.
 */
export class DroppedRequests {
  /** The failed requests that are counted already, by look, newest first. The quota of lines limits them. */
  #counted = [new Set<string>()];
  #suspects: readonly SeenRequest[] = [];

  noteLogged({ id, outcome }: SeenRequest): void {
    if (outcome !== "served") this.#counted[0]?.add(id);
  }

  /** Takes the requests that have ended without an answer. Returns those of the previous look whose line has not come. */
  look(unanswered: readonly SeenRequest[]): SeenRequest[] {
    const dropped = this.#suspects.filter(({ id }) => !this.#counted.some((ids) => ids.has(id)));
    this.#counted = [new Set(dropped.map(({ id }) => id)), ...this.#counted].slice(0, looksKept);
    this.#suspects = unanswered;
    return dropped;
  }
}
