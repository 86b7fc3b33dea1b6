import type { Duplex, Readable } from "node:stream";
import { ignoreFileBytesMax } from "../../base/file-selection/dockerignore.ts";
import type { WantedFiles } from "../../base/file-selection/match-source.ts";
import type { OfferedFolder } from "./offered-folder.ts";
import type { RegistryAuth } from "./registry-auth.ts";

/** The settings of one build of an image. An empty text or 0 means that a setting is not given. */
export interface BuildRequest {
  /** The path of the Dockerfile in the context. */
  readonly dockerfile: string;
  /** Whether the client has added the Dockerfile to the context, so that COPY must not see it. */
  readonly isDockerfileAdded: boolean;
  readonly tags: readonly string[];
  readonly target: string;
  readonly platform: string;
  readonly buildArgs: Readonly<Record<string, string>>;
  readonly labels: Readonly<Record<string, string>>;
  readonly noCache: boolean;
  /** The stages that are built without the cache even if `noCache` is false. */
  readonly noCacheStages: readonly string[];
  /** Whether base images are pulled even if this node has them. */
  readonly pull: boolean;
  readonly networkMode: string;
  /** "name:address" */
  readonly extraHosts: readonly string[];
  readonly limits: BuildLimits;
  /** What `--build-context` and `additional_contexts` give, by name. */
  readonly contexts: Readonly<Record<string, NamedContext>>;
  /** Who has asked for the build. The contexts of each user are kept apart. */
  readonly user?: string;
  /** Whether a manager has sent the build to this node, which may then fetch base images as a manager does. */
  readonly isSent?: boolean;
  readonly deploy?: DeployBuild;
  /** The stack of a user who may only deploy. Its steps share no cache with others, and cannot use the host's network. */
  readonly limitedTo?: string;
}

/** An image, or a folder that the client offers under the context's name. */
export type NamedContext =
  | { readonly kind: "image"; readonly name: string }
  | { readonly kind: "files" };

/** An image that a deploy has built. */
export interface KeyedImage {
  /** A digest of all inputs; "" if they cannot be known. */
  readonly key: string;
  /** "name@id" */
  readonly reference: string;
  readonly architecture: string;
}

/** A build for a stack, which is skipped if one of its releases has an image of the same inputs (decision 0083). */
export interface DeployBuild {
  readonly stack: string;
  /** Those of the release that serves come first. */
  readonly known: readonly KeyedImage[];
  /** Builds nothing. The result is "" unless the image is known. */
  readonly isDryRun: boolean;
  onResult(facts: Pick<KeyedImage, "key" | "architecture"> & { hasFormerKey?: boolean }): void;
}

/** The resources that each RUN instruction may use. */
export interface BuildLimits {
  readonly memoryBytes: number;
  /** Memory and swap together; -1 = any amount of swap. */
  readonly memorySwapBytes: number;
  readonly shmBytes: number;
  readonly cpuShares: number;
  readonly cpuPeriodMicros: number;
  readonly cpuQuotaMicros: number;
  readonly cpusetCpus: string;
  readonly cpusetMems: string;
  /** "name=soft:hard" */
  readonly ulimits: readonly string[];
}

/**
 * Receives the output of a build, with the number of the step that it belongs to. The build waits for the promise, so a
 * slow client loses nothing.
 */
export type OnBuildOutput = (text: string, step?: number) => Promise<void>;

/** The limit for a Dockerfile and a .dockerignore file. */
export const buildTextBytesMax = ignoreFileBytesMax;

/** What a build fetches from its client. */
export interface BuildSource {
  /** The text of the Dockerfile; undefined if it is a file of the archive. */
  readonly dockerfile: string | undefined;
  /** The build's own context, if the client sends it whole as a tar archive. It is called once. */
  readonly archive?: () => Readable;
  /**
   * A context that has at least the `wanted` files, or, for a client that cannot select so exactly, these paths with
   * their wildcards. The name of the build's own is "".
   */
  folder(name: string, paths: readonly string[], wanted?: WantedFiles): Promise<OfferedFolder>;
  /** The content for `RUN --mount=type=secret`. */
  secret(id: string): Promise<Uint8Array | undefined>;
  /** The credentials for the registry of a base image, such as "docker.io". */
  login(registry: string): Promise<RegistryAuth | undefined>;
  /** Returns what opens a connection to the client's agent for `RUN --mount=type=ssh`, if it offers this one. */
  sshAgent(id: string): Promise<(() => Duplex) | undefined>;
}

export interface BuildCaller {
  readonly onOutput: OnBuildOutput;
  /** Cancels the build. */
  readonly signal: AbortSignal;
  /** Whether `onOutput` tells steps apart by their numbers. Otherwise it gets the output of one after the other. */
  readonly sortsSteps?: boolean;
}

export interface BuildCacheUsage {
  readonly bytes: number;
  /** The part of `bytes` that images have too. */
  readonly sharedBytes?: number;
  readonly createdMs: number;
  readonly lastUsedMs: number;
  readonly isInUse: boolean;
}

/** Which parts of the build cache are removed; by default all. */
export interface PruneFilter {
  /** Only those that were last used at or before this time. */
  readonly beforeMs?: number;
  /** Only as many of the oldest as bring the cache down to this size. */
  readonly keptBytes?: number;
}

/** Builds images on this node. */
export interface Builder {
  /** Returns the id of the image. Throws INVALID_ARGUMENT for a wrong request or Dockerfile, and ABORTED when a step fails. */
  build(request: BuildRequest, source: BuildSource, caller: BuildCaller): Promise<string>;
  cacheUsage(): Promise<BuildCacheUsage>;
  /** Removes parts of the build cache that no build is using, and returns their size. */
  prune(filter?: PruneFilter): Promise<number>;
}

/** Tells the audit log what a client of BuildKit starts on its connection. */
export type OnBuildAction = (action: "build" | "prune", tags: readonly string[]) => void;
