/** One line of an archive. The API lists them too, so this file needs nothing of Node. */
export interface Entry {
  /** Relative, with "/". The first entry is the mounted file or folder itself, and has "". */
  readonly path: string;
  readonly type: "file" | "folder" | "link";
  readonly mode: number;
  readonly size: number;
  /** The SHA-256 of a file in hex, the target of a link, or "". */
  readonly content: string;
  /** Absent if the entry shall belong to the container's user. */
  readonly owner?: Owner;
  /** Git ignores it, so it never replaces what a task wrote, and stays when the next checkout lacks it. */
  readonly isLocal?: true;
  /** The checkout that has sent such an entry, or has set an unusual mode or owner. Only clients read it. */
  readonly sender?: string;
}

export interface Owner {
  readonly uid: number;
  readonly gid: number;
}
