import type { Duplex, Readable } from "node:stream";
import { ignoreFileBytesMax } from "../../base/file-selection/dockerignore.ts";
import type { RequestedFiles } from "../../base/file-selection/match-source.ts";
import type { ForeignBuild } from "./foreign-builds.ts";
import type { OfferedFolder } from "./offered-folder.ts";
import type { RegistryAuth } from "./registry-auth.ts";

/** The settings of an image build. "" or 0 means unset. */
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
  /** The named contexts from `--build-context` and `additional_contexts`. */
  readonly contexts: Readonly<Record<string, NamedContext>>;
  /** The requesting user. Build contexts are isolated per user. */
  readonly user?: string;
  /** Whether a manager has sent the build to this node, which may then fetch base images as a manager does. */
  readonly isSent?: boolean;
  readonly deploy?: DeployBuild;
  /** For a deploy-only user: their stack. Such a build gets an isolated cache, and cannot use the host network. */
  readonly limitedTo?: string;
  /** For such a user: the images that the build must not read. */
  readonly foreignBuilds?: readonly ForeignBuild[];
}

/** An image, or a folder that the client offers under the context's name. */
export type NamedContext =
  { readonly kind: "image"; readonly name: string } | { readonly kind: "files" };

/** An image that a deploy has built. */
export interface KeyedImage {
  /** A digest of all inputs; "" if they cannot be known. */
  readonly key: string;
  /** "name@id" */
  readonly reference: string;
  readonly architecture: string;
}

/** A build for a stack. It is skipped if an earlier deploy built an image from the same inputs (decision 0083). */
export interface DeployBuild {
  readonly stack: string;
  /** Previously built images, starting with those of the current release. */
  readonly known: readonly KeyedImage[];
  /** If set, nothing is built, and the resulting image id is "" unless the image is in `known`. */
  readonly isDryRun: boolean;
  /** In a dry run, `hasFormerKey` means that the key of the current image has the format of an older version. */
  onResult(result: Pick<KeyedImage, "key" | "architecture"> & { hasFormerKey?: boolean }): void;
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
 * Receives build output with its step number. The build awaits the promise, which gives backpressure for slow clients.
 */
export type OnBuildOutput = (text: string, step?: number) => Promise<void>;

/** The limit for a Dockerfile and a .dockerignore file. */
export const buildTextBytesMax = ignoreFileBytesMax;

/** What a build fetches from its client. */
export interface BuildSource {
  /** The text of the Dockerfile; undefined if it is a file of the archive. */
  readonly dockerfile: string | undefined;
  /** The main context, if the client sends it as one tar archive. Called at most once. */
  readonly archive?: () => Readable;
  /**
   * Opens a context by name ("" for the main context). It contains at least the `wanted` files. Clients that cannot
   * filter that precisely use the wildcard patterns in `paths` instead.
   */
  folder(name: string, paths: readonly string[], wanted?: RequestedFiles): Promise<OfferedFolder>;
  /** The content for `RUN --mount=type=secret`. */
  secret(id: string): Promise<Uint8Array | undefined>;
  /** The credentials for the registry of a base image, such as "docker.io". */
  login(registry: string): Promise<RegistryAuth | undefined>;
  /**
   * Returns a function that connects to the client's SSH agent for `RUN --mount=type=ssh`, if the client offers that
   * id.
   */
  sshAgent(id: string): Promise<(() => Duplex) | undefined>;
}

export interface BuildCaller {
  readonly onOutput: OnBuildOutput;
  /** Cancels the build. */
  readonly signal: AbortSignal;
  /** Whether `onOutput` can demultiplex interleaved steps by number. Otherwise it gets one step's output at a time. */
  readonly sortsSteps?: boolean;
}

export interface BuildCacheUsage {
  readonly bytes: number;
  /** The part of `bytes` that is shared with images. */
  readonly sharedBytes?: number;
  readonly createdMs: number;
  readonly lastUsedMs: number;
  readonly isInUse: boolean;
}

/** Which parts of the build cache are removed; by default all. */
export interface PruneFilter {
  /** Prune only entries last used at or before this time. */
  readonly beforeMs?: number;
  /** Prune the oldest entries only until the cache has this size. */
  readonly targetBytes?: number;
}

/** Builds images on this node. */
export interface Builder {
  /** Returns the id of the image. Throws INVALID_ARGUMENT for a wrong request or Dockerfile, and ABORTED when a step fails. */
  build(request: BuildRequest, source: BuildSource, caller: BuildCaller): Promise<string>;
  cacheUsage(): Promise<BuildCacheUsage>;
  /** Removes parts of the build cache that no build is using, and returns their size. */
  prune(filter?: PruneFilter): Promise<number>;
}

/** Reports to the audit log each action that a BuildKit client starts on its connection. */
export type OnBuildAction = (action: "build" | "prune", tags: readonly string[]) => void;
