import { goArchitecture } from "../../base/architectures.ts";
import { withDeadline } from "../../base/async/deadline.ts";
import type { Clock } from "../../base/clock.ts";
import {
  ClusterError,
  errorMessage,
  failedPrecondition,
  isClusterError,
} from "../../base/errors.ts";
import type { Image, OnProgress } from "../../image/image.ts";
import type { StoredLayer, TagOrigin } from "../../image/image-index.ts";
import type { ImageStore } from "../../image/image-store.ts";
import { originOf } from "../../image/peers/tag-origin.ts";
import { familiarDigest, isDigest, parseReference } from "../../image/reference.ts";
import type { BuildSource, OnBuildOutput } from "../../model/images/build-request.ts";
import { imageKey } from "../../model/images/image-key.ts";
import {
  type Platform,
  parsePlatformText,
  platformDistance,
  platformText,
} from "../../model/images/image-platform.ts";
import type { PulledBases } from "./pulled-bases.ts";

/** The timeout for resolving a tag at its registry. Afterwards the build continues with the local image. */
const resolveTimeoutMs = 10_000;

/** A `FindInSwarm` result: the local image of this name must not be used, so pull it from the registry. */
export const mustPull = Symbol("must pull");

/**
 * If the image was built or tagged in the swarm, fetches it to this node and returns its id. Returns undefined if the
 * name should be resolved locally or at the registry. With `wantsNewest`, another node's tag may override the local
 * one.
 */
export type FindInSwarm = (
  name: string,
  wantsNewest: boolean,
  signal: AbortSignal,
) => Promise<string | typeof mustPull | undefined>;

/** An image that a Dockerfile names. */
export interface Base {
  readonly name: string;
  readonly platform: Platform;
  readonly image: Image;
  readonly layers: readonly StoredLayer[];
  /** Whether the image came from a registry. Otherwise a user created it, and expects builds to use it. */
  readonly isPulled: boolean;
  /** Whether the tag may have moved in the registry since. */
  readonly mayBeStale: boolean;
}

type BaseRequest = Pick<Base, "name" | "platform">;

export interface BaseImageDeps {
  readonly images: Pick<
    ImageStore,
    "find" | "isDamaged" | "pull" | "hold" | "resolveDigest" | "storedImages"
  >;
  readonly findInSwarm: FindInSwarm;
  readonly pulledBases: Pick<PulledBases, "get" | "set">;
  /** Whether the stack's last build used a different image of this name, possibly one built on another node. */
  readonly differsFromLastBuild: (base: Base) => boolean;
  /** Whether the stack itself built this image, under this name, for one of its services. */
  readonly isBuiltByStack: (name: string, id: string) => boolean;
  /** `--pull` */
  readonly pull: boolean;
  readonly login: BuildSource["login"];
  readonly onOutput: OnBuildOutput;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Aborted when the build ends. Until then the images' layers are retained, even if the images are removed. */
  readonly ended: AbortSignal;
}

/** Finds the base images of one build (decision 0083). */
export class BaseImages {
  readonly #deps: BaseImageDeps;
  readonly #found = new Map<string, Base>();
  /** The registries that have timed out, so that a build waits for each only once. */
  readonly #timeouts = new Map<string, ClusterError>();

  constructor(deps: BaseImageDeps) {
    this.#deps = deps;
  }

  /**
   * Uses the image from this node or the swarm, or else pulls it. Without `explicitPlatform`, the node's platform
   * applies.
   */
  async find(name: string, explicitPlatform: Platform | undefined): Promise<Base> {
    const key = `${name} ${platformText(explicitPlatform)}`;
    const base =
      this.#found.get(key) ??
      (await this.#find(
        { name, platform: explicitPlatform ?? platformOf("") },
        explicitPlatform !== undefined,
      ));
    this.#found.set(key, base);
    return base;
  }

  /** Re-resolves possibly stale tags at their registries, so that `find` returns current images. Failures only warn. */
  async refresh(): Promise<void> {
    const { onOutput, signal } = this.#deps;
    for (const [key, base] of this.#found) {
      try {
        if (base.mayBeStale) this.#found.set(key, await this.#pullIfMoved(base));
      } catch (error) {
        signal.throwIfAborted();
        await onOutput(
          `[Warning] cannot look for a newer ${base.name} than this node has: ${errorMessage(error)}\n`,
        );
      }
    }
  }

  async #find(requested: BaseRequest, hasExplicitPlatform: boolean): Promise<Base> {
    const { findInSwarm, differsFromLastBuild, pull, onOutput, signal } = this.#deps;
    const local = await this.#findLocal(requested);
    const wantsNewest = pull || (local !== undefined && differsFromLastBuild(local));
    const inSwarm = await findInSwarm(requested.name, wantsNewest, signal);
    if (inSwarm === mustPull) return await this.#pull(requested, { mayTag: true });
    const name = inSwarm ?? requested.name;
    // An image ID, such as that of an image from the swarm, cannot be pulled.
    const isImageId = isDigest(name);
    const base = inSwarm === undefined ? local : await this.#findLocal({ ...requested, name });
    if (base === undefined || (pull && !isImageId))
      return await this.#pull(requested, { mayTag: true });
    if (base.isPulled && this.#deps.images.isDamaged(base.image.id))
      return await this.#pull(requested, { mayTag: false });
    const found = { ...base, ...requested };
    if (matchesPlatform(base.image, requested.platform)) return found;
    const mismatch = `image ${base.image.repoTags[0] ?? name} is for ${base.image.architecture}, not for ${platformText(requested.platform)}`;
    if (hasExplicitPlatform && isImageId) throw failedPrecondition(mismatch);
    if (
      hasExplicitPlatform ||
      (base.isPulled && (await this.#registryHasPlatform(requested, mismatch)))
    )
      return await this.#pull(requested, { mayTag: false });
    await onOutput(`[Warning] ${mismatch}\n`);
    return { ...found, mayBeStale: false };
  }

  // Finds the image locally. The node's tag wins, unless a build has since pulled a newer image or a better platform
  // match.
  async #findLocal(requested: BaseRequest): Promise<Base | undefined> {
    const { images, pulledBases, isBuiltByStack } = this.#deps;
    const pulled = await pulledBases.get(baseKeyOf(requested));
    const tagged = images.find(requested.name);
    const origin = this.#originOf(requested.name);
    // An image that the stack built remains its base after being pushed, even if others push over the tag later.
    if (tagged && origin?.isPushed && isBuiltByStack(requested.name, tagged.id))
      return this.#holdLayers({ ...requested, image: tagged, isPulled: false, mayBeStale: false });
    const prefersTagged =
      tagged &&
      matchesPlatform(tagged, requested.platform) &&
      (origin?.atMs ?? 0) > (pulled?.atMs ?? 0);
    const newer = pulled && !prefersTagged ? images.find(pulled.id) : undefined;
    const image = newer ?? tagged;
    if (image === undefined) return undefined;
    const { digest } = imageKey(requested.name);
    const isNamedByTag = digest === "";
    const isNamedByRegistryDigest = !isNamedByTag && digest !== image.id;
    const isPulled = newer !== undefined || origin?.kind === "pulled" || isNamedByRegistryDigest;
    const mayBeStale = isNamedByTag && (isPulled || origin?.isPushed === true);
    return this.#holdLayers({ ...requested, image, isPulled, mayBeStale });
  }

  #originOf(name: string): TagOrigin | undefined {
    const { tag, digest } = imageKey(name);
    const stored = this.#deps.images.storedImages().find(({ tags }) => tags.includes(tag));
    return stored && digest === "" ? originOf(stored, tag) : undefined;
  }

  async #pullIfMoved(base: Base): Promise<Base> {
    const { digest } = await this.#resolveAtRegistry(base.name);
    const isSame = base.image.repoDigests.some((name) => name.endsWith(`@${digest}`));
    return isSame ? { ...base, mayBeStale: false } : await this.#pull(base, { mayTag: false });
  }

  // Whether the registry has the image for the requested platform. If not, the mismatched image is still useful for
  // copying files, or under emulation.
  async #registryHasPlatform({ name, platform }: BaseRequest, mismatch: string): Promise<boolean> {
    const { platforms } = await this.#resolveAtRegistry(name).catch((cause: unknown) => {
      this.#deps.signal.throwIfAborted();
      const message = `${mismatch}, and its registry cannot be asked for another: ${errorMessage(cause)}; try again, or name its platform with FROM --platform`;
      throw new ClusterError("UNAVAILABLE", message, { cause });
    });
    return platforms.some((candidate) => matchesPlatform(candidate, platform));
  }

  async #resolveAtRegistry(name: string): ReturnType<ImageStore["resolveDigest"]> {
    const { images, login, clock, signal } = this.#deps;
    const { registry } = parseReference(name);
    const timeout = this.#timeouts.get(registry);
    if (timeout !== undefined) throw timeout;
    const auth = await login(registry);
    const finished = new AbortController();
    const resolving = images.resolveDigest(name, auth, AbortSignal.any([signal, finished.signal]));
    try {
      return await withDeadline(clock, resolveTimeoutMs, "the registry", resolving);
    } catch (error) {
      if (isClusterError(error, "DEADLINE_EXCEEDED")) this.#timeouts.set(registry, error);
      throw error;
    } finally {
      finished.abort();
    }
  }

  async #pull({ name, platform }: BaseRequest, { mayTag }: { mayTag: boolean }): Promise<Base> {
    const { images, pulledBases, login, onOutput, clock, signal } = this.#deps;
    const reference = parseReference(name);
    const auth = await login(reference.registry);
    await onOutput(`Pulling ${name}\n`);
    const onProgress: OnProgress = ({ status }) => {
      if (status.startsWith("Retrying in")) void onOutput(`${status}\n`);
    };
    // Pulling by digest leaves the node's tag, which containers use, where it is.
    const getsTag = mayTag && matchesPlatform(platform, platformOf(""));
    const source = getsTag
      ? name
      : familiarDigest(reference, (await images.resolveDigest(name, auth, signal)).digest);
    const image = await images.pull(source, {
      auth,
      platform: platformText(platform),
      onProgress,
      signal,
    });
    const base = this.#holdLayers({ name, platform, image, isPulled: true, mayBeStale: false });
    await pulledBases.set(baseKeyOf(base), { id: image.id, atMs: clock.now() });
    return base;
  }

  #holdLayers(base: Omit<Base, "layers">): Base {
    return { ...base, layers: this.#deps.images.hold(base.image.id, this.#deps.ended).layers };
  }
}

/** A canonical key for a base image's name and platform. */
export function baseKeyOf({ name, platform }: BaseRequest): string {
  const { tag, digest } = imageKey(name);
  return `${tag}@${digest} ${platformText(platform)}`;
}

/** Parses a platform; "" means this node's platform. Throws INVALID_ARGUMENT. */
export function platformOf(text: string): Platform {
  return parsePlatformText(text, goArchitecture(process.arch));
}

function matchesPlatform(image: Platform, requested: Platform): boolean {
  return (
    image.architecture === "" ||
    platformDistance({ ...image, os: requested.os }, requested) !== undefined
  );
}
