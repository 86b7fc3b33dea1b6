// The files of projects, which are not part of Docker's API. docs/reference/folders.md lists the routes.

/** Body of POST /stacks/{name}/files/dry-run. */
export interface FilesQueryJson {
  /** The data of secrets that are keys to archives, in base64. */
  readonly Keys: readonly string[];
}

/** Its answer. */
export interface FilesFoundJson {
  /** For each key the id of its image, or "" if the archive must be sent. */
  readonly Images: readonly string[];
}

/** The answer of POST /stacks/{name}/files. */
export interface FilesStoredJson {
  readonly Image: string;
}
