import { pullNote, type Transfer } from "../../../api/syntax/pull-note.ts";
import type { Clock, Timer } from "../../../base/clock.ts";
import type { FetchReport } from "../../../gen/skep/FetchReport.ts";

/** A download that takes less is never reported. */
const intervalMs = 1_000;

export interface FetchReporterDeps {
  /** The running transfers, by the reference of their image. */
  readonly transfers: () => ReadonlyMap<string, Transfer>;
  /** Sends a report to the leader. It may get lost, since the next one replaces it. */
  readonly send: (report: FetchReport) => void;
  readonly clock: Clock;
}

/** Tells the leader how far this node's downloads are, including those for which no task waits yet. */
export class FetchReporter {
  readonly #deps: FetchReporterDeps;
  #timer: Timer | undefined;
  #hasReported = false;

  constructor(deps: FetchReporterDeps) {
    this.#deps = deps;
  }

  /** Call it when a transfer has begun or ended. */
  follow(): void {
    if (this.#deps.transfers().size === 0) this.#report();
    else this.#timer ??= this.#deps.clock.setTimer(intervalMs, () => this.#report());
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #report(): void {
    this.stop();
    const nowMs = this.#deps.clock.monotonic();
    const images = [...this.#deps.transfers()].map(([reference, transfer]) => ({
      reference,
      note: pullNote(transfer, nowMs),
    }));
    if (images.length > 0 || this.#hasReported) this.#deps.send({ images });
    this.#hasReported = images.length > 0;
    if (images.length > 0) this.follow();
  }
}
