import { ClusterError } from "../../base/errors.ts";

/** A folder of a client, of which a build fetches the files that the node does not have yet. */
export interface OfferedFolder {
  /** The same for each build of this folder. Other folders may have it too. */
  readonly key: string;
  /** Differs between builds that select other files of the folder. */
  readonly selection: string;
  /** Parents come before their entries. It is called once. */
  list(): Promise<OfferedEntry[]>;
  /** The contents of files of the list, in the same order. Each must be read to its end before the next one. */
  read(files: readonly OfferedEntry[]): AsyncIterable<OfferedContent>;
  close(): void;
}

export interface OfferedEntry {
  /** The position in the client's list. */
  readonly index: number;
  /** As the client has sent it. It may lead anywhere. */
  readonly name: string;
  readonly type: "file" | "directory" | "symlink";
  /** The permissions, as in `chmod`. */
  readonly mode: number;
  readonly size: number;
  readonly mtimeMs: number;
  readonly linkname: string;
  /** Changes whenever the content does. A file with "" is sent for each build. */
  readonly stamp: string;
}

/** Its size may differ from that of the list. */
export type OfferedContent =
  | Buffer
  | { readonly size: number; readonly parts: AsyncIterable<Buffer> };

/** A list is kept in memory. A longer one is refused. */
const entriesMax = 1_000_000;
const nameBytesMax = 128 * 1024 * 1024;

/** Collects the list of a folder. Throws RESOURCE_EXHAUSTED. */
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
