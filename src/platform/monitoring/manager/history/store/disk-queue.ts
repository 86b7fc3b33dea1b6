import type { Clock } from "../../../../../base/clock.ts";
import { ClusterError } from "../../../../../base/errors.ts";

/** The disk counts as stalled while an operation has been running for longer than this. */
const stallMs = 8_000;

/**
 * Serializes disk operations, so that a stalled disk blocks only one thread of the libuv pool, which Raft also needs.
 * During a stall, calls fail with UNAVAILABLE instead of piling up.
 */
export class DiskQueue {
  readonly #clock: Clock;
  /** The `reject` functions of the queued and running operations. */
  readonly #waiting = new Set<(error: unknown) => void>();
  #tail: Promise<void> = Promise.resolve();
  #isStalled = false;
  #isEnded = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  run<T>(work: () => Promise<T>): Promise<T> {
    if (this.#isEnded) return Promise.reject(stoppingError());
    if (this.#isStalled) return Promise.reject(stalledError());
    return new Promise<T>((resolve, reject) => {
      this.#waiting.add(reject);
      this.#tail = this.#tail.then(async () => {
        if (!this.#waiting.has(reject)) return; // A stall or `end` has already rejected this operation.
        const timer = this.#clock.setTimer(stallMs, () => {
          this.#isStalled = true;
          this.#failAll(stalledError());
        });
        await work().then(resolve, reject);
        timer.cancel();
        this.#waiting.delete(reject);
        this.#isStalled = false;
      });
    });
  }

  /** Rejects all queued and future operations. Resolves when the running operation has finished. */
  async end(): Promise<void> {
    this.#isEnded = true;
    this.#failAll(stoppingError());
    await this.#tail;
  }

  #failAll(error: ClusterError): void {
    for (const reject of this.#waiting) reject(error);
    this.#waiting.clear();
  }
}

function stalledError(): ClusterError {
  return new ClusterError("UNAVAILABLE", "the disk does not answer");
}

function stoppingError(): ClusterError {
  return new ClusterError("UNAVAILABLE", "the manager is stopping");
}
