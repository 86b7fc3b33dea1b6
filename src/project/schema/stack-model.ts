import type { DroppedEntry, Problem } from "../problems.ts";
import type { ConfigFields } from "./decode-objects.ts";
import type { BuildFields, ServiceFields } from "./decode-service.ts";
import type { Dependency } from "./dependencies.ts";
import type { Project } from "./project.ts";
import type { ProjectPaths } from "./project-paths.ts";

/** A service of a stack, with the variables of its env files included. */
export interface StackService {
  readonly name: string;
  readonly fields: Omit<ServiceFields, "environment" | "env_file" | "build"> & {
    /** The raw, undecoded value. */
    readonly build?: unknown;
    readonly environment?: Readonly<Record<string, string | null>>;
  };
  readonly dependsOn: readonly Dependency[];
  /** Set if the image is to be built. It has a context, and its arguments have values. */
  readonly build?: BuildFields;
}

/** A secret or config. `data` is absent when it is external. */
export interface StackFile extends ConfigFields {
  readonly data?: Buffer;
}

/** Per-service settings that exist only under `skep deploy`, which has the semantics of `docker compose up`. */
export interface UpService {
  /** Whether the service was deployed with `docker stack deploy` semantics and keeps them. */
  readonly keepsStackSemantics: boolean;
  /** The Compose-only keys that are skipped because the service keeps stack semantics. */
  readonly skippedKeys: readonly string[];
  /** Its dependencies with `restart: true`. */
  readonly restartsWith: readonly string[];
  /** The mode from `pull_policy`, which overrides `--resolve-image always`. Absent without a policy. */
  readonly resolveImage?: "always" | "changed" | "never";
  /** The period of a pull policy such as `daily`. */
  readonly pullEveryMs?: number;
}

/**
 * Project information that exists only under `skep deploy`. Maps are keyed by the service's key in the compose file.
 */
export interface UpInfo {
  readonly services: ReadonlyMap<string, UpService>;
  /** The profiles of each inactive service. */
  readonly inactive: ReadonlyMap<string, readonly string[]>;
  /** The `image` of each inactive service that has a build. It is undefined for the default name. */
  readonly inactiveBuilds: ReadonlyMap<string, string | undefined>;
  /** All profiles that the files mention. */
  readonly profiles: ReadonlySet<string>;
}

/** The checked content of the compose files. Services are in the order of deployment. */
export interface StackModel
  extends Omit<Project, "services" | "secrets" | "configs" | "locations" | "answers"> {
  /** Set if the files are read with the semantics of `docker compose up` rather than `docker stack deploy`. */
  readonly isComposeMode?: true;
  readonly up?: UpInfo;
  /** Set if mounts of project paths, such as ./data, are to be converted to uploads and volumes. */
  readonly paths?: ProjectPaths;
  /** The protective entries of the files that are invalid, and so missing from this model. */
  readonly dropped?: readonly DroppedEntry[];
  /** The malformed image names in the files, which a deploy refuses only for the services that it includes. */
  readonly invalidImages?: readonly { readonly image: string; readonly problem: Problem }[];
  readonly services: readonly StackService[];
  readonly secrets: Readonly<Record<string, StackFile>>;
  readonly configs: Readonly<Record<string, StackFile>>;
}
