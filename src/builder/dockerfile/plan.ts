import type { HistoryRecord } from "../../image/history-records.ts";
import type { Platform } from "../../model/images/image-platform.ts";

/** A fully evaluated Dockerfile. Variables are expanded and quotes removed, except inside shell commands. */
export interface BuildPlan {
  /** The stages that the target needs, in dependency order. The last one is the target. */
  readonly stages: readonly Stage[];
  /**
   * The paths that steps read from the main context (key "") and from each named context. They are normalized and
   * relative, and may have wildcards; ["."] means everything. Unused contexts are omitted.
   */
  readonly contextPaths: ReadonlyMap<string, readonly string[]>;
  /** The inputs of `deploys/migrations/single-digest-key.ts`. Those keys are persisted, so this must not change. */
  readonly keyInputs: {
    /** The id of an image for each instruction that names it, in the order of the file. */
    readonly imageIds: readonly string[];
    /** Paths in the main context, each truncated before its first variable. */
    readonly paths: readonly string[];
  };
  /** Sentences for the user, such as that a build argument is not used. */
  readonly warnings: readonly string[];
}

export interface PlanOptions {
  /** "" = the last stage. */
  readonly target: string;
  readonly buildArgs: Readonly<Record<string, string>>;
  /** Labels to add to the target's image configuration. */
  readonly labels: Readonly<Record<string, string>>;
  readonly buildPlatform: Platform;
  /** Undefined unless the request names one. */
  readonly targetPlatform: Platform | undefined;
  /** By name, as `--build-context` gives them. They replace stages and images of the same name. */
  readonly contexts: ReadonlyMap<string, NamedContext>;
  /**
   * Finds or pulls an image. It is called once for each name and platform, and only for needed stages. The platform is
   * undefined if neither FROM nor the request names one. Its errors get the line of the Dockerfile.
   */
  resolveImage(name: string, platform: Platform | undefined): Promise<ResolvedImage>;
}

/** An image (`docker-image://`), or files that the caller can get. */
export type NamedContext =
  { readonly kind: "image"; readonly name: string } | { readonly kind: "files" };

export interface ResolvedImage {
  readonly id: string;
  /** The parsed JSON of its configuration. */
  readonly rawConfig: unknown;
}

/** A tree of files that a stage begins with, or that a step reads. */
export type Root =
  | { readonly kind: "scratch" }
  | { readonly kind: "image"; readonly name: string; readonly id: string }
  /** `index` refers to `BuildPlan.stages`. */
  | { readonly kind: "stage"; readonly index: number }
  /** The main build context has the name "". */
  | { readonly kind: "context"; readonly name: string };

export interface Stage {
  /** In lower case; "stage-N" if it has none, where N counts all stages of the file from 0. */
  readonly name: string;
  /** The line of FROM, and its text. */
  readonly line: number;
  readonly title: string;
  readonly base: Root;
  /** The base image's platform, or for scratch the requested platform. */
  readonly platform: Platform;
  /** One for each instruction after FROM. The base's ONBUILD triggers come first. */
  readonly steps: readonly Step[];
  /** The settings after the last step. */
  readonly config: RunConfig;
  /** From MAINTAINER or the base; "" = none. */
  readonly author: string;
}

/** The field `config` of an image's configuration. Fields of the base that are not named here are kept too. */
export interface RunConfig {
  readonly User?: string;
  readonly ExposedPorts?: Readonly<Record<string, object>>;
  readonly Env?: readonly string[];
  readonly Entrypoint?: readonly string[];
  readonly Cmd?: readonly string[];
  readonly Volumes?: Readonly<Record<string, object>>;
  readonly WorkingDir?: string;
  readonly Labels?: Readonly<Record<string, string>>;
  readonly StopSignal?: string;
  readonly ArgsEscaped?: boolean;
  /** Times are in nanoseconds. */
  readonly Healthcheck?: {
    readonly Test: readonly string[];
    readonly Interval?: number;
    readonly Timeout?: number;
    readonly StartPeriod?: number;
    readonly StartInterval?: number;
    readonly Retries?: number;
  };
  readonly OnBuild?: readonly string[];
  readonly Shell?: readonly string[];
}

export interface Step {
  /** For a trigger, the line of FROM. */
  readonly line: number;
  /** The instruction as it is written, in one line, with its keyword in upper case. */
  readonly title: string;
  /** Whether the base has declared it with ONBUILD. */
  readonly isTrigger: boolean;
  /** The image history entry, without `created`. `empty_layer` is set if and only if the action is "config". */
  readonly history: HistoryRecord;
  /** Everything that determines the step's files, as plain JSON. */
  readonly action: Action;
}

export type Action = RunAction | CopyAction | MkdirAction | { readonly kind: "config" };

export interface RunAction {
  readonly kind: "run";
  /** With the shell in front, for the shell form. */
  readonly argv: readonly string[];
  /** "NAME=value" for ENV and ARG. It always has PATH; HOME is left to the runtime. */
  readonly env: readonly string[];
  /** The proxy arguments that no ARG declares. They are passed to the step, but excluded from the cache key. */
  readonly proxyEnv: readonly string[];
  /** Absolute. */
  readonly cwd: string;
  /** The value of USER; "" = root. */
  readonly user: string;
  readonly network: "default" | "none" | "host";
  readonly security: "sandbox" | "insecure";
  readonly mounts: readonly Mount[];
  /** The paths that VOLUME has declared so far, if any. */
  readonly volumes?: readonly string[];
  /** A heredoc that begins with "#!". It must be at `path`, below /dev/pipes, with mode 0755; `argv` runs it. */
  readonly script?: { readonly path: string; readonly content: string };
}

/**
 * `target` and `source` are normalized absolute paths. `source` starts at the root of the tree that it is read from.
 */
export type Mount = BindMount | CacheMount | TmpfsMount | SecretMount | SshMount;

export interface BindMount {
  readonly type: "bind";
  readonly target: string;
  readonly from: Root;
  readonly source: string;
  /** Even if the mount is writable, changes are discarded after the step. */
  readonly isReadOnly: boolean;
}

export interface CacheMount extends Ownership {
  readonly type: "cache";
  readonly target: string;
  /** Any text; by default the target. Caches of one id with another owner, mode or seed are different caches. */
  readonly id: string;
  readonly sharing: "shared" | "private" | "locked";
  readonly isReadOnly: boolean;
  /** The files with which a new cache begins. */
  readonly seed?: { readonly from: Root; readonly source: string };
}

export interface TmpfsMount {
  readonly type: "tmpfs";
  readonly target: string;
  /** 0 = half of the free memory. */
  readonly sizeBytes: number;
  readonly isReadOnly: boolean;
  /** From Podman's option `tmpfs-mode`. */
  readonly mode?: number;
}

/** At least one of `target` and `env` is set. */
export interface SecretMount extends Ownership {
  readonly type: "secret";
  readonly id: string;
  readonly target?: string;
  /** The name of the variable that gets the secret. */
  readonly env?: string;
  readonly isRequired: boolean;
}

/** The step gets SSH_AUTH_SOCK with the target of its first agent, unless `env` has that variable. */
export interface SshMount extends Ownership {
  readonly type: "ssh";
  readonly id: string;
  readonly target: string;
  readonly isRequired: boolean;
}

/** The owner and mode of a mount, with defaults applied. */
export interface Ownership {
  readonly uid: number;
  readonly gid: number;
  readonly mode: number;
}

/** COPY or ADD. */
export interface CopyAction {
  readonly kind: "copy";
  /** The root of the sources of the kind "path". */
  readonly from: Root;
  /** In the order in which they are copied. */
  readonly sources: readonly CopySource[];
  /** Absolute and clean. It ends with "/" if it is written as a folder: "dir/", "." or "dir/.". */
  readonly destination: string;
  /** "user[:group]", by name or number; "" = not given. Names are looked up in the stage's file system. */
  readonly chown: string;
  /** Octal such as "0755", or symbolic such as "u+x,go=rX"; "" = not given. Its syntax is checked. */
  readonly chmod: string;
  readonly link: boolean;
  readonly parents: boolean;
  /** Patterns as in .dockerignore. */
  readonly exclude: readonly string[];
}

export type CopySource =
  /** As written, so it may be absolute, and have wildcards, "..", a last "/", and for `parents` the pivot "/./". */
  | { readonly kind: "path"; readonly path: string; readonly unpack: boolean }
  /** A heredoc: a file of this name with mode 0644. */
  | { readonly kind: "inline"; readonly name: string; readonly content: string }
  /** `checksum` is "sha256:…" (or sha384, sha512), or "". */
  | {
      readonly kind: "url";
      readonly url: string;
      readonly checksum: string;
      readonly unpack: boolean;
    }
  /** `ref` and `subdir` may be "". `checksum` is "" or a prefix of the commit hash. */
  | {
      readonly kind: "git";
      readonly remote: string;
      readonly ref: string;
      readonly subdir: string;
      readonly checksum: string;
      readonly keepGitDir: boolean;
    };

/** WORKDIR, unless it is "/". Missing folders are created with mode 0755, owned by `user`. */
export interface MkdirAction {
  readonly kind: "mkdir";
  readonly path: string;
  /** The value of USER; "" = root. */
  readonly user: string;
}
