import { type Clock, sleep } from "../../../base/clock.ts";
import { isShortage } from "../../../base/errors.ts";
import { Limiter } from "../../../runtime/limiter.ts";
import type { TaskImages } from "./task-images.ts";

/** The pause before a node looks again whether it has the image, and fetches it otherwise. */
const retryMs = 20_000;
/** An image that does not fit fills the disk at each try, which harms the node's tasks. So the pauses grow then. */
const fullDiskFactor = 4;
const retryMsMax = 3_600_000;
/** Further orders wait, so that the images of tasks get most of the link. */
const fetchesMax = 2;

/** Fetches the images of which the leader wants a second copy on this node. */
export class OrderedImages {
  readonly #images: Pick<TaskImages, "obtain">;
  readonly #clock: Clock;
  readonly #limiter = new Limiter(fetchesMax);
  readonly #orders = new Map<string, AbortController>();

  constructor(images: Pick<TaskImages, "obtain">, clock: Clock) {
    this.#images = images;
    this.#clock = clock;
  }

  /** Takes all present orders, and ends the fetches of others. */
  follow(references: readonly string[]): void {
    for (const [reference, order] of this.#orders) {
      if (references.includes(reference)) continue;
      order.abort();
      this.#orders.delete(reference);
    }
    for (const reference of references) {
      if (this.#orders.has(reference)) continue;
      const order = new AbortController();
      this.#orders.set(reference, order);
      void this.#fetch(reference, order.signal);
    }
  }

  async #fetch(reference: string, signal: AbortSignal): Promise<void> {
    const obtain = async (): Promise<void> => {
      if (!signal.aborted) await this.#images.obtain(reference, "", signal);
    };
    for (let pauseMs = retryMs; !signal.aborted; ) {
      // `obtain` has logged the reason of an error.
      const isFull = await this.#limiter.run(obtain).then(() => false, isShortage);
      await sleep(this.#clock, pauseMs, signal).catch(() => {});
      pauseMs = isFull ? Math.min(fullDiskFactor * pauseMs, retryMsMax) : retryMs;
    }
  }
}
