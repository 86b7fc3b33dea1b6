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

interface Running {
  image: UpcomingImage;
  /** Whether the download began while no node had the image. */
  isPulling: boolean;
  readonly controller: AbortController;
}

/** Fetches the images that the leader expects this node to need. A task joins the download, and reports its errors. */
export class ImagePrefetcher {
  readonly #deps: ImagePrefetcherDeps;
  readonly #running = new Map<string, Running>();

  constructor(deps: ImagePrefetcherDeps) {
    this.#deps = deps;
  }

  /** Starts one fetch per listed image. Cancels fetches that are no longer listed, and pulls that are no longer allowed. */
  follow(images: readonly UpcomingImage[]): void {
    for (const [reference, running] of this.#running) {
      const listed = images.find((image) => image.reference === reference);
      if (listed && (listed.mayPull || !running.isPulling)) {
        running.image = listed;
        continue;
      }
      running.controller.abort();
      this.#running.delete(reference);
    }
    for (const image of images) {
      if (this.#running.has(image.reference)) continue;
      const running = { image, isPulling: false, controller: new AbortController() };
      this.#running.set(image.reference, running);
      this.#fetch(running).catch((error: unknown) => {
        const fields = { image: image.reference, err: errorMessage(error) };
        this.#deps.log.debug(fields, "did not fetch an image ahead of its task");
      });
    }
  }

  async #fetch(running: Running): Promise<void> {
    const { tasks, hasFreeSpace, clock } = this.#deps;
    const { signal } = running.controller;
    const fetch = async (): Promise<void> => {
      const isInCluster = await tasks.isInCluster(running.image.reference);
      const { reference, registryAuth, mayPull } = running.image;
      if (!hasFreeSpace() || !(isInCluster || mayPull))
        throw new ClusterError("ABORTED", "the image cannot be fetched yet");
      running.isPulling = !isInCluster;
      await tasks.obtain(reference, registryAuth, signal);
    };
    // A leader change also fails with ABORTED, and is retried too.
    const when = (error: unknown) => isClusterError(error, "ABORTED");
    await retry(fetch, { when, signal, clock, delayMs: (n) => backoffMs(retries, n) });
  }
}
