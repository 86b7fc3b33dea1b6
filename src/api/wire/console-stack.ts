import type { GuardFindingJson } from "./guard.ts";

/** What the console's stack editor sends to its server. It holds everything that the compose file may read. */
export interface StackDraftJson {
  readonly name: string;
  readonly text: string;
  /** In the syntax of a .env file. */
  readonly variables: string;
  /** Contents in base64, by file name without a folder. */
  readonly files: Readonly<Record<string, string>>;
  readonly prune: boolean;
  readonly withRegistryAuth: boolean;
}

export interface StackProblemJson {
  readonly message: string;
  /** Set if the problem is in the editor's text. */
  readonly line?: number;
}

export interface StackPreviewJson {
  readonly errors: readonly StackProblemJson[];
  readonly warnings: readonly StackProblemJson[];
  /** The findings whose names the confirming request must list in `accept`, separated by commas. */
  readonly questions?: readonly GuardFindingJson[];
  /** The output of `stack diff`, and the placement of `stack deploy --dry-run`. Absent if the file is invalid. */
  readonly plan?: {
    readonly diff: string;
    readonly placement: string;
    readonly hasChanges: boolean;
  };
}

/** The response to a confirmed POST /console/release/rollback. */
export interface RollbackJson {
  /** The release that the rollback has created, or the current one if nothing changes. */
  readonly number: number;
}
