// The variables of stacks, which are not part of Docker's API. docs/reference/variables.md lists the routes.

/** Values by the names of variables. */
export type ValuesJson = Readonly<Record<string, string>>;

/** An item of GET /stacks/{name}/variables. */
export interface VariableJson {
  readonly Name: string;
  readonly User: string;
  readonly UpdatedAt: string;
}

/** Body of POST /stacks/{name}/variables, which makes no release. */
export interface VariableChangeJson {
  readonly Set: ValuesJson;
  readonly Unset: readonly string[];
  /** As in the request for a release. */
  readonly Client?: string;
}

/** The answer of GET /stacks/{name}/variables/values: what a client needs to read the stack's compose files. */
export interface StackValuesJson {
  readonly Stored: ValuesJson;
  /** The number of the present release, or 0. */
  readonly Release: number;
  readonly Inputs?: InputsJson;
  /** The compose file of a present release without inputs. */
  readonly Compose?: string;
  /** The present and former values, which no output may show. */
  readonly Hidden: readonly string[];
}

/** What a release was made from. With it, a client reads the project again without its folder. */
export interface InputsJson {
  /** The stored variables, as the release uses them. */
  readonly Stored: ValuesJson;
  /** When the release has succeeded, these variables are stored as `Stored` has them, or are removed. */
  readonly Changed: readonly string[];
  /** If it is not 0, the request has only what differs from this release, which must be the present one. */
  readonly BasedOn: number;
  /** The variables whose values are no secret, because the compose files spell them out. */
  readonly PublicNames: readonly string[];
  /** What the files took from the client's environment. */
  readonly Shell: ValuesJson;
  readonly Folder: string;
  readonly FolderInRepository: string;
  readonly Profiles: readonly string[];
  readonly Files: readonly InputFileJson[];
}

export interface InputFileJson {
  /** "compose"; "dotenv" for the used lines of `.env` or `--env-file`; "env" for another env file; or "other". */
  readonly Kind: string;
  /** Relative to the folder. */
  readonly Path: string;
  readonly Text: string;
  /** For an env file: the checkout that gave it its values, or "". */
  readonly Owner: string;
}
