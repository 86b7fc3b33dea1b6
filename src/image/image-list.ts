import { KeyedMutex } from "../base/async/keyed-mutex.ts";
import { errnoCode, isClusterError } from "../base/errors.ts";
import type { Logger } from "../base/log.ts";
import type { ContentStore } from "./content-store.ts";
import { describeImage, type Image } from "./image.ts";
import { readIndex, type StoredImage, writeIndex } from "./image-index.ts";
import type { LayerStore } from "./layer-store.ts";
import { convertImage } from "./migrations/convert-image.ts";
import { withLostTags } from "./spare-images.ts";

export interface ImageListDeps {
  readonly content: ContentStore;
  readonly layers: LayerStore;
  readonly log: Logger;
}

/** The index file in memory. A change becomes visible when it has been written. */
export class ImageList {
  readonly #path: string;
  readonly #deps: ImageListDeps;
  readonly #mutex = new KeyedMutex();
  readonly #listeners = new Set<() => Promise<void>>();
  #stored: readonly StoredImage[] = [];
  #unreadable: readonly StoredImage[] = [];
  #images: ReadonlyMap<string, Image> = new Map();

  constructor(path: string, deps: ImageListDeps) {
    this.#path = path;
    this.#deps = deps;
  }

  get stored(): readonly StoredImage[] {
    return this.#stored;
  }

  /**
   * Images that could not be read at startup, for a reason that may pass, such as a full disk. They cannot be used, but
   * stay in the file with their content, and the next start tries them again.
   */
  get unreadable(): readonly StoredImage[] {
    return this.#unreadable;
  }

  /** The stored images with their configurations, by id. */
  get images(): ReadonlyMap<string, Image> {
    return this.#images;
  }

  /** Reads the file, and drops images whose content is missing. Throws DATA_LOSS when the file is damaged. */
  async read(): Promise<{ dropped: StoredImage[] }> {
    const intact: StoredImage[] = [];
    const images = new Map<string, Image>();
    const listed = (await readIndex(this.#path)).map(convertImage);
    for (const stored of listed) {
      try {
        for (const layer of stored.layers) await this.#deps.layers.restore(layer);
        images.set(stored.id, await this.#imageOf(stored));
        intact.push(stored);
      } catch (err) {
        const fields = { imageId: stored.id, tags: stored.tags, err };
        if (isClusterError(err, "NOT_FOUND", "DATA_LOSS") || errnoCode(err) === "ENOENT") {
          this.#deps.log.warn(fields, "removed an image because its content is missing or damaged");
        } else {
          this.#deps.log.warn(fields, "could not read an image, so it is kept for the next start");
          this.#unreadable = [...this.#unreadable, stored];
        }
      }
    }
    this.#stored = intact;
    this.#images = images;
    return { dropped: listed.filter(({ id }) => !images.has(id)) };
  }

  /** Updates the index. `next` runs under a lock and receives the current images, as the caller's view may be stale. */
  async change(next: (images: readonly StoredImage[]) => readonly StoredImage[]): Promise<void> {
    await this.#mutex.run("index", async () => {
      // An image that loses its last user-assigned tag becomes eligible for garbage collection.
      const stored = withLostTags(this.#stored, next(this.#stored));
      const images = new Map<string, Image>();
      for (const image of stored) images.set(image.id, await this.#imageOf(image));
      const unreadable = withoutReplaced(this.#unreadable, stored);
      await writeIndex(this.#path, [...stored, ...unreadable]);
      this.#unreadable = unreadable;
      this.#stored = stored;
      this.#images = images;
    });
    for (const listener of this.#listeners) await listener();
  }

  /** Registers a listener, which every change awaits. Returns a function that unsubscribes. */
  onChange(listener: () => Promise<void>): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  async #imageOf(stored: StoredImage): Promise<Image> {
    const cached = this.#images.get(stored.id);
    const names = { repoTags: stored.tags, repoDigests: stored.digests };
    if (cached !== undefined) return { ...cached, ...names };
    return describeImage(stored, await this.#deps.content.readBytes(stored.id));
  }
}

// An unreadable image gives way to a new copy of itself, and loses each tag that another image has taken.
function withoutReplaced(
  unreadable: readonly StoredImage[],
  stored: readonly StoredImage[],
): StoredImage[] {
  const isFree = (tag: string) => !stored.some(({ tags }) => tags.includes(tag));
  return unreadable
    .filter((image) => !stored.some(({ id }) => id === image.id))
    .map((image) => ({ ...image, tags: image.tags.filter(isFree) }));
}
