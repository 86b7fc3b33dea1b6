import { untilAborted } from "../../../../base/async/deadline.ts";
import type { Clock } from "../../../../base/clock.ts";
import { aloneMsMax, nextToStart } from "./admission.ts";
import type { BackupJob, BackupSize } from "./backup-job.ts";

/** How many backups may list their volumes at once, to learn their size. */
const surveysMax = 2;

interface Place {
  readonly size: BackupSize;
  readonly start: () => void;
}

/** Decides when each of a node's backups runs. */
export class BackupQueue {
  readonly #clock: Clock;
  /** Each of these is keyed by the backup's signal, in order of arrival. */
  readonly #arrived = new Map<AbortSignal, () => void>();
  readonly #waiting = new Map<AbortSignal, Place>();
  readonly #running = new Map<
    AbortSignal,
    { size: BackupSize; sinceMs: number; cancel: () => void }
  >();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Runs a backup, which must do no more than survey its volumes until `awaitTurn` resolves. */
  async run<T>(
    signal: AbortSignal,
    backup: (awaitTurn: BackupJob["awaitTurn"]) => Promise<T>,
  ): Promise<T> {
    try {
      await this.#wait(signal, (start) => this.#arrived.set(signal, start));
      return await backup((size) => this.#awaitTurn(signal, size));
    } finally {
      this.#running.get(signal)?.cancel();
      for (const places of [this.#arrived, this.#waiting, this.#running]) places.delete(signal);
      this.#advance();
    }
  }

  async #awaitTurn(signal: AbortSignal, size: BackupSize): Promise<boolean> {
    if (this.#running.has(signal)) return false;
    this.#arrived.delete(signal);
    const turn = this.#wait(signal, (start) => this.#waiting.set(signal, { size, start }));
    const mustWait = !this.#running.has(signal);
    await turn;
    return mustWait;
  }

  #wait(signal: AbortSignal, enqueue: (start: () => void) => void): Promise<void> {
    const started = new Promise<void>((resolve) => enqueue(resolve));
    this.#advance();
    return untilAborted(started, signal);
  }

  #advance(): void {
    for (const start of [...this.#arrived.values()].slice(0, surveysMax)) start();
    for (;;) {
      const nowMs = this.#clock.monotonic();
      const waiting = [...this.#waiting].map(([signal, place]) => ({ signal, ...place }));
      const next = nextToStart(waiting, [...this.#running.values()], nowMs);
      if (next === undefined) return;
      // A timer can fire a little early.
      const timer = this.#clock.setTimer(aloneMsMax + 100, () => this.#advance());
      this.#waiting.delete(next.signal);
      this.#running.set(next.signal, {
        size: next.size,
        sinceMs: nowMs,
        cancel: () => timer.cancel(),
      });
      next.start();
    }
  }
}
