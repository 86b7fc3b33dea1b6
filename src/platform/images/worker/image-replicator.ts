import { type Clock, sleep } from "../../../base/clock.ts";
import { isShortage } from "../../../base/errors.ts";
import { Limiter } from "../../../runtime/limiter.ts";
import type { TaskImages } from "./task-images.ts";

/** How often the node rechecks that it has the image, and fetches it if not. */
const retryMs = 20_000;
/** Backoff factor after a full disk: each attempt fills the disk again, which harms the node's tasks. */
const fullDiskFactor = 4;
const retryMsMax = 3_600_000;
/** Limits concurrency, to leave most of the bandwidth for images that tasks are waiting for. */
const fetchesMax = 2;

/** Fetches the images that the leader wants replicated to this node as a second copy. */
export class ImageReplicator {
  readonly #images: Pick<TaskImages, "obtain">;
  readonly #clock: Clock;
  readonly #limiter = new Limiter(fetchesMax);
  readonly #fetches = new Map<string, AbortController>();

  constructor(images: Pick<TaskImages, "obtain">, clock: Clock) {
    this.#images = images;
    this.#clock = clock;
  }

  /** Sets the complete list of images to replicate, and cancels the fetches of all others. */
  follow(references: readonly string[]): void {
    for (const [reference, controller] of this.#fetches) {
      if (references.includes(reference)) continue;
      controller.abort();
      this.#fetches.delete(reference);
    }
    for (const reference of references) {
      if (this.#fetches.has(reference)) continue;
      const controller = new AbortController();
      this.#fetches.set(reference, controller);
      void this.#fetch(reference, controller.signal);
    }
  }

  async #fetch(reference: string, signal: AbortSignal): Promise<void> {
    const obtain = async (): Promise<void> => {
      const registryAuth = "";
      if (!signal.aborted) await this.#images.obtain(reference, registryAuth, signal);
    };
    for (let delayMs = retryMs; !signal.aborted;) {
      // `obtain` has already logged any error.
      const isDiskFull = await this.#limiter.run(obtain).then(() => false, isShortage);
      await sleep(this.#clock, delayMs, signal).catch(() => {});
      delayMs = isDiskFull ? Math.min(fullDiskFactor * delayMs, retryMsMax) : retryMs;
    }
  }
}
