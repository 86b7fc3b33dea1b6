import type { GuardFindingJson } from "./guard.ts";

export interface StackSourceJson {
  /** Relative to the project's folder. */
  readonly path: string;
  readonly text: string;
}

/** The response of POST /console/stack/files: what the console's stack editor begins with. */
export interface StackFilesJson {
  readonly files: readonly StackSourceJson[];
  /** Identifies the release, the variables and the manual changes to which the files belong. */
  readonly base: string;
  /** The number of the current release, or 0. */
  readonly release: number;
  /** Where the files are from, and what they lack. */
  readonly notes: readonly string[];
}

/** What the editor sends to its server. */
export interface StackDraftJson {
  readonly name: string;
  /** That of the files from which the edit began. Empty for a new stack. */
  readonly base: string;
  readonly sources: readonly StackSourceJson[];
  /** In the syntax of a .env file. */
  readonly variables: string;
  /** The attachments in base64, by file name without a folder. */
  readonly files: Readonly<Record<string, string>>;
  readonly prune: boolean;
  readonly withRegistryAuth: boolean;
}

export interface StackProblemJson {
  readonly message: string;
  /** Set if the problem is in one of the draft's sources. */
  readonly place?: { readonly path: string; readonly line: number };
}

export interface StackPreviewJson {
  readonly errors: readonly StackProblemJson[];
  readonly warnings: readonly StackProblemJson[];
  readonly notes: readonly string[];
  /** The stack no longer has the draft's base. */
  readonly isOutdated?: boolean;
  /** The findings whose names the confirming request must list in `accept`, separated by commas. */
  readonly questions?: readonly GuardFindingJson[];
  /** Absent if there are errors. */
  readonly plan?: {
    /** As `skep deploy` prints it. */
    readonly diff: string;
    /** What each service waits for. */
    readonly order: readonly string[];
    readonly placement: string;
    /** Whether the deploy changes anything, even only the stored files. */
    readonly hasChanges: boolean;
  };
}

/** The response to a confirmed POST /console/release/rollback. */
export interface RollbackJson {
  /** The release that the rollback has created, or the current one if nothing changes. */
  readonly number: number;
}
