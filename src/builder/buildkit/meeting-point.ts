import { EventEmitter, once } from "node:events";
import { withDeadline } from "../../base/async/deadline.ts";
import type { Clock } from "../../base/clock.ts";
import { ClusterError, invalidArgument } from "../../base/errors.ts";

/** More are refused. Each build of a client needs one. */
const entriesMax = 1024;
const arrivalMsMax = 60_000;

/** Holds sessions or jobs by their ids. Clients open them at the same time as they send the calls that name them. */
export class MeetingPoint<T> {
  readonly #entries = new Map<string, T>();
  readonly #arrivals = new EventEmitter().setMaxListeners(0);
  readonly #noun: string;
  readonly #clock: Clock;

  constructor(noun: string, clock: Clock) {
    this.#noun = noun;
    this.#clock = clock;
  }

  /** Throws if `add` would refuse this id. */
  checkFree(id: string): void {
    if (!/^[\w.:-]{1,128}$/.test(id)) {
      throw invalidArgument(`the client has sent no valid ${this.#noun} id`);
    }
    if (this.#entries.has(id)) {
      throw new ClusterError("ALREADY_EXISTS", `${this.#noun} ${id} exists already`);
    }
    if (this.#entries.size >= entriesMax) {
      const message = `${entriesMax} ${this.#noun}s are open; try again when some builds have ended`;
      throw new ClusterError("RESOURCE_EXHAUSTED", message);
    }
  }

  add(id: string, entry: T): void {
    this.checkFree(id);
    this.#entries.set(id, entry);
    this.#arrivals.emit(`id ${id}`, entry);
  }

  remove(id: string): void {
    this.#entries.delete(id);
  }

  /** Waits for an entry. `signal` must be aborted in the end. Throws DEADLINE_EXCEEDED. */
  async find(id: string, signal: AbortSignal): Promise<T> {
    const present = this.#entries.get(id);
    if (present !== undefined) return present;
    const arrival = once(this.#arrivals, `id ${id}`, { signal });
    const operation = `waiting for the client's ${this.#noun}`;
    return (await withDeadline(this.#clock, arrivalMsMax, operation, arrival))[0];
  }
}
