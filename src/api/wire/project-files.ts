import type { Entry } from "../syntax/project-files/entry.ts";

// The files of projects, which are not part of Docker's API. docs/reference/api.md lists the routes.

/** Body of POST /stacks/{name}/files/dry-run. */
export interface FilesQueryJson {
  /** The data of secrets that are keys to archives, in base64. */
  readonly Keys: readonly string[];
  /** Names of secrets, each with the SHA-256 in hex of the data that the client would send. */
  readonly Archives?: readonly { readonly Name: string; readonly Digest: string }[];
}

/** Its answer. */
export interface FilesFoundJson {
  /** For each key the id of its image, or "" if the archive must be sent. */
  readonly Images: readonly string[];
  /** Those of `Archives` that the stack has with other data. Older daemons omit it. */
  readonly Different?: readonly PresentArchiveJson[];
}

export interface PresentArchiveJson {
  readonly Name: string;
  /** That of the secret's version. */
  readonly ID: string;
  /** What the mount has become. */
  readonly Kind: string;
  /** Absent if no node can deliver the archive. */
  readonly Entries?: readonly Entry[];
}

/** Body of POST /stacks/{name}/files/read. The answer is an archive with the top folder and these paths, by default all. */
export interface FilesReadJson {
  readonly ID: string;
  readonly Paths?: readonly string[];
}

/** The answer of POST /stacks/{name}/files. */
export interface FilesStoredJson {
  readonly Image: string;
}
