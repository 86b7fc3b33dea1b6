import type { ConfigFields } from "./decode-objects.ts";
import type { BuildFields, ServiceFields } from "./decode-service.ts";
import type { Dependency } from "./dependencies.ts";
import type { Project } from "./project.ts";
import type { ProjectPaths } from "./project-paths.ts";

/** A service of a stack, with the variables of its env files included. */
export interface StackService {
  readonly name: string;
  readonly fields: Omit<ServiceFields, "environment" | "env_file" | "build"> & {
    /** As it is written. */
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

/** What `skep deploy` knows of a service besides its fields. */
export interface UpService {
  /** Whether it keeps the meaning of `docker stack deploy`, with which it runs. */
  readonly isEarlier: boolean;
  /** The keys that have no effect for that reason. */
  readonly heldKeys: readonly string[];
  /** Its dependencies with `restart: true`. */
  readonly restartsWith: readonly string[];
  /** What `pull_policy` leaves of `--resolve-image always`. Absent without a policy. */
  readonly resolveImage?: "always" | "changed" | "never";
  /** For a policy such as `daily`. */
  readonly pullEveryMs?: number;
}

/** Services are listed by their keys in the file. */
export interface UpFacts {
  readonly services: ReadonlyMap<string, UpService>;
  /** The profiles of each service that is left out. */
  readonly inactive: ReadonlyMap<string, readonly string[]>;
  /** All that the files name. */
  readonly profiles: ReadonlySet<string>;
}

/** The checked content of the compose files. Services are in the order of deployment. */
export interface StackModel
  extends Omit<Project, "services" | "secrets" | "configs" | "locations"> {
  /** Set if the files have the meaning of `docker compose up`, and not that of `docker stack deploy`. */
  readonly isUp?: true;
  readonly up?: UpFacts;
  /** Set where the paths of the project get a meaning in the cluster. */
  readonly paths?: ProjectPaths;
  readonly services: readonly StackService[];
  readonly secrets: Readonly<Record<string, StackFile>>;
  readonly configs: Readonly<Record<string, StackFile>>;
}
