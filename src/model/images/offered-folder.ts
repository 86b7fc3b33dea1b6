import { ClusterError } from "../../base/errors.ts";

/** A build context folder on the client. The build fetches only the files that the node has not cached. */
export interface OfferedFolder {
  /** A cache key that is stable across builds of this folder, but not necessarily unique to it. */
  readonly key: string;
  /** Identifies which subset of the folder's files the build selects. */
  readonly selection: string;
  /** Lists the entries, parents before children. Called once. */
  list(): Promise<OfferedEntry[]>;
  /** The contents of files of the list, in the same order. Each must be read to its end before the next one. */
  read(files: readonly OfferedEntry[]): AsyncIterable<OfferedContent>;
  close(): void;
}

export interface OfferedEntry {
  /** The position in the client's list. */
  readonly index: number;
  /** The path as sent by the client. Untrusted: it may point outside the folder. */
  readonly name: string;
  readonly type: "file" | "directory" | "symlink";
  /** The permissions, as in `chmod`. */
  readonly mode: number;
  readonly size: number;
  readonly mtimeMs: number;
  readonly linkname: string;
  /** Changes whenever the content changes. If "", the file is transferred for every build. */
  readonly stamp: string;
}

/** A file's content. Its size may differ from the size in the listing. */
export type OfferedContent =
  Buffer | { readonly size: number; readonly parts: AsyncIterable<Buffer> };

/** Limits for a listing, which is held in memory. */
const entriesMax = 1_000_000;
const nameBytesMax = 128 * 1024 * 1024;

/** Collects a folder listing. Throws RESOURCE_EXHAUSTED if it exceeds the limits. */
export async function boundedList(
  batches: AsyncIterable<readonly OfferedEntry[]>,
): Promise<OfferedEntry[]> {
  const entries: OfferedEntry[] = [];
  let nameBytes = 0;
  for await (const batch of batches) {
    for (const entry of batch) {
      entries.push(entry);
      nameBytes += entry.name.length + entry.linkname.length;
    }
    if (entries.length <= entriesMax && nameBytes <= nameBytesMax) continue;
    throw new ClusterError(
      "RESOURCE_EXHAUSTED",
      `the build context has more than ${entriesMax} files, or names of more than ${nameBytesMax} bytes; leave some out with .dockerignore`,
    );
  }
  return entries;
}
