/** An entry of a project file archive. The API types use it too, so this file must not import Node modules. */
export interface Entry {
  /** A relative POSIX path. The first entry is the mounted file or folder itself, with the path "". */
  readonly path: string;
  readonly type: "file" | "folder" | "link";
  readonly mode: number;
  readonly size: number;
  /** The SHA-256 of a file in hex, the target of a link, or "". */
  readonly content: string;
  /** Absent if the entry should belong to the container's user. */
  readonly owner?: Owner;
  /**
   * Set if git ignores the file, which may therefore exist in only one checkout (working copy) of the project. A deploy
   * from a checkout that merely lacks the file does not delete it. Nor does a deploy overwrite a task's changes to it.
   */
  readonly isLocal?: true;
  /**
   * The name of the checkout that supplied what a fresh clone would lack: the whole entry if git ignores it, and
   * otherwise its custom mode or owner. Only clients read this field.
   */
  readonly sender?: string;
  /**
   * Only on the first entry: the paths at or below which ignored files were removed on purpose. A volume keeps all other
   * ignored files that an archive lacks, because it may have their only copy.
   */
  readonly removed?: readonly string[];
}

export interface Owner {
  readonly uid: number;
  readonly gid: number;
}
