import type { Readable } from "node:stream";
import type { Image } from "../../image/image.ts";
import { mustFind } from "../../image/image-lookup.ts";
import type { ImageStore } from "../../image/image-store.ts";
import type { RegistryDeps } from "../../image/registry/registry-settings.ts";
import type { ImageData } from "../../model/images/image-config.ts";
import type { RegistryAuth } from "../../model/images/registry-auth.ts";
import type {
  DistributionData,
  ImageHistoryEntry,
  ImageProgress,
  LoadedImageData,
  LocalImages,
  PullOptions,
} from "../../rest/backend/images.ts";
import type { LocalEvents } from "../events/local-events.ts";
import { imageHistory } from "./image-history.ts";
import { loginToRegistry } from "./registry-login.ts";

/** The images of this node for the API. Changes emit events. */
export class NodeImages implements LocalImages {
  readonly #images: ImageStore;
  readonly #events: LocalEvents;

  readonly #registries: RegistryDeps;

  constructor(deps: { images: ImageStore; events: LocalEvents; registries: RegistryDeps }) {
    this.#images = deps.images;
    this.#events = deps.events;
    this.#registries = deps.registries;
  }

  async login(auth: RegistryAuth, signal: AbortSignal): Promise<void> {
    await loginToRegistry(auth, signal, this.#registries);
  }

  async list(): Promise<readonly ImageData[]> {
    return this.#images.list();
  }

  async measure(): Promise<{ images: readonly ImageData[]; totalBytes: number }> {
    const [stored, listed] = [this.#images.storedImages(), this.#images.list()];
    const sizes = await this.#images.upkeep.measure();
    const images = listed.map((image) => {
      const entry = mustFind(stored, image.id);
      return {
        ...image,
        sizeBytes: sizes.ofImage(entry),
        layerBytes: entry.layers.map(sizes.ofLayer),
      };
    });
    return { images, totalBytes: sizes.ofStoreWith(stored) };
  }

  async find(reference: string): Promise<ImageData | undefined> {
    return this.#images.find(reference);
  }

  async history(reference: string): Promise<readonly ImageHistoryEntry[]> {
    const image = this.#images.find(reference);
    if (image === undefined) return [];
    return imageHistory(image, this.#images.list());
  }

  async load(
    archive: Readable,
    onProgress: (progress: ImageProgress) => void,
  ): Promise<readonly LoadedImageData[]> {
    const loaded = await this.#images.load(archive, onProgress);
    for (const image of loaded) this.#emit("load", image);
    return loaded;
  }

  async pull(reference: string, options: PullOptions): Promise<ImageData> {
    const image = await this.#images.pull(reference, options);
    const name = shortName(reference);
    this.#events.emit("image", "pull", name, { name });
    return image;
  }

  async tag(reference: string, target: string): Promise<void> {
    await this.#images.tag(reference, target);
    this.#events.emit("image", "tag", this.#images.find(target)?.id ?? reference, {
      name: shortName(target),
    });
  }

  async remove(
    reference: string,
    options: { readonly force: boolean },
  ): Promise<{ readonly untagged: readonly string[]; readonly deleted: readonly string[] }> {
    const id = this.#images.find(reference)?.id ?? reference;
    const removed = await this.#images.remove(reference, options);
    for (const name of removed.untagged) this.#events.emit("image", "untag", id, { name });
    for (const deleted of removed.deleted) this.#events.emit("image", "delete", deleted);
    return removed;
  }

  async save(
    references: readonly string[],
    options?: { readonly onePlatform: boolean },
  ): Promise<Readable> {
    return this.#images.save(references, options);
  }

  async resolveDigest(
    reference: string,
    auth: RegistryAuth | undefined,
    signal: AbortSignal,
  ): Promise<DistributionData> {
    const found = await this.#images.resolveDigest(reference, auth, signal);
    return {
      digest: found.digest,
      mediaType: found.mediaType,
      sizeBytes: found.sizeBytes,
      platforms: found.platforms,
    };
  }

  #emit(action: string, image: Image): void {
    this.#events.emit("image", action, image.id, { name: image.repoTags[0] ?? image.id });
  }
}

// Newer clients send the full name, but users filter events by the one that they typed.
function shortName(reference: string): string {
  return reference.replace(/^docker\.io\/(library\/)?/, "");
}
