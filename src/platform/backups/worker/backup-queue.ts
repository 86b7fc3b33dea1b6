import { untilAborted } from "../../../base/async/deadline.ts";
import type { Clock } from "../../../base/clock.ts";
import { aloneMsMax, nextToStart } from "./admission.ts";
import type { BackupJob, BackupSize } from "./backup-job.ts";
import { isLackOfSpace } from "./scratch.ts";

/** How many backups may list their volumes at once, to learn their size. */
const surveysMax = 2;

type Backup<T> = (awaitTurn: BackupJob["awaitTurn"]) => Promise<T>;

/** One run of a backup. */
interface Run {
  readonly signal: AbortSignal;
  readonly needsIdleNode: boolean;
  hasOverlapped: boolean;
}

/** Decides when each of a node's backups runs. */
export class BackupQueue {
  readonly #clock: Clock;
  /** Each of these is in order of arrival. */
  readonly #arrived = new Map<Run, () => void>();
  readonly #waiting = new Map<Run, { size: BackupSize; start: () => void }>();
  readonly #running = new Map<Run, { size: BackupSize; sinceMs: number; cancel: () => void }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Runs a backup, which must do no more than survey its volumes until `awaitTurn` resolves. If it lacks space while
   * others run, it runs once more when they have freed theirs.
   */
  async run<T>(signal: AbortSignal, backup: Backup<T>): Promise<T> {
    const first = { signal, needsIdleNode: false, hasOverlapped: false };
    try {
      return await this.#runOnce(first, backup);
    } catch (error) {
      if (!first.hasOverlapped || !isLackOfSpace(error)) throw error;
      return await this.#runOnce({ ...first, needsIdleNode: true }, backup);
    }
  }

  async #runOnce<T>(run: Run, backup: Backup<T>): Promise<T> {
    try {
      await this.#wait(run, (start) => this.#arrived.set(run, start));
      return await backup((size) => this.#awaitTurn(run, size));
    } finally {
      this.#running.get(run)?.cancel();
      for (const places of [this.#arrived, this.#waiting, this.#running]) places.delete(run);
      this.#advance();
    }
  }

  async #awaitTurn(run: Run, size: BackupSize): Promise<boolean> {
    if (this.#running.has(run)) return false;
    this.#arrived.delete(run);
    const turn = this.#wait(run, (start) => this.#waiting.set(run, { size, start }));
    const mustWait = !this.#running.has(run);
    await turn;
    return mustWait;
  }

  #wait({ signal }: Run, enqueue: (start: () => void) => void): Promise<void> {
    const started = new Promise<void>((resolve) => enqueue(resolve));
    this.#advance();
    return untilAborted(started, signal);
  }

  #advance(): void {
    for (const start of [...this.#arrived.values()].slice(0, surveysMax)) start();
    for (;;) {
      const sinceMs = this.#clock.monotonic();
      const waiting = [...this.#waiting].map(([run, place]) => ({ run, ...run, ...place }));
      const next = nextToStart(waiting, [...this.#running.values()], sinceMs);
      if (next === undefined) return;
      // A timer can fire a little early.
      const timer = this.#clock.setTimer(aloneMsMax + 100, () => this.#advance());
      this.#waiting.delete(next.run);
      this.#running.set(next.run, { size: next.size, sinceMs, cancel: () => timer.cancel() });
      if (this.#running.size > 1) for (const run of this.#running.keys()) run.hasOverlapped = true;
      next.start();
    }
  }
}
