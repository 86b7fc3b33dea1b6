import { backoffMs } from "../../../base/async/backoff.ts";
import { retry } from "../../../base/async/retry.ts";
import type { Clock } from "../../../base/clock.ts";
import { ClusterError, errorMessage, isClusterError } from "../../../base/errors.ts";
import type { Logger } from "../../../base/log.ts";
import type { UpcomingImage } from "../../../gen/skep/UpcomingImage.ts";
import type { TaskImages } from "./task-images.ts";

const retries = { initialMs: 250, maxMs: 3_000 };

export interface ImagePrefetcherDeps {
  readonly tasks: Pick<TaskImages, "obtain" | "isInCluster">;
  /** Whether the disk has space for images that no task needs yet. */
  readonly hasFreeSpace: () => boolean;
  readonly clock: Clock;
  readonly log: Logger;
}

/**
 * Prefetches the images that rolling updates will need on this node. It waits until some node has the image, so that
 * prefetching adds no registry requests.
 */
export class ImagePrefetcher {
  readonly #deps: ImagePrefetcherDeps;
  readonly #running = new Map<string, AbortController>();

  constructor(deps: ImagePrefetcherDeps) {
    this.#deps = deps;
  }

  /** Starts one fetch per listed image, and cancels fetches of images that are no longer listed. */
  follow(images: readonly UpcomingImage[]): void {
    for (const [reference, controller] of this.#running) {
      if (images.some((image) => image.reference === reference)) continue;
      controller.abort();
      this.#running.delete(reference);
    }
    for (const image of images) {
      if (this.#running.has(image.reference)) continue;
      const controller = new AbortController();
      this.#running.set(image.reference, controller);
      this.#fetch(image, controller.signal).catch((error: unknown) => {
        const fields = { image: image.reference, err: errorMessage(error) };
        this.#deps.log.debug(fields, "did not fetch an image ahead of its task");
      });
    }
  }

  async #fetch({ reference, registryAuth }: UpcomingImage, signal: AbortSignal): Promise<void> {
    const { tasks, hasFreeSpace, clock } = this.#deps;
    const fetch = async (): Promise<void> => {
      if (!hasFreeSpace() || !(await tasks.isInCluster(reference)))
        throw new ClusterError("ABORTED", "the image cannot be fetched yet");
      await tasks.obtain(reference, registryAuth, signal);
    };
    // A leader change also fails with ABORTED, and is retried too.
    const when = (error: unknown) => isClusterError(error, "ABORTED");
    await retry(fetch, { when, signal, clock, delayMs: (n) => backoffMs(retries, n) });
  }
}
