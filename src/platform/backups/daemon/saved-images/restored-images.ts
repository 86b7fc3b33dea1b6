import { createReadStream } from "node:fs";
import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { type Clock, sleep } from "../../../../base/clock.ts";
import { ClusterError, errorMessage } from "../../../../base/errors.ts";
import type { Logger } from "../../../../base/log.ts";
import { streamChunkBytes } from "../../../../base/young-garbage.ts";
import type { DescribeImageRequest } from "../../../../gen/skep/DescribeImageRequest.ts";
import type { ImageOffer } from "../../../../image/peers/image-offer.ts";
import { isDigest } from "../../../../image/reference.ts";
import { imageKey } from "../../../../model/images/image-key.ts";
import { Limiter } from "../../../../runtime/limiter.ts";
import type { Store } from "../../../../store/store.ts";
import { markImages } from "../../../images/manager/saved/record-images.ts";
import { savedImagesOf } from "../../../images/manager/saved/saved-images.ts";
import type { OpenImage } from "../../../images/worker/image-source.ts";
import { watchFreeSpace } from "../../../storage/worker/rsync/free-space.ts";
import { repositoryAccess } from "../../manager/repository/access.ts";
import { imageFile, snapshotsOfImage } from "../../manager/repository/image-snapshots.ts";
import { noRepositoryError } from "../../manager/repository/no-repository.ts";
import { incompleteListingError } from "../../restic/listing.ts";
import type { Restic } from "../../restic/restic.ts";
import { listSnapshots, type SnapshotLister } from "../../restic/snapshot-cache.ts";
import { unpackImage } from "./image-archive.ts";

export interface RestoredImagesDeps {
  readonly store: Store;
  readonly restic: SnapshotLister & Pick<Restic, "stream">;
  readonly clock: Clock;
  readonly log: Logger;
}

interface Entry {
  /** The image's config and layer list. Set once the image is restored. */
  offer?: ImageOffer;
  usedAtMs: number;
}

/** A restored image is removed after being unused for this long. It is also the retry delay after a failure. */
const idleMs = 30_000;
/** The limit of concurrent restores. Further images are queued. */
const readsMax = 2;
const errorLengthMax = 500;

/** A cache of images that this manager restores from the backup repository, for nodes that find no other source. */
export class RestoredImages {
  readonly #folder: string;
  readonly #deps: RestoredImagesDeps;
  readonly #entries = new Map<string, Entry>();
  readonly #limiter = new Limiter(readsMax);
  readonly #stop = new AbortController();
  readonly #emptied: Promise<unknown>;
  #work: Promise<unknown>;

  constructor(folder: string, deps: RestoredImagesDeps) {
    this.#folder = folder;
    this.#deps = deps;
    this.#emptied = this.#remove(folder);
    this.#work = this.#emptied;
  }

  /** Returns whether the image is ready to be served. If not, starts restoring it in the background. */
  prepare(id: string): boolean {
    const entry = this.#entries.get(id) ?? { usedAtMs: 0 };
    entry.usedAtMs = this.#deps.clock.monotonic();
    if (!this.#entries.has(id) && isDigest(id)) {
      this.#entries.set(id, entry);
      this.#work = Promise.allSettled([this.#work, this.#restoreAndCache(id, entry)]).then(
        () => {},
      );
    }
    return entry.offer !== undefined;
  }

  /** Opens the image if it is ready and the reference resolves to it. */
  open({ reference, digest }: DescribeImageRequest): OpenImage | undefined {
    const { store, clock } = this.#deps;
    const entry = this.#entries.get(digest);
    if (entry?.offer === undefined) return undefined;
    const matchesReference =
      imageKey(reference).digest === digest ||
      savedImagesOf(store.view()).some(
        (image) => image.reference === reference && image.id === digest,
      );
    if (!matchesReference) return undefined;
    const folder = join(this.#folder, digest);
    return {
      offer: entry.offer,
      async *read(blob, start) {
        for await (const chunk of createReadStream(join(folder, blob), {
          start,
          highWaterMark: streamChunkBytes,
        })) {
          entry.usedAtMs = clock.monotonic();
          yield chunk;
        }
      },
    };
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#work;
  }

  async #restoreAndCache(id: string, entry: Entry): Promise<void> {
    const { store, clock, log } = this.#deps;
    const { signal } = this.#stop;
    const folder = join(this.#folder, id);
    const setReadError = (readError: string) =>
      store.update((tx) => markImages(tx, [id], { readError }));
    try {
      await this.#emptied;
      entry.offer = await this.#limiter.run(() => this.#read(id, folder));
      log.info({ image: id }, "read an image from the repository");
      await setReadError("");
      // Keep the image until it is idle. The `finally` block then evicts it.
      do await sleep(clock, idleMs, signal);
      while (clock.monotonic() - entry.usedAtMs < idleMs);
    } catch (error) {
      if (signal.aborted || entry.offer !== undefined) return;
      log.error(
        { image: id, err: errorMessage(error) },
        "could not read an image from the repository",
      );
      await this.#remove(folder);
      await setReadError(errorMessage(error).slice(0, errorLengthMax));
      await sleep(clock, idleMs, signal);
    } finally {
      await this.#remove(folder);
      this.#entries.delete(id);
    }
  }

  // Snapshots from any swarm are acceptable, because the content is verified against the image ID.
  async #read(id: string, folder: string): Promise<ImageOffer> {
    const { store, restic, clock } = this.#deps;
    const access = repositoryAccess(store.view());
    if (access === undefined) throw noRepositoryError();
    await mkdir(folder, { recursive: true, mode: 0o700 });
    const listing = await listSnapshots(restic, access, { signal: this.#stop.signal });
    let failure: unknown =
      listing.unreadableIds.length > 0
        ? incompleteListingError(listing)
        : new ClusterError("NOT_FOUND", "it has no snapshot");
    for (const snapshot of snapshotsOfImage(listing.readable, id)) {
      const ended = new AbortController();
      const signal = AbortSignal.any([this.#stop.signal, ended.signal]);
      watchFreeSpace(folder, clock, signal).catch((error: unknown) => ended.abort(error));
      try {
        return await unpackImage(
          id,
          restic.stream(access, snapshot.id, imageFile, { signal }),
          folder,
        );
      } catch (error) {
        failure = error;
      } finally {
        ended.abort();
      }
    }
    throw failure;
  }

  async #remove(folder: string): Promise<void> {
    await rm(folder, { recursive: true, force: true }).catch((error: unknown) => {
      this.#deps.log.warn({ err: errorMessage(error) }, "could not remove a restored image");
    });
  }
}
