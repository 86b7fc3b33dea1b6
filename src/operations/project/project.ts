import type { Variables } from "../../api/syntax/variables/substitute.ts";
import type { Disk } from "../../project/folders/disk.ts";
import type { ProjectFlags } from "../../project/load/locate-project.ts";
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
  /** The stack's revision on which the draft is based. The leader refuses the deploy if it has another by then. */
  readonly revision: string | undefined;
}
