import type { Redacted } from "../syntax/variables/redacted.ts";

// The variables of stacks, which are not part of Docker's API. docs/reference/api.md lists the routes.

/** Maps variable names to values. */
export type ValuesJson = Readonly<Record<string, string>>;

/** What `skep env` and deploys have stored for a stack. */
export interface StoredJson {
  /** Single values, which override all files. */
  readonly Stored: ValuesJson;
  /** Absent in the inputs of a release that recorded none. */
  readonly Imports?: ImportsJson | undefined;
}

export interface ImportsJson {
  readonly Files: readonly ImportedFileJson[];
  /**
   * What last wrote each variable: "set", "deployed" (a deploy's private file), or "removed" (suppressed in all files,
   * also those in Git). An import leaves no mark.
   */
  readonly Marks: ValuesJson;
  /** Only in a change of the store, whose sources it replaces. */
  readonly Sources?: readonly SourceJson[];
  /** Only in a change: the digests of values that ran without being stored. They count as replaced unless it has them. */
  readonly Former?: readonly string[];
}

/** What a private env file or the shell of one checkout had when it was last deployed. */
export interface SourceJson {
  readonly Checkout: string;
  /** Relative to the project's folder, and "" for the shell. */
  readonly Path: string;
  /** By variable: a `valueDigest`, or "" for a line that the file has deleted. */
  readonly Digests: ValuesJson;
}

export const noImports: ImportsJson = { Files: [], Marks: {} };

export interface ImportedFileJson {
  /** "dotenv" interpolates the compose files in every deploy; "env" counts where a deploy reads it; "values" overrides all files. */
  readonly Kind: string;
  /** Relative to the project's folder, and "" for "values". */
  readonly Path: string;
  readonly Text: string;
  /** `Text` parsed in isolation. The daemon needs this to list and mask the variables. */
  readonly Values: ValuesJson;
}

/** An item of GET /stacks/{name}/variables. */
export interface VariableJson {
  readonly Name: string;
  readonly User: string;
  readonly UpdatedAt: string;
  /** The stored files that set the variable. Absent if it is a single value that overrides all files. */
  readonly Files?: readonly string[];
}

/** Body of POST /stacks/{name}/variables, which makes no release. */
export interface VariableChangeJson {
  readonly Set: ValuesJson;
  readonly Unset: readonly string[];
  /** Replaces the stored imports. */
  readonly Imports?: ImportsJson | undefined;
  /** `Client` and `Revision` are as in `ReleaseOptionsJson`. */
  readonly Client?: string;
  readonly Revision?: string | undefined;
}

/** The response of GET /stacks/{name}/variables/values: what a client needs to read the stack's compose files. */
export interface StackValuesJson extends StoredJson {
  readonly Imports: ImportsJson;
  /** The most recently changed come last. */
  readonly Sources?: readonly SourceJson[];
  /** The digests of the values that the store has replaced. */
  readonly Replaced?: readonly string[];
  /** Not sent by the API. The client passes it on to `ImportsJson`. */
  readonly Former?: readonly string[];
  /** Changes whenever the current release or the variables change, and with every manual change. */
  readonly Revision?: string | undefined;
  /** The number of the current release (the last successful deploy), or 0. */
  readonly Release: number;
  readonly Inputs?: InputsJson;
  /** Those of the newest release, while none has succeeded. */
  readonly FailedInputs?: InputsJson;
  /** The compose text of the current release, if that release recorded no inputs. */
  readonly Compose?: string;
  /** Current and previous values, which must be masked in all output. */
  readonly Hidden: readonly string[];
}

/** What a client needs to read a project again without its folder. */
export interface ProjectInputsJson extends StoredJson {
  /** The shell variables that the files used. Values used only by builds and secrets are redacted. */
  readonly Shell: Readonly<Record<string, string | Redacted>>;
  readonly Folder: string;
  readonly Profiles: readonly string[];
  readonly Files: readonly InputFileJson[];
}

export interface ServiceInputsJson extends ProjectInputsJson {
  /** The service names, including the stack prefix. */
  readonly Services: readonly string[];
}

/** The build inputs other than the project's files. */
export interface BuildRecordsJson {
  /** By variable: a short digest of each build secret that `skep env` has changed. */
  readonly SecretVersions: ValuesJson;
  readonly Services: readonly {
    readonly Name: string;
    /** The names that `--build-arg` has set. */
    readonly Arguments: readonly string[];
    /** The stored variables that its image lacks, because of `--no-build`. */
    readonly Pending: readonly string[];
  }[];
}

/** The files and variables from which a release was created. */
export interface InputsJson extends ProjectInputsJson {
  /** The inputs of services that later deploys skipped, newest first. For a deploy, the leader fills this in. */
  readonly Earlier?: readonly ServiceInputsJson[] | undefined;
  readonly Builds?: BuildRecordsJson | undefined;
  /**
   * The variables to persist when the release succeeds: each gets its value in `Stored`, or is removed if it has none.
   */
  readonly Changed: readonly string[];
  /** The imports to persist when the release succeeds. */
  readonly NextImports?: ImportsJson | undefined;
  /** Set for a stack that began with `--expires` or `--env-from`. "isolated" and "plain" mean the same. */
  readonly Preview?: string | undefined;
  /** If not 0, the request is a delta against this release, which must be the current one. */
  readonly BasedOn: number;
  /** The variables that need no masking, because their values appear literally in the compose files. */
  readonly PublicNames: readonly string[];
  readonly FolderInRepository: string;
}

export interface InputFileJson {
  /**
   * "compose"; "dotenv" for `.env` or an `--env-file`; "env" for another env file; or "other". If a stored release has
   * files of the kind "dotenv-part", its "dotenv" is their merge. "unedited" is the text that a file had before it was
   * first edited in the console.
   */
  readonly Kind: string;
  /** Relative to the folder. */
  readonly Path: string;
  /** Of a "dotenv", only the used lines. Empty for a private env file, whose lines are in the store. */
  readonly Text: string;
  /** For an env file: "git", the checkout that last deployed it, or "" if that is unknown. */
  readonly Owner: string;
  /** Only in stored releases that have the text of a private file: the source of each line that is not `Owner`'s. */
  readonly LineOwners?: ValuesJson;
  /** The variables of a "dotenv" that the deploy did not use, and so did not send. */
  readonly OmittedNames?: readonly string[];
}
