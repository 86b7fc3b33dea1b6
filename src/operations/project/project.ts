import type { Variables } from "../../api/syntax/variables/substitute.ts";
import type { StackValuesJson } from "../../api/wire/variables.ts";
import type { Disk } from "../../project/folders/disk.ts";
import type { ProjectFlags } from "../../project/load/locate-project.ts";
import type { LoadedCheckout } from "../../project/variables/loaded-checkout.ts";
import type { Checkout } from "../../project/variables/read-inputs.ts";
import type { ComposeFiles } from "./read-files.ts";

/** The compose files to deploy, and the name of their stack. */
export interface Project extends ComposeFiles {
  readonly stack: string;
  /** Whether the stack name merely defaults to the folder name. */
  readonly isNamedByFolder: boolean;
  /** Looks up a variable such as COMPOSE_PROFILES in the environment and the env files. */
  readonly setting: Variables;
  /** How the user has named the project, which commands in advice repeat. */
  readonly chosenBy: ProjectFlags;
  /** An override file that `docker compose` would read but Skep does not. */
  readonly unreadOverride?: string | undefined;
  /** Set if the files are in memory. `folder` then only anchors relative paths, and need not exist. */
  readonly draft?: DraftFiles;
}

/** Stands in for this machine's files, git and environment, none of which the deploy of a draft reads. */
export interface DraftFiles {
  readonly checkout: Checkout;
  readonly disk: Disk;
  /** Those of the draft's base, with its revision. The leader refuses the deploy if the stack has another by then. */
  readonly variables: DeployValues;
  readonly profiles: readonly string[];
  /** The stack has recorded no files, so any missing file of a deployed secret or config may be the deployed one. */
  readonly keepsAnyFile: boolean;
  /** Replaces the placeholders for what the draft lacks. Throws if an edit needs that. */
  complete(reading: LoadedCheckout): LoadedCheckout;
}

/** The stored variables that a deploy uses in addition to its files. */
export interface DeployValues {
  /** Undefined if the user may not read them. The deploy itself reports that. */
  readonly values: StackValuesJson | undefined;
  /** The stack's own, without those that `--env-from` copies or a draft adds. */
  readonly current: StackValuesJson | undefined;
  readonly lines: readonly string[];
}
