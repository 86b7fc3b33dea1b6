import type { Entry } from "../syntax/project-files/entry.ts";

// The files of projects, which are not part of Docker's API. docs/reference/api.md lists the routes.

/** Body of POST /stacks/{name}/files/dry-run. */
export interface FilesQueryJson {
  /** The encryption keys of large archives, in base64. Each is the data of an archive's secret. */
  readonly Keys: readonly string[];
  /** Names of secrets, each with the SHA-256 in hex of the data that the client would send. */
  readonly Archives?: readonly { readonly Name: string; readonly Digest: string }[];
}

/** The response of POST /stacks/{name}/files/dry-run. */
export interface FilesFoundJson {
  /** For each key the id of its image, or "" if the archive must be sent. */
  readonly Images: readonly string[];
  /** The requested `Archives` that exist in the stack with different data. */
  readonly Different: readonly PresentArchiveJson[];
}

export interface PresentArchiveJson {
  readonly Name: string;
  /** The ID of the secret's version. */
  readonly ID: string;
  /** The mount kind, as in `x-skep-mounts`. */
  readonly Kind: string;
  /** Absent if no node can deliver the archive. */
  readonly Entries?: readonly Entry[];
}

/** Body of POST /stacks/{name}/files/read. The response is an archive of the root folder and `Paths` (default: all). */
export interface FilesReadJson {
  readonly ID: string;
  readonly Paths?: readonly string[];
}

/** The response of POST /stacks/{name}/files. */
export interface FilesStoredJson {
  readonly Image: string;
}
