import type { Clock } from "../../../../../base/clock.ts";
import { ClusterError } from "../../../../../base/errors.ts";

/** The disk counts as stalled while one piece of work takes longer. */
const stallMs = 8_000;

/**
 * Runs work on the disk one piece at a time, so that a stalled disk holds only one thread of the pool that Raft needs
 * too. During a stall, all calls fail with UNAVAILABLE instead of piling up.
 */
export class DiskQueue {
  readonly #clock: Clock;
  readonly #waiting = new Set<(error: unknown) => void>();
  #tail: Promise<void> = Promise.resolve();
  #isStalled = false;
  #isEnded = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  run<T>(work: () => Promise<T>): Promise<T> {
    if (this.#isEnded) return Promise.reject(ended());
    if (this.#isStalled) return Promise.reject(stalled());
    return new Promise<T>((resolve, reject) => {
      this.#waiting.add(reject);
      this.#tail = this.#tail.then(async () => {
        if (!this.#waiting.has(reject)) return;
        const timer = this.#clock.setTimer(stallMs, () => {
          this.#isStalled = true;
          this.#failAll(stalled());
        });
        await work().then(resolve, reject);
        timer.cancel();
        this.#waiting.delete(reject);
        this.#isStalled = false;
      });
    });
  }

  /** Refuses all further work. Resolves when the present piece has ended. */
  async end(): Promise<void> {
    this.#isEnded = true;
    this.#failAll(ended());
    await this.#tail;
  }

  #failAll(error: ClusterError): void {
    for (const reject of this.#waiting) reject(error);
    this.#waiting.clear();
  }
}

function stalled(): ClusterError {
  return new ClusterError("UNAVAILABLE", "the disk does not answer");
}

function ended(): ClusterError {
  return new ClusterError("UNAVAILABLE", "the manager is stopping");
}
