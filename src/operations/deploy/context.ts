import type { BuildOverrides } from "../../project/plan/build-flags.ts";
import type { ResolveImage } from "../../project/plan/resolve-images.ts";
import type { UpOptions } from "../project/load-project.ts";
import type { Project } from "../project/project.ts";
import type { ReleaseEvent } from "../releases/events.ts";
import type { ReleaseOptions } from "../releases/submit.ts";
import type { OperationSession } from "../session.ts";
import type { BuildOutput } from "./build-images.ts";

export type DeployEvent = BuildOutput | ReleaseEvent;

export interface DeployOptions extends ReleaseOptions, UpOptions {
  /** Only these services and those that they depend on. By default, all. */
  readonly services?: readonly string[] | undefined;
  readonly resolveImage: ResolveImage;
  /** False keeps the images that the stack has built before, as a draft always does. */
  readonly build?: boolean;
  /** Applies to the builds of `services`, and not to those of their dependencies. */
  readonly buildOverrides?: BuildOverrides;
  /** Likewise applies only to `services`. */
  readonly renewAnonVolumes?: boolean;
  /** The private files that the cluster is to discard, relative to the project's folder. */
  readonly dropFile?: readonly string[];
  /** False goes ahead of the deploys that have not begun their release. */
  readonly queue?: boolean;
  readonly ignoreTraffic?: boolean;
  readonly withRegistryAuth?: boolean;
}

/** What all steps of a deploy share. */
export interface DeployContext {
  readonly session: OperationSession<DeployEvent>;
  readonly project: Project;
  readonly options: DeployOptions;
  readonly rights: Promise<readonly string[]>;
}
