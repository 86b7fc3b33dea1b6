import type { Transfer } from "../../../api/syntax/pull-note.ts";
import { timeoutSignal } from "../../../base/async/timeout-signal.ts";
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
import { briefPatienceMs, transferPatienceMs } from "../../../image/registry/patience.ts";
import { isLoginRefused } from "../../../image/registry/registry-errors.ts";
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
  /** Called when `transfers` has got or lost an entry. */
  readonly onTransfers: () => void;
  readonly clock: Clock;
  readonly log: Logger;
}

interface Wanted {
  readonly reference: string;
  readonly auth: string | undefined;
  readonly signal: AbortSignal;
  readonly onProgress: OnProgress;
}

interface Logins {
  readonly lent: string | undefined;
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

  /** How far the images are whose layers are arriving, by reference. */
  get transfers(): ReadonlyMap<string, Transfer> {
    return this.#transfers;
  }

  /** Whether this node or another has an image. Throws ABORTED when the leader does not say. */
  async isInCluster(reference: string): Promise<boolean> {
    if (this.#deps.images.find(reference) !== undefined) return true;
    return ((await this.#locate({ reference, isInquiry: true }))?.holders.length ?? 0) > 0;
  }

  /** Throws ABORTED when the task should try again. Any error but the disk's says "No such image", as in Docker. */
  async obtain(reference: string, registryAuth: string, signal: AbortSignal): Promise<Image> {
    const { images, log } = this.#deps;
    const { tag, digest } = imageKey(reference);
    const local = images.find(reference);
    // A copied tag is outdated as soon as it is made again on another node.
    if (local !== undefined && (digest !== "" || this.#kindOf(tag) !== "copied")) return local;
    const caller = { onProgress: () => {}, signal };
    try {
      return await this.#fetches.run(`${reference} ${registryAuth}`, caller, (_, shared) =>
        this.#fetch({
          reference,
          auth: registryAuth || undefined,
          signal: shared,
          onProgress: (progress) => this.#measure(reference, progress),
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

  #measure(reference: string, { image }: ImageProgress): void {
    if (image === undefined) return;
    const latestAtMs = this.#deps.clock.monotonic();
    const before = this.#transfers.get(reference);
    const first = before ?? { firstBytes: image.doneBytes, firstAtMs: latestAtMs };
    this.#transfers.set(reference, { ...first, ...image, latestAtMs });
    if (before === undefined) this.#deps.onTransfers();
  }

  async #fetch(wanted: Wanted): Promise<Image> {
    const { images, catalog, log } = this.#deps;
    const { reference, auth, signal, onProgress } = wanted;
    const first = await this.#locate({ reference });
    const logins = { lent: first?.registryAuth || undefined, stored: auth };
    const pull = (name: string) =>
      withLogin(logins, (login) =>
        images.pull(name, { auth: login, signal, onProgress, isForTask: true }),
      );
    const meant = first && (await this.#askRegistry(wanted, first, logins));
    const located = meant ? await this.#locate({ reference, digest: meant }) : first;
    if (!located?.digest) return await pull(reference);
    const { digest } = located;
    const pinned = imageKey(reference).digest === "" ? `${reference}@${digest}` : reference;
    const local = images.find(reference);
    if (local !== undefined && local === images.find(pinned)) return local;
    try {
      if (located.holders.length > 0) return await this.#receive(wanted, located);
    } catch (error) {
      // If this call fails, the leader sends some nodes here in vain.
      catalog.abandonFetch({ digest }).catch(() => {});
      if (signal.aborted || located.isClusterOnly || isShortage(error) || isDiskFailure(error))
        throw error;
      const fields = { image: reference, err: errorMessage(error) };
      log.warn(fields, "no node delivered an image; pulling it from its registry");
    }
    if (located.tag === null) return await pull(reference);
    // The registry's tag may mean another image than the cluster's.
    const { id } = await pull(pinned);
    return await this.#add(reference, located, mustFind(images.storedImages(), id));
  }

  /** The digest of a tag that other nodes have, if the leader's answer leaves that to the registry. */
  async #askRegistry(
    { reference, signal }: Wanted,
    { digest, holders, isUntrusted, pulledDigest }: LocateImageResponse,
    logins: Logins,
  ): Promise<string | undefined> {
    const { images, log } = this.#deps;
    const resolve = async (until: AbortSignal, patienceMs: number) =>
      (
        await withLogin(logins, (login) =>
          images.resolveDigest(reference, login, until, patienceMs),
        )
      ).digest;
    if (digest === "" && holders.length > 0) {
      return await resolve(signal, transferPatienceMs).catch((error: unknown) => {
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
    const soon = AbortSignal.any([signal, timeoutSignal(briefPatienceMs)]);
    return await resolve(soon, briefPatienceMs).catch(() => undefined);
  }

  /** Undefined when the leader does not share images. */
  async #locate(request: LocateImageRequestInput): Promise<LocateImageResponse | undefined> {
    try {
      return await this.#deps.catalog.locateImage(request);
    } catch (cause) {
      if (isClusterError(cause, "UNIMPLEMENTED")) return undefined;
      const text = `cannot ask the leader for image ${request.reference}: ${errorMessage(cause)}`;
      throw new ClusterError("ABORTED", text, { cause });
    }
  }

  async #receive(
    { reference, signal, onProgress }: Wanted,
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

  /** Names the image as a pull would. A tag that was made in the cluster is copied, unless this node has its own. */
  async #add(
    reference: string,
    { digest, tag: made }: LocateImageResponse,
    image: Omit<VerifiedOffer, "documents">,
  ): Promise<Image> {
    const { images } = this.#deps;
    const key = imageKey(reference);
    const digests = digest === image.id ? [] : [familiarDigest(parseReference(reference), digest)];
    const mayTag = (this.#kindOf(key.tag) ?? "copied") === "copied";
    const tags = mayTag && (made !== null || key.digest === "") ? [key.tag] : [];
    const origin =
      made === null
        ? undefined
        : ({ kind: "copied", atMs: made.atMs, isPushed: made.isPushed } as const);
    return await images.add({ ...image, tags, digests }, { origin, isForTask: true });
  }

  #kindOf(tag: string): TagOrigin["kind"] | undefined {
    const image = this.#deps.images.storedImages().find(({ tags }) => tags.includes(tag));
    return image === undefined ? undefined : originOf(image, tag).kind;
  }
}

// The lent login is the fresher one, but the stored one may have more rights.
async function withLogin<T>(
  { lent, stored }: Logins,
  ask: (login: string | undefined) => Promise<T>,
): Promise<T> {
  try {
    return await ask(lent ?? stored);
  } catch (error) {
    if (!lent || !stored || lent === stored || !isLoginRefused(error)) throw error;
    return await ask(stored);
  }
}
