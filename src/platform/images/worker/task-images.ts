import type { Transfer } from "../../../api/syntax/pull-note.ts";
import type { Clock } from "../../../base/clock.ts";
import {
  ClusterError,
  errorMessage,
  isClusterError,
  isDiskFailure,
  isShortage,
} from "../../../base/errors.ts";
import type { Logger } from "../../../base/log.ts";
import type { ImageCatalogClient } from "../../../gen/skep/ImageCatalog.ts";
import type { LocateImageRequestInput } from "../../../gen/skep/LocateImageRequest.ts";
import type { LocateImageResponse } from "../../../gen/skep/LocateImageResponse.ts";
import type { Image, ImageProgress, OnProgress } from "../../../image/image.ts";
import type { TagOrigin } from "../../../image/image-index.ts";
import { mustFind } from "../../../image/image-lookup.ts";
import type { ImageStore } from "../../../image/image-store.ts";
import type { VerifiedOffer } from "../../../image/peers/image-offer.ts";
import { IncomingImage } from "../../../image/peers/incoming-image.ts";
import { originOf } from "../../../image/peers/tag-origin.ts";
import { familiarDigest, parseReference } from "../../../image/reference.ts";
import { isLoginRefused } from "../../../image/registry/registry-errors.ts";
import {
  lookupRetryTimeoutMs,
  transferRetryTimeoutMs,
} from "../../../image/registry/retry-budget.ts";
import { SharedWork } from "../../../image/shared-work.ts";
import { imageKey } from "../../../model/images/image-key.ts";
import type { UnaryApi } from "../../../rpc/api.ts";
import type { ChannelPool } from "../../../rpc/channel-pool.ts";
import { fetchFromPeers } from "./peer-fetch.ts";

export interface TaskImagesDeps {
  readonly images: ImageStore;
  readonly catalog: Pick<UnaryApi<ImageCatalogClient>, "locateImage" | "abandonFetch">;
  /** Opens the connections of one fetch. */
  readonly openPeers: () => Pick<ChannelPool, "unary" | "serverStream" | "stop">;
  /** Called when an entry is added to or removed from `transfers`. */
  readonly onTransfers: () => void;
  readonly clock: Clock;
  readonly log: Logger;
}

interface FetchRequest {
  readonly reference: string;
  readonly auth: string | undefined;
  readonly signal: AbortSignal;
  readonly onProgress: OnProgress;
}

interface Logins {
  /** Registry credentials delegated through the leader. */
  readonly delegated: string | undefined;
  /** Registry credentials stored with the service. */
  readonly stored: string | undefined;
}

/** Gets the images of tasks: from this node, else from other nodes, else from their registries. */
export class TaskImages {
  readonly #deps: TaskImagesDeps;
  readonly #fetches = new SharedWork<never, Image>();
  readonly #incoming = new Map<string, IncomingImage>();
  readonly #transfers = new Map<string, Transfer>();

  constructor(deps: TaskImagesDeps) {
    this.#deps = deps;
  }

  /** The image that is being fetched for a reference. */
  incoming(reference: string): IncomingImage | undefined {
    return this.#incoming.get(reference);
  }

  /** The progress of running downloads, by image reference. */
  get transfers(): ReadonlyMap<string, Transfer> {
    return this.#transfers;
  }

  /** Whether any node has the image. Throws ABORTED if the leader does not respond. */
  async isInCluster(reference: string): Promise<boolean> {
    if (this.#deps.images.find(reference) !== undefined) return true;
    return (await this.#locate({ reference, isInquiry: true })).holders.length > 0;
  }

  /**
   * Returns the image, fetching it if needed. Throws ABORTED if the task should retry. All other errors except disk
   * failures say "No such image", as in Docker.
   */
  async obtain(reference: string, registryAuth: string, signal: AbortSignal): Promise<Image> {
    const { images, log } = this.#deps;
    const { tag, digest } = imageKey(reference);
    const local = images.find(reference);
    // A tag copied from another node may have been rebuilt since, so it has to be checked with the leader.
    const isPinned = digest !== "";
    if (local !== undefined && (isPinned || this.#tagOriginOf(tag) !== "copied")) return local;
    const caller = { onProgress: () => {}, signal };
    try {
      return await this.#fetches.run(`${reference} ${registryAuth}`, caller, (_, sharedSignal) =>
        this.#fetch({
          reference,
          auth: registryAuth || undefined,
          signal: sharedSignal,
          onProgress: (progress) => this.#recordProgress(reference, progress),
        }).finally(() => {
          if (this.#transfers.delete(reference)) this.#deps.onTransfers();
        }),
      );
    } catch (error) {
      if (signal.aborted || isClusterError(error, "ABORTED") || isDiskFailure(error)) throw error;
      const reason = errorMessage(error);
      log.warn({ image: reference, err: reason }, "could not pull an image");
      const code = isClusterError(error) && error.code !== "UNAVAILABLE" ? error.code : "NOT_FOUND";
      throw new ClusterError(code, `No such image: ${reference} (${reason})`, { cause: error });
    }
  }

  #recordProgress(reference: string, { image }: ImageProgress): void {
    if (image === undefined) return;
    const latestAtMs = this.#deps.clock.monotonic();
    const before = this.#transfers.get(reference);
    const first = before ?? { firstBytes: image.doneBytes, firstAtMs: latestAtMs };
    this.#transfers.set(reference, { ...first, ...image, latestAtMs });
    if (before === undefined) this.#deps.onTransfers();
  }

  async #fetch(request: FetchRequest): Promise<Image> {
    const { images, catalog, log } = this.#deps;
    const { reference, auth, signal, onProgress } = request;
    const firstLookup = await this.#locate({ reference });
    const logins = { delegated: firstLookup.registryAuth || undefined, stored: auth };
    const pull = (name: string) =>
      withLogin(logins, (login) =>
        images.pull(name, { auth: login, signal, onProgress, isForTask: true }),
      );
    const registryDigest = await this.#resolveAtRegistry(request, firstLookup, logins);
    const located = registryDigest
      ? await this.#locate({ reference, digest: registryDigest })
      : firstLookup;
    // Without a digest, other nodes cannot be asked for the image.
    if (located.digest === "") return await pull(reference);
    const { digest } = located;
    const pinned = imageKey(reference).digest === "" ? `${reference}@${digest}` : reference;
    const local = images.find(reference);
    if (local !== undefined && local === images.find(pinned)) return local;
    try {
      if (located.holders.length > 0) return await this.#receive(request, located);
    } catch (error) {
      // Best effort: if this fails, the leader merely keeps directing some nodes here for the image.
      catalog.abandonFetch({ digest }).catch(() => {});
      const isDiskProblem = isShortage(error) || isDiskFailure(error);
      if (signal.aborted || located.isClusterOnly || isDiskProblem) throw error;
      const fields = { image: reference, err: errorMessage(error) };
      log.warn(fields, "no node delivered an image; pulling it from its registry");
    }
    if (located.tag === null) return await pull(reference);
    // Pull by digest, since the tag may point to a different image in the registry than in the cluster.
    const { id } = await pull(pinned);
    return await this.#add(reference, located, mustFind(images.storedImages(), id));
  }

  /** Resolves a tag at its registry if the leader has no trusted digest for it. Otherwise returns undefined. */
  async #resolveAtRegistry(
    { reference, signal }: FetchRequest,
    { digest, holders, isUntrusted, pulledDigest }: LocateImageResponse,
    logins: Logins,
  ): Promise<string | undefined> {
    const { images, log } = this.#deps;
    const resolve = async (abortSignal: AbortSignal, timeoutMs: number) =>
      (
        await withLogin(logins, (login) =>
          images.resolveDigest(reference, login, abortSignal, timeoutMs),
        )
      ).digest;
    const isHeldButUnresolved = digest === "" && holders.length > 0;
    if (isHeldButUnresolved) {
      return await resolve(signal, transferRetryTimeoutMs).catch((error: unknown) => {
        if (!pulledDigest || signal.aborted) throw error;
        const fields = { image: reference, err: errorMessage(error) };
        log.warn(
          fields,
          "a registry does not resolve a tag; taking the image that another node has pulled",
        );
        return pulledDigest;
      });
    }
    if (!isUntrusted) return undefined;
    const shortDeadline = AbortSignal.any([signal, AbortSignal.timeout(lookupRetryTimeoutMs)]);
    return await resolve(shortDeadline, lookupRetryTimeoutMs).catch(() => undefined);
  }

  async #locate(request: LocateImageRequestInput): Promise<LocateImageResponse> {
    try {
      return await this.#deps.catalog.locateImage(request);
    } catch (cause) {
      const text = `cannot ask the leader for image ${request.reference}: ${errorMessage(cause)}`;
      throw new ClusterError("ABORTED", text, { cause });
    }
  }

  async #receive(
    { reference, signal, onProgress }: FetchRequest,
    located: LocateImageResponse,
  ): Promise<Image> {
    const { images, catalog, clock, log } = this.#deps;
    const { digest } = located;
    return await images.withContent(async (parts) => {
      const incoming = new IncomingImage(parts, onProgress);
      const peers = this.#deps.openPeers();
      this.#incoming.set(reference, incoming);
      try {
        const { documents: _, ...image } = await fetchFromPeers(reference, located, {
          incoming,
          peers,
          signal,
          clock,
          log,
          locate: async (failedNodeIds) =>
            (await catalog.locateImage({ reference, digest, failedNodeIds })).sources,
          knownLayers: () =>
            images
              .storedImages()
              .flatMap(({ layers }) => layers)
              .filter((layer) => !images.layers.isDamaged(layer)),
        });
        const fields = { image: reference, bytes: incoming.receivedBytes };
        log.info(fields, "fetched an image from other nodes");
        return await this.#add(reference, located, image);
      } finally {
        if (this.#incoming.get(reference) === incoming) this.#incoming.delete(reference);
        peers.stop();
        await incoming.close();
      }
    });
  }

  /** Stores and tags the image as a pull would. Never overwrites a tag that this node built or pulled itself. */
  async #add(
    reference: string,
    { digest, tag: clusterTag }: LocateImageResponse,
    image: Omit<VerifiedOffer, "documents">,
  ): Promise<Image> {
    const { images } = this.#deps;
    const key = imageKey(reference);
    const digests = digest === image.id ? [] : [familiarDigest(parseReference(reference), digest)];
    const currentOrigin = this.#tagOriginOf(key.tag);
    const mayTag = currentOrigin === undefined || currentOrigin === "copied";
    const isPinned = key.digest !== "";
    const needsTag = clusterTag !== null || !isPinned;
    const tags = mayTag && needsTag ? [key.tag] : [];
    const origin =
      clusterTag === null
        ? undefined
        : ({ kind: "copied", atMs: clusterTag.atMs, isPushed: clusterTag.isPushed } as const);
    return await images.add({ ...image, tags, digests }, { origin, isForTask: true });
  }

  #tagOriginOf(tag: string): TagOrigin["kind"] | undefined {
    const image = this.#deps.images.storedImages().find(({ tags }) => tags.includes(tag));
    return image === undefined ? undefined : originOf(image, tag).kind;
  }
}

// Try the delegated login first, as it is fresher. Fall back to the stored one, which may have more permissions.
async function withLogin<T>(
  { delegated, stored }: Logins,
  send: (login: string | undefined) => Promise<T>,
): Promise<T> {
  try {
    return await send(delegated ?? stored);
  } catch (error) {
    if (!delegated || !stored || delegated === stored || !isLoginRefused(error)) throw error;
    return await send(stored);
  }
}
