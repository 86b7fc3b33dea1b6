import type { Redacted } from "../syntax/variables/redacted.ts";

// The variables of stacks, which are not part of Docker's API. docs/reference/api.md lists the routes.

/** Values by the names of variables. */
export type ValuesJson = Readonly<Record<string, string>>;

/** What `skep env` has stored for a stack. */
export interface StoredJson {
  /** Single values, which override all files. Without "env-files", clients store imported values here too. */
  readonly Stored: ValuesJson;
  /** Absent while a manager lacks the feature "env-files", and in the releases of such a client. */
  readonly Imports?: ImportsJson | undefined;
}

export interface ImportsJson {
  readonly Files: readonly ImportedFileJson[];
  /**
   * By name, what `env set` or `env unset` has last done: "set"; "reset" if the variable has returned to the value of a
   * file; or "removed" if it counts in no file.
   */
  readonly Marks: ValuesJson;
}

export interface ImportedFileJson {
  /** "dotenv" if it fills in the compose files; "env" if only they name it; "values" if it overrides all files. */
  readonly Kind: string;
  /** Relative to the project's folder, and "" for "values". */
  readonly Path: string;
  readonly Text: string;
  /** What the text gives by itself. The daemon needs that to list and hide the variables. */
  readonly Values: ValuesJson;
}

/** An item of GET /stacks/{name}/variables. */
export interface VariableJson {
  readonly Name: string;
  readonly User: string;
  readonly UpdatedAt: string;
  /** The imported files that give it its values. Absent if it overrides all files. */
  readonly Files?: readonly string[];
}

/** Body of POST /stacks/{name}/variables, which makes no release. */
export interface VariableChangeJson {
  readonly Set: ValuesJson;
  readonly Unset: readonly string[];
  /** They replace the stored ones. */
  readonly Imports?: ImportsJson | undefined;
  /** These two are as in the request for a release. */
  readonly Client?: string;
  readonly Revision?: string | undefined;
}

/** The answer of GET /stacks/{name}/variables/values: what a client needs to read the stack's compose files. */
export interface StackValuesJson extends StoredJson {
  /** It changes with the present release, the variables and each change by hand. */
  readonly Revision?: string | undefined;
  /** The number of the present release, or 0. */
  readonly Release: number;
  readonly Inputs?: InputsJson;
  /** The compose file of a present release without inputs. */
  readonly Compose?: string;
  /** The present and former values, which no output may show. */
  readonly Hidden: readonly string[];
}

/** What a client needs to read a project again without its folder. */
export interface ProjectInputsJson extends StoredJson {
  /** What the files took from the client's environment. Values that only builds and secrets got are redacted. */
  readonly Shell: Readonly<Record<string, string | Redacted>>;
  readonly Folder: string;
  readonly Profiles: readonly string[];
  readonly Files: readonly InputFileJson[];
}

export interface ServiceInputsJson extends ProjectInputsJson {
  /** Full names. */
  readonly Services: readonly string[];
}

/** What the built images have got besides the project's files. */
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

/** What a release was made from. */
export interface InputsJson extends ProjectInputsJson {
  /** The inputs of the services that later deploys have left out, newest first. For a deploy, the leader fills this in. */
  readonly Earlier?: readonly ServiceInputsJson[] | undefined;
  readonly Builds?: BuildRecordsJson | undefined;
  /** When the release has succeeded, these variables are stored as `Stored` has them, or are removed. */
  readonly Changed: readonly string[];
  /** When the release has succeeded, these are stored. */
  readonly NextImports?: ImportsJson | undefined;
  /** For a stack that began with `--expires` or `--env-from`: "isolated" if it had both, or else "plain". */
  readonly Preview?: string | undefined;
  /** If it is not 0, the request has only what differs from this release, which must be the present one. */
  readonly BasedOn: number;
  /** The variables whose values are no secret, because the compose files spell them out. */
  readonly PublicNames: readonly string[];
  readonly FolderInRepository: string;
}

export interface InputFileJson {
  /**
   * "compose"; "dotenv" for the used lines of `.env` or of all `--env-file`s, and "dotenv-part" for each of several;
   * "env" for another env file; or "other".
   */
  readonly Kind: string;
  /** Relative to the folder. */
  readonly Path: string;
  readonly Text: string;
  /** For an env file: the checkout that gave it its values, or "". */
  readonly Owner: string;
}
