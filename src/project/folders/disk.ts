import type { Entry } from "../../api/syntax/project-files/archive.ts";

/** The project's files, as far as decisions need them. Paths are absolute. */
export interface Disk {
  /** "unknown" is the answer where there is no checkout, as in the console's editor. */
  typeOf(
    path: string,
  ): "missing" | "file" | "empty file" | "database file" | "folder" | "special" | "unknown";
  scan(path: string, options: ScanOptions): Scan;
  read(path: string): Iterable<Buffer>;
  /** For a missing path: whether the project is in git, which could not have brought it. */
  isPrivate?(path: string): boolean;
}

export interface ScanOptions {
  /** Leaves out databases, and what git ignores unless it lies beside files of the project. */
  readonly onlyOwn: boolean;
  /** The user has said that what git ignores belongs to the project too. */
  readonly withIgnored: boolean;
  /** Paths below that are left out, because they are volumes. The value says whether one is a file. */
  readonly covered: ReadonlyMap<string, boolean>;
}

export interface Scan {
  /** Files have no hash yet. It is empty if the path itself is left out. */
  readonly entries: Entry[];
  /** Whether there is more than files such as .gitkeep. */
  hasFiles: boolean;
  hasFolders: boolean;
  /** What was left out. Folders that cannot be read count as databases, whose containers take them for themselves. */
  readonly databases: string[];
  readonly ignored: string[];
  /** Without git: the first of the entries that a program may have written. */
  doubtful?: string | undefined;
  /** Why the files cannot be sent. The scan has ended there. */
  problem?: string;
}

export function emptyScan(entries: Entry[] = []): Scan {
  return { entries, hasFiles: false, hasFolders: false, databases: [], ignored: [] };
}

/** With it, the project's paths stay what the last deploy has made of them. */
export const noDisk: Disk = { typeOf: () => "unknown", scan: () => emptyScan(), read: () => [] };
