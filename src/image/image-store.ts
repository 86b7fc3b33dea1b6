import { mkdir, readdir } from "node:fs/promises";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { KeyedMutex } from "../base/async/keyed-mutex.ts";
import type { Clock } from "../base/clock.ts";
import { defined } from "../base/defined.ts";
import { ClusterError } from "../base/errors.ts";
import type { Logger } from "../base/log.ts";
import { type Random, systemRandom } from "../base/random.ts";
import { parsePlatformText } from "../model/images/image-platform.ts";
import { parseRegistryAuth, type RegistryAuth } from "../model/images/registry-auth.ts";
import { readArchive } from "./archive/archive-reader.ts";
import { writeArchive } from "./archive/archive-writer.ts";
import { unpackArchived } from "./archive/unpack-archived.ts";
import { ContentStore } from "./content-store.ts";
import { withDiskFull } from "./disk-full.ts";
import { describeImage, type Image, type LoadedImage, type OnProgress } from "./image.ts";
import {
  blobsOf,
  readIndex,
  type StoredImage,
  type TagOrigin,
  withImage,
  withTag,
  writeIndex,
} from "./image-index.ts";
import { findStored, mustFind, planRemoval, planSave } from "./image-lookup.ts";
import { LayerStore } from "./layers/layer-store.ts";
import { goArchitecture } from "./parse-image-config.ts";
import { withOrigin } from "./peers/tag-origin.ts";
import { familiarTag, parseReference } from "./reference.ts";
import {
  type PullerDeps,
  pullImage,
  type ResolvedReference,
  resolveReference,
} from "./registry/puller.ts";
import type { RegistrySettings } from "./registry/registry-settings.ts";
import { SharedWork } from "./shared-work.ts";

export interface ImageStoreOptions extends Partial<RegistrySettings> {
  readonly root: string;
  readonly log: Logger;
  readonly clock: Clock;
  readonly random?: Random;
  /** The folders of layers that containers use. They are kept even when no image needs them any more. */
  readonly usedLayerPaths?: () => Iterable<string>;
}

export interface PullOptions {
  /** Credentials, or the value of Docker's X-Registry-Auth header. */
  readonly auth?: RegistryAuth | string | undefined;
  /** "os/arch[/variant]"; the platform of this node when absent. */
  readonly platform?: string | undefined;
  readonly onProgress?: OnProgress;
  readonly signal?: AbortSignal;
}

/** Pulls, loads, stores and removes the images of a node. */
export class ImageStore {
  readonly #content: ContentStore;
  readonly #layers: LayerStore;
  readonly #indexPath: string;
  readonly #options: ImageStoreOptions;
  readonly #pullerDeps: PullerDeps;
  readonly #pulls = new SharedWork<Parameters<OnProgress>[0], Image>();
  readonly #mutex = new KeyedMutex();
  readonly #architecture = goArchitecture(process.arch);
  readonly #images = new Map<string, Image>();
  readonly #listeners = new Set<() => Promise<void>>();
  readonly #held = new Set<StoredImage>();
  #stored: readonly StoredImage[] = [];
  /** The number of open leases. While there is one, nothing is removed. */
  #leases = 0;
  /** Whether there may be unused content. */
  #hasGarbage = false;
  #collecting: Promise<void> | undefined;

  private constructor(options: ImageStoreOptions) {
    const { root, random = systemRandom, insecureRegistries = [] } = options;
    this.#options = options;
    this.#content = new ContentStore(root);
    this.#layers = new LayerStore(root, this.#content);
    this.#indexPath = join(root, "index.json");
    this.#pullerDeps = {
      ...options,
      content: this.#content,
      layers: this.#layers,
      random,
      insecureRegistries,
    };
  }

  /** Reads the stored images. Drops those with missing content. Throws DATA_LOSS when the index is damaged. */
  static async open(options: ImageStoreOptions): Promise<ImageStore> {
    await mkdir(options.root, { recursive: true, mode: 0o711 });
    const store = new ImageStore(options);
    await store.#content.open();
    await store.#layers.open();
    await store.#readIndex();
    return store;
  }

  /** All images, newest first. */
  list(): Image[] {
    return [...this.#images.values()].sort((a, b) => b.created.localeCompare(a.created));
  }

  /** The entries of the index, which name the blobs of each image. */
  storedImages(): readonly StoredImage[] {
    return this.#stored;
  }

  /** The blobs, for readers that can cope with their removal. Others use `withContent`. */
  get content(): ContentStore {
    return this.#content;
  }

  /** Each change of the index waits for `listener`, until the returned function is called. */
  onChange(listener: () => Promise<void>): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Finds an image by id, unique id prefix, name[:tag] or name@digest. */
  find(reference: string): Image | undefined {
    const stored = findStored(this.#stored, reference);
    return stored === undefined ? undefined : this.#images.get(stored.id);
  }

  /** The folders of an image's unpacked layers, topmost first. */
  layerPaths(image: Image): string[] {
    return image.layers.map((diffId) => this.#layers.path(diffId)).reverse();
  }

  /**
   * Loads the images of a `docker save` or OCI archive. Throws INVALID_ARGUMENT when it is neither, DATA_LOSS when it
   * is damaged, FAILED_PRECONDITION for another architecture, RESOURCE_EXHAUSTED when the disk is full.
   */
  async load(source: Readable, onProgress: OnProgress = () => {}): Promise<LoadedImage[]> {
    return await this.withContent(async (parts) => {
      const platform = { os: "linux", architecture: this.#architecture };
      const found = await readArchive(source, this.#content, platform);
      // All images are verified first, so that a damaged archive adds none.
      const unpacked: StoredImage[] = [];
      for (const archived of found) {
        unpacked.push(await unpackArchived(archived, this.#architecture, onProgress, parts));
      }
      const images: LoadedImage[] = [];
      for (const stored of unpacked) {
        images.push({ ...(await this.add(stored)), archiveNames: stored.tags });
      }
      return images;
    });
  }

  /** Pulls an image, or joins a running pull. Throws the errors of `RegistryClient` and `choosePlatform`. */
  async pull(text: string, options: PullOptions = {}): Promise<Image> {
    const reference = parseReference(text);
    const platform = parsePlatformText(options.platform, this.#architecture);
    const auth = resolveAuth(options.auth);
    const { onProgress = () => {}, signal } = options;
    // The credentials are part of the key, so that nobody gets an image through another user's login.
    const key = JSON.stringify([reference, platform, auth ?? null]);
    // SharedWork counts the listeners, so each caller needs its own.
    const listener: OnProgress = (progress) => onProgress(progress);
    const caller = { onProgress: listener, ...(signal === undefined ? {} : { signal }) };
    return await this.#pulls.run(key, caller, (report, shared) =>
      this.withContent(async () => {
        const pullOptions = { platform, onProgress: report, signal: shared };
        const login = auth === undefined ? {} : { auth };
        return await this.add(
          await pullImage(reference, { ...pullOptions, ...login }, this.#pullerDeps),
        );
      }),
    );
  }

  /** Asks the registry for the current digest of a reference. Throws the errors of `pull`. */
  async resolveDigest(
    text: string,
    auth?: RegistryAuth | string,
    signal?: AbortSignal,
  ): Promise<ResolvedReference> {
    const options = defined({ auth: resolveAuth(auth), signal });
    return await this.withContent((parts) =>
      resolveReference(parseReference(text), options, parts),
    );
  }

  /** Adds an image whose blobs are stored and whose layers are unpacked. Call it inside `withContent`. */
  async add(added: StoredImage, origin?: TagOrigin): Promise<Image> {
    const kind = added.digests.length === 0 ? "made" : "pulled";
    const tagged: TagOrigin = origin ?? { kind, atMs: this.#options.clock.now() };
    const layers = added.layers.map((layer) => this.#layers.measured(layer));
    await this.#change((images) =>
      withOrigin(withImage(images, { ...added, layers }), added.tags, tagged),
    );
    const image = this.#images.get(added.id);
    if (image === undefined) throw new ClusterError("ABORTED", `image ${added.id} was removed`);
    return image;
  }

  /** Changes the index entry of an image. Does nothing when the image has been removed. */
  async update(id: string, next: (image: StoredImage) => StoredImage): Promise<void> {
    await this.#change((images) => images.map((image) => (image.id === id ? next(image) : image)));
  }

  /** Moves or adds a tag to an image. Throws NOT_FOUND for an unknown image, INVALID_ARGUMENT for a wrong tag. */
  async tag(reference: string, target: string): Promise<void> {
    const name = parseReference(target);
    if (name.digest !== undefined) {
      throw new ClusterError("INVALID_ARGUMENT", `"${target}" is not a tag; leave out the digest`);
    }
    await this.#change((images) => {
      const { id } = mustFind(images, reference);
      const tag = familiarTag(name);
      const atMs = this.#options.clock.now();
      return withOrigin(withTag(images, id, tag), [tag], { kind: "made", atMs });
    });
  }

  /**
   * Removes a name of an image, and the image itself if that was its last name. Throws NOT_FOUND; FAILED_PRECONDITION
   * for an id with several names, unless forced. Layers are kept as long as a container uses them.
   */
  async remove(
    reference: string,
    options: { readonly force?: boolean } = {},
  ): Promise<{ untagged: string[]; deleted: string[] }> {
    const removed = { untagged: [] as string[], deleted: [] as string[] };
    await this.#change((images) => {
      const stored = mustFind(images, reference);
      const { untagged, kept } = planRemoval(stored, reference, options.force === true);
      removed.untagged.push(...untagged);
      if (kept === undefined) removed.deleted.push(stored.id);
      return images.flatMap((image) => (image.id === stored.id ? (kept ?? []) : [image]));
    });
    await this.collectGarbage();
    return removed;
  }

  /** Removes all images without a tag. */
  async prune(): Promise<{ deleted: string[]; reclaimedBytes: number }> {
    const deleted: string[] = [];
    let reclaimedBytes = 0;
    await this.#change((images) => {
      const untagged = images.filter((image) => image.tags.length === 0);
      for (const { id } of untagged) {
        deleted.push(id);
        reclaimedBytes += this.#images.get(id)?.sizeBytes ?? 0;
      }
      return images.filter((image) => image.tags.length > 0);
    });
    await this.collectGarbage();
    return { deleted, reclaimedBytes };
  }

  /** Writes images to an archive for `docker load` and OCI tools. Throws NOT_FOUND when one of them does not exist. */
  save(references: readonly string[]): Readable {
    return writeArchive(planSave(this.#stored, references), this.#content);
  }

  /**
   * Prevents the removal of unused content while `work` runs. This protects new content until it is in the index, and
   * the layers of an image until the container created from it is in `usedLayerPaths`. Leases may be nested.
   */
  async lease<T>(work: () => Promise<T>): Promise<T> {
    while (this.#collecting !== undefined) await this.#collecting;
    this.#leases += 1;
    try {
      return await work();
    } finally {
      this.#leases -= 1;
      if (this.#hasGarbage) void this.#tryCollect();
    }
  }

  /** Keeps the content of an image until `ended`, even if the image is removed. Throws NOT_FOUND. */
  hold(id: string, ended: AbortSignal): StoredImage {
    const held = { ...mustFind(this.#stored, id) };
    this.#held.add(held);
    ended.addEventListener("abort", () => {
      this.#held.delete(held);
      if (!this.#images.has(id)) void this.#tryCollect();
    });
    return held;
  }

  /** Removes unused blobs and layers: immediately, or at the end of the last lease. */
  async collectGarbage(): Promise<void> {
    this.#hasGarbage = true;
    // A collection that is running may have missed what has become unused since it began.
    while (this.#collecting !== undefined) await this.#collecting;
    if (this.#leases > 0 || !this.#hasGarbage) return;
    this.#hasGarbage = false;
    const collected = this.#collect();
    // Only the caller that started the collection gets its error.
    const done = (): void => {
      this.#collecting = undefined;
    };
    this.#collecting = collected.then(done, done);
    await collected;
  }

  /** Lets `work` read and write blobs and layers under a lease. Those that no image needs are removed afterwards. */
  async withContent<T>(work: (parts: PullerDeps) => Promise<T>): Promise<T> {
    return await this.lease(async () => {
      this.#hasGarbage = true;
      try {
        return await work(this.#pullerDeps);
      } catch (error) {
        throw withDiskFull(error, this.#options.root);
      }
    });
  }

  async #tryCollect(): Promise<void> {
    await this.collectGarbage().catch((err: unknown) =>
      this.#options.log.warn({ err }, "could not remove unused image content"),
    );
  }

  async #collect(): Promise<void> {
    const kept = [...this.#stored, ...this.#held];
    const blobs = blobsOf(kept);
    for (const name of await readdir(join(this.#options.root, "blobs"))) {
      const digest = `sha256:${name}`;
      if (!blobs.has(digest)) await this.#content.remove(digest);
    }
    const diffIds = kept.flatMap((image) => image.layers.map((layer) => layer.diffId));
    const used = new Set(this.#options.usedLayerPaths?.() ?? []);
    await this.#layers.removeExcept(new Set(diffIds), used);
  }

  // `next` runs under the lock and gets the current images, because they may have changed since the caller looked.
  async #change(next: (images: readonly StoredImage[]) => readonly StoredImage[]): Promise<void> {
    await this.#mutex.run("index", async () => {
      const stored = next(this.#stored);
      const images = new Map<string, Image>();
      for (const one of stored) images.set(one.id, await this.#imageOf(one));
      await writeIndex(this.#indexPath, stored);
      this.#setIndex(stored, images);
    });
    for (const listener of this.#listeners) await listener();
  }

  async #readIndex(): Promise<void> {
    const intact: StoredImage[] = [];
    const images = new Map<string, Image>();
    const listed = await readIndex(this.#indexPath);
    for (const stored of listed) {
      try {
        for (const layer of stored.layers) await this.#layers.restore(layer);
        images.set(stored.id, await this.#imageOf(stored));
        intact.push(stored);
      } catch (err) {
        const fields = { imageId: stored.id, tags: stored.tags, err };
        this.#options.log.warn(
          fields,
          "removed an image because its content is missing or damaged",
        );
      }
    }
    this.#setIndex(intact, images);
    // A killed daemon leaves unused content. That of a dropped image stays, because the next start may succeed.
    if (intact.length === listed.length) await this.#tryCollect();
  }

  #setIndex(stored: readonly StoredImage[], images: ReadonlyMap<string, Image>): void {
    this.#stored = stored;
    this.#images.clear();
    for (const [id, image] of images) this.#images.set(id, image);
  }

  async #imageOf(stored: StoredImage): Promise<Image> {
    const cached = this.#images.get(stored.id);
    const names = { repoTags: stored.tags, repoDigests: stored.digests };
    if (cached !== undefined) return { ...cached, ...names };
    return describeImage(stored, await this.#content.readBytes(stored.id));
  }
}

function resolveAuth(auth: RegistryAuth | string | undefined): RegistryAuth | undefined {
  return typeof auth === "string" ? parseRegistryAuth(auth) : auth;
}
