import { setMaxListeners } from "node:events";
import { ClusterError, isShortage } from "../../base/errors.ts";
import { lastOfEach } from "../../base/lists.ts";
import type { ContentStore } from "../content-store.ts";
import type { OnProgress } from "../image.ts";
import type { StoredLayer } from "../image-index.ts";
import type { LayerStore } from "../layer-store.ts";
import { shortLayerId } from "../reference.ts";
import type { ActiveDownloads } from "./active-downloads.ts";
import type { PartialBlob } from "./partial-blob.ts";

const concurrentLayersMax = 3;
const progressStepBytes = 512 * 1024;

export interface FetchStores {
  readonly content: ContentStore;
  readonly layers: LayerStore;
  readonly downloads: ActiveDownloads;
}

/** Downloads the rest of a blob; `open` reads the source from an offset. Call it again to resume after an error. */
export type Append = (open: (offset: number) => AsyncIterable<Uint8Array>) => Promise<void>;

/** Downloads a layer's blob by calling `append`. `index` is its position among the image's distinct blobs. */
export type Download = (layer: StoredLayer, append: Append, index: number) => Promise<void>;

/**
 * Downloads the layers of one image, unpacking them as they stream in. Use it under an image store lease, then close
 * it.
 */
export class LayerFetch {
  readonly #stores: FetchStores;
  readonly #onProgress: OnProgress;
  readonly #blobs = new Map<string, PartialBlob>();
  readonly #closed = new AbortController();
  /** The size of each blob that must be downloaded, by digest. */
  readonly #missing = new Map<string, number>();

  constructor(stores: FetchStores, onProgress: OnProgress) {
    this.#stores = stores;
    this.#onProgress = onProgress;
    setMaxListeners(0, this.#closed.signal);
  }

  get receivedBytes(): number {
    return [...this.#blobs.values()].reduce((sum, { size }) => sum + size, 0);
  }

  /**
   * Stores and unpacks the layers. If another fetch is already downloading a blob, waits for it, and takes over if it
   * fails. After an error no new blobs are started, and the next call resumes where this one stopped.
   */
  async run(layers: readonly StoredLayer[], download: Download): Promise<void> {
    const { downloads, content } = this.#stores;
    const distinct = lastOfEach(layers, ({ blob }) => blob);
    const running = new Set<Promise<unknown>>();
    const errors: unknown[] = [];
    const missingChecked = Promise.all(
      distinct.map(async ({ blob, size }) => {
        if (!(await content.has(blob))) this.#missing.set(blob, size);
      }),
    );
    // Queue for all blob locks up front. A node that downloads from us queues for its own locks later, and this
    // ordering prevents a deadlock between two nodes that relay different images to each other.
    const fetches = distinct.map(async (layer, index) => {
      const partial = this.#blobs.get(layer.blob) ?? downloads.join(layer.blob);
      this.#blobs.set(layer.blob, partial);
      const report = this.#reporter(layer, partial);
      const layersWithBlob = layers.filter(({ blob }) => blob === layer.blob);
      partial.changes.on("change", report);
      await downloads.writeLocks.run(layer.blob, async () => {
        await missingChecked;
        while (running.size >= concurrentLayersMax) await Promise.race(running);
        if (errors.length > 0) return;
        const fetched: Promise<unknown> = this.#fetch(layer, layersWithBlob, partial, (append) =>
          download(layer, append, index),
        )
          .catch((error: unknown) => errors.push(error))
          .finally(() => running.delete(fetched));
        running.add(fetched);
        await fetched;
      });
      partial.changes.off("change", report);
    });
    await Promise.all(fetches);
    // A lack of disk space, memory or open files takes precedence over other errors.
    if (errors.length > 0) throw errors.find(isShortage) ?? errors[0];
  }

  /**
   * Streams a blob while it is still downloading. Throws NOT_FOUND if the fetch is closed before the blob is complete.
   */
  async *read(digest: string, start: number, signal: AbortSignal): AsyncGenerator<Buffer> {
    const partial = this.#blobs.get(digest);
    if (partial === undefined) return yield* this.#stores.content.stream(digest, start);
    const readEnded = new AbortController();
    const abandoned = new AbortController();
    const onClose = (): void => {
      if (!partial.isStored) abandoned.abort(this.#closed.signal.reason);
    };
    if (this.#closed.signal.aborted) onClose();
    this.#closed.signal.addEventListener("abort", onClose, { signal: readEnded.signal });
    try {
      yield* partial.read(start, AbortSignal.any([signal, abandoned.signal, readEnded.signal]));
    } finally {
      readEnded.abort();
    }
  }

  /** Abandons incomplete blobs, and fails the readers that wait for them. */
  async close(): Promise<void> {
    if (this.#closed.signal.aborted) return;
    this.#closed.abort(new ClusterError("NOT_FOUND", "the node gave up fetching the image"));
    await Promise.all(
      [...this.#blobs.keys()].map((digest) => this.#stores.downloads.leave(digest)),
    );
  }

  /** `layersWithBlob` lists all layers that refer to this blob. The diff id of each is verified. */
  async #fetch(
    layer: StoredLayer,
    layersWithBlob: readonly StoredLayer[],
    partial: PartialBlob,
    download: (append: Append) => Promise<void>,
  ): Promise<void> {
    const { content, layers } = this.#stores;
    const id = shortLayerId(layer.blob);
    const [hasBlob, hasLayer] = await Promise.all([
      content.has(layer.blob),
      layers.has(layer.diffId),
    ]);
    if (!hasBlob) {
      const failed = new AbortController();
      // Ignore errors, e.g. from a restarted download: `layers.ensure` below unpacks again and reports the real cause.
      const unpacked = hasLayer
        ? undefined
        : layers.addBlob(layer, partial.read(0, failed.signal)).catch(() => {});
      try {
        await download((open) => partial.complete(layer.size, open(partial.size)));
        this.#onProgress({ id, status: "Extracting" });
      } catch (error) {
        failed.abort(error);
        throw error;
      } finally {
        await unpacked;
      }
    }
    await partial.store();
    const size = await content.size(layer.blob);
    if (layersWithBlob.some((other) => other.size !== size)) {
      throw new ClusterError(
        "DATA_LOSS",
        `content ${layer.blob} has ${size} bytes, expected ${layer.size}`,
      );
    }
    for (const { diffId, blob } of layersWithBlob) await layers.ensure(diffId, blob);
    this.#onProgress({ id, status: hasBlob && hasLayer ? "Already exists" : "Pull complete" });
  }

  #reporter({ blob, size: totalBytes }: StoredLayer, partial: PartialBlob): () => void {
    const id = shortLayerId(blob);
    let reported = 0;
    return () => {
      const currentBytes = partial.size;
      // The size shrinks when a download restarts. The last step is reported however small it is.
      const stepBytes = Math.abs(currentBytes - reported);
      const stepBytesMin = currentBytes === totalBytes ? 1 : progressStepBytes;
      if (stepBytes < stepBytesMin) return;
      reported = currentBytes;
      const image = { doneBytes: 0, totalBytes: 0 };
      for (const [digest, size] of this.#missing) {
        image.doneBytes += this.#blobs.get(digest)?.size ?? 0;
        image.totalBytes += size;
      }
      this.#onProgress({ id, status: "Downloading", currentBytes, totalBytes, image });
    };
  }
}
