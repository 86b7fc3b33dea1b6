import { join } from "node:path";
import type { Readable } from "node:stream";
import { goArchitecture } from "../base/architectures.ts";
import { makeFolderDurably } from "../base/atomic-file.ts";
import type { Clock } from "../base/clock.ts";
import { defined } from "../base/defined.ts";
import { ClusterError, invalidArgument } from "../base/errors.ts";
import type { Logger } from "../base/log.ts";
import { type Random, systemRandom } from "../base/random.ts";
import type { RemoteImage } from "../model/images/image-config.ts";
import { parsePlatformText } from "../model/images/image-platform.ts";
import { parseRegistryAuth, type RegistryAuth } from "../model/images/registry-auth.ts";
import { readArchive } from "./archive/archive-reader.ts";
import { writeArchive } from "./archive/archive-writer.ts";
import { unpackArchived } from "./archive/unpack-archived.ts";
import { ContentStore } from "./content-store.ts";
import { explainDiskFull } from "./disk-full.ts";
import { ActiveDownloads } from "./downloads/active-downloads.ts";
import { GarbageCollector } from "./garbage-collector.ts";
import type { Image, LoadedImage, OnProgress } from "./image.ts";
import {
  type StoredImage,
  type TagOrigin,
  withImage,
  withoutList,
  withTag,
} from "./image-index.ts";
import { ImageList } from "./image-list.ts";
import { findStored, mustFind, planRemoval, planSave } from "./image-lookup.ts";
import { ImageMaintenance } from "./image-maintenance.ts";
import { LayerStore } from "./layer-store.ts";
import { withOrigin } from "./peers/tag-origin.ts";
import { familiarTag, parseReference } from "./reference.ts";
import { KnownManifests } from "./registry/known-manifests.ts";
import {
  inspectReference,
  type PullerDeps,
  pullImage,
  type ResolvedReference,
  resolveReference,
} from "./registry/puller.ts";
import type { RegistryDeps, RegistrySettings } from "./registry/registry-settings.ts";
import { lookupRetryTimeoutMs } from "./registry/retry-budget.ts";
import { SharedWork } from "./shared-work.ts";
import { isSpare } from "./spare-images.ts";
import { StepCache } from "./step-cache.ts";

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
  /** Set for automatic pulls. Unlike an image that a user pulled, this one may be garbage-collected. */
  readonly isForTask?: boolean;
}

/** Pulls, loads, stores and removes the images of a node. */
export class ImageStore {
  readonly maintenance: ImageMaintenance;
  /** The build cache. */
  readonly steps: StepCache;
  readonly #content: ContentStore;
  readonly #layers: LayerStore;
  readonly #list: ImageList;
  readonly #garbage: GarbageCollector;
  readonly #options: ImageStoreOptions;
  readonly #pullerDeps: PullerDeps;
  readonly #pulls = new SharedWork<Parameters<OnProgress>[0], Image>();
  readonly #architecture = goArchitecture(process.arch);

  private constructor(options: ImageStoreOptions) {
    const { root, random = systemRandom, insecureRegistries = [] } = options;
    this.#options = options;
    this.#content = new ContentStore(root);
    this.#layers = new LayerStore(root, this.#content);
    const deps = { ...options, content: this.#content, layers: this.#layers };
    this.#list = new ImageList(join(root, "index.json"), deps);
    this.steps = new StepCache(join(root, "steps.json"), deps);
    this.#garbage = new GarbageCollector({
      ...deps,
      images: () => [...this.#list.stored, ...this.#list.unreadable],
      cachedLayers: () => this.steps.layers(),
    });
    this.maintenance = new ImageMaintenance({ ...deps, list: this.#list, garbage: this.#garbage });
    this.#pullerDeps = {
      ...deps,
      downloads: new ActiveDownloads(this.#content),
      manifests: new KnownManifests(this.#content),
      random,
      insecureRegistries,
    };
  }

  /** Reads the stored images. Drops those with missing content. Throws DATA_LOSS when the index is damaged. */
  static async open(options: ImageStoreOptions): Promise<ImageStore> {
    await makeFolderDurably(options.root, 0o711);
    const store = new ImageStore(options);
    await store.#content.open();
    await store.#layers.open();
    await store.steps.open();
    const { dropped } = await store.#list.read();
    // Unreferenced content may be half written, so remove it. Keep that of dropped images, to retry them at the next
    // start.
    await store.#garbage.tryCollect(dropped);
    return store;
  }

  /** All images, newest first. */
  list(): Image[] {
    return [...this.#list.images.values()].sort((a, b) => b.created.localeCompare(a.created));
  }

  /** The entries of the index, which name the blobs of each image. */
  storedImages(): readonly StoredImage[] {
    return this.#list.stored;
  }

  /** Direct access to blobs, without protection from garbage collection. Use `withContent` if that is needed. */
  get content(): ContentStore {
    return this.#content;
  }

  /** The proxies and certificates of this node, for the downloads of builds. */
  get registryDeps(): RegistryDeps {
    return this.#pullerDeps;
  }

  /** The unpacked layers, for builds. */
  get layers(): LayerStore {
    return this.#layers;
  }

  /** Registers a listener, which every index change awaits. Returns a function that unsubscribes. */
  onChange(listener: () => Promise<void>): () => void {
    return this.#list.onChange(listener);
  }

  /** Finds an image by id, unique id prefix, name[:tag] or name@digest. */
  find(reference: string): Image | undefined {
    const stored = findStored(this.#list.stored, reference);
    return stored === undefined ? undefined : this.#list.images.get(stored.id);
  }

  /** Whether a read has found one of the image's layers damaged. */
  isDamaged(reference: string): boolean {
    const layers = findStored(this.#list.stored, reference)?.layers ?? [];
    return layers.some((layer) => this.#layers.isDamaged(layer));
  }

  /** The folders of an image's unpacked layers, topmost first. Marks the image as recently used. */
  layerPaths(image: Image): string[] {
    this.maintenance.touch(image.id);
    return image.layers.map((diffId) => this.#layers.path(diffId)).reverse();
  }

  /** Like `layerPaths`, but for an index entry, and without marking the image as used. */
  foldersOf({ layers }: StoredImage): string[] {
    return layers.map(({ diffId }) => this.#layers.path(diffId)).reverse();
  }

  /**
   * Loads the images of a `docker save` or OCI archive. Throws INVALID_ARGUMENT when it is neither, DATA_LOSS when it
   * is damaged, FAILED_PRECONDITION for another architecture, RESOURCE_EXHAUSTED when the disk is full.
   */
  async load(source: Readable, onProgress: OnProgress = () => {}): Promise<LoadedImage[]> {
    return await this.withContent(async (deps) => {
      const platform = { os: "linux", architecture: this.#architecture };
      const found = await readArchive(source, deps, platform);
      // All images are verified first, so that a damaged archive adds none.
      const unpacked: StoredImage[] = [];
      for (const archived of found) {
        unpacked.push(await unpackArchived(archived, this.#architecture, onProgress, deps));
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
    const { onProgress = () => {}, signal, isForTask = false } = options;
    // The credentials are part of the key, so that nobody gets an image through another user's login.
    const key = JSON.stringify([reference, platform, auth ?? null, isForTask]);
    // SharedWork counts the listeners, so each caller needs its own.
    const listener: OnProgress = (progress) => onProgress(progress);
    const caller = { onProgress: listener, ...defined({ signal }) };
    return await this.#pulls.run(key, caller, (report, sharedSignal) =>
      this.withContent(async (deps) => {
        const request = { platform, auth, onProgress: report, signal: sharedSignal };
        return await this.add(await pullImage(reference, request, deps), { isForTask });
      }),
    );
  }

  /** Asks the registry for the current digest of a reference. Throws the errors of `pull`. */
  async resolveDigest(
    text: string,
    auth?: RegistryAuth | string,
    signal?: AbortSignal,
    timeoutMs = lookupRetryTimeoutMs,
  ): Promise<ResolvedReference> {
    const options = defined({ auth: resolveAuth(auth), signal, timeoutMs });
    return await this.withContent((deps) => resolveReference(parseReference(text), options, deps));
  }

  /** Reads an image without pulling it; undefined if it lacks the architecture. Throws the errors of `pull`. */
  async inspectRemote(
    text: string,
    architecture: string,
    auth?: RegistryAuth,
    signal?: AbortSignal,
  ): Promise<RemoteImage | undefined> {
    const options = defined({ auth, signal, timeoutMs: lookupRetryTimeoutMs });
    return await this.withContent((deps) =>
      inspectReference(parseReference(text), { os: "linux", architecture }, options, deps),
    );
  }

  /** Adds an image whose blobs are stored and whose layers are unpacked. Call it inside `withContent`. */
  async add(
    added: StoredImage,
    { origin, isForTask = false }: { origin?: TagOrigin | undefined; isForTask?: boolean } = {},
  ): Promise<Image> {
    // Only an image from a registry has repository digests.
    const kind = added.digests.length === 0 ? "made" : "pulled";
    const tagOrigin: TagOrigin = origin ?? { kind, atMs: this.#options.clock.now(), isForTask };
    const layers = added.layers.map((layer) => this.#layers.withFileBytes(layer));
    await this.#layers.flush();
    await this.#list.change((images) => {
      const existing = images.find(({ id }) => id === added.id);
      const entry = {
        ...added,
        layers,
        // A spare image may be garbage-collected. Fetching an image for a task must not make a user's image spare.
        isSpare: isForTask && (existing === undefined || isSpare(existing)),
      };
      return withOrigin(withImage(images, entry), added.tags, tagOrigin);
    });
    const image = this.#list.images.get(added.id);
    if (image === undefined) throw new ClusterError("ABORTED", `image ${added.id} was removed`);
    return image;
  }

  /** Changes the index entry of an image. Does nothing when the image has been removed. */
  async update(id: string, next: (image: StoredImage) => StoredImage): Promise<void> {
    await this.#list.change((images) =>
      images.map((image) => (image.id === id ? next(image) : image)),
    );
  }

  /** Moves or adds a tag to an image. Throws NOT_FOUND for an unknown image, INVALID_ARGUMENT for a wrong tag. */
  async tag(reference: string, target: string): Promise<void> {
    const name = parseReference(target);
    if (name.digest !== undefined) {
      throw invalidArgument(`"${target}" is not a tag; leave out the digest`);
    }
    await this.#list.change((images) => {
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
    await this.#list.change((images) => {
      const stored = mustFind(images, reference);
      const { untagged, remaining } = planRemoval(stored, reference, options.force === true);
      removed.untagged.push(...untagged);
      if (remaining === undefined) removed.deleted.push(stored.id);
      return images.flatMap((image) => (image.id === stored.id ? (remaining ?? []) : [image]));
    });
    await this.collectGarbage();
    return removed;
  }

  /** Writes images to an archive for `docker load` and OCI tools. Throws NOT_FOUND when one of them does not exist. */
  save(references: readonly string[], { onePlatform } = { onePlatform: false }): Readable {
    const { stored } = this.#list;
    const planned = planSave(onePlatform ? stored.map(withoutList) : stored, references);
    const ended = new AbortController();
    for (const { image } of planned) this.#garbage.hold(image, ended.signal);
    return writeArchive(planned, this.#content).once("close", () => ended.abort());
  }

  /**
   * Prevents the removal of unused content while `work` runs. This protects new content until it is in the index, and
   * the layers of an image until the container created from it is in `usedLayerPaths`. Leases may be nested.
   */
  async lease<T>(work: () => Promise<T>): Promise<T> {
    return await this.#garbage.lease(work);
  }

  /** Whether a pull, a load or a build may be under way. */
  get isBusy(): boolean {
    return this.#garbage.isBusy;
  }

  /** Protects an image's content until `ended` aborts, even if the image is removed. Throws NOT_FOUND. */
  hold(id: string, ended: AbortSignal): StoredImage {
    return this.#garbage.hold(mustFind(this.#list.stored, id), ended);
  }

  /** Removes unused blobs and layers: immediately, or at the end of the last lease. */
  async collectGarbage(): Promise<void> {
    await this.#garbage.collect();
  }

  /** Runs `work` with access to blobs and layers, under a lease. Unreferenced content is collected afterwards. */
  async withContent<T>(work: (deps: PullerDeps) => Promise<T>): Promise<T> {
    return await this.lease(async () => {
      this.#garbage.scheduleCollection();
      try {
        return await work(this.#pullerDeps);
      } catch (error) {
        const explained = explainDiskFull(error, this.#options.root);
        if (explained !== error) this.maintenance.noteFullDisk();
        throw explained;
      }
    });
  }
}

function resolveAuth(auth: RegistryAuth | string | undefined): RegistryAuth | undefined {
  return typeof auth === "string" ? parseRegistryAuth(auth) : auth;
}
