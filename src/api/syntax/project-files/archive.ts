import { createHash } from "node:crypto";
import { ClusterError } from "../../../base/errors.ts";
import { field, tryJson } from "../../../base/json-field.ts";
import type { Entry, Owner } from "./entry.ts";

// The archive format for project files: one JSON line per entry, followed by the file's content. Unlike tar it has no
// timestamps, so the same files give the same bytes on every machine. The JSON line has the content's hash, so that a
// reader can skip files that it already has.

/** The limits of one mount. */
export const entriesMax = 50_000;
export const bytesMax = 512 * 2 ** 20;
/** Nodes unpack a mount into memory up to this total of `memoryBytesOf`, and onto disk above it. */
export const memoryBytesMax = 32 * 2 ** 20;
const pageBytes = 4096;
const inodeBytes = 1024;
const lineBytesMax = 16 * 1024;

export type { Entry, Owner };

export interface ReadEntry {
  readonly entry: Entry;
  /** The file's content. Unread chunks are skipped when the next entry is requested. */
  readonly chunks: AsyncIterable<Buffer>;
}

export function entryLine({
  path,
  type,
  mode,
  size,
  content,
  owner,
  isLocal,
  sender,
  removed,
}: Entry): Buffer {
  return Buffer.from(
    `${JSON.stringify({ path, type, mode, size, content, owner, isLocal, sender, removed })}\n`,
  );
}

/** The approximate space that an entry takes in a tmpfs. */
export function memoryBytesOf({ size }: Entry): number {
  return inodeBytes + Math.ceil(size / pageBytes) * pageBytes;
}

/** Whether a path is relative and cannot escape the archive's root. */
export function isEntryPath(path: string): boolean {
  const isSafeName = (name: string) => !["", ".", ".."].includes(name) && !name.includes("\0");
  return path === "" || path.split("/").every(isSafeName);
}

/** Throws DATA_LOSS for an archive that is damaged, or exceeds the limits. */
export async function* readArchive(source: AsyncIterable<Buffer>): AsyncGenerator<ReadEntry> {
  const input = source[Symbol.asyncIterator]();
  let buffer: Buffer = Buffer.alloc(0);
  let entryCount = 0;
  let totalBytes = 0;
  // The unread bytes of the current entry's content.
  let bytesLeft = 0;
  const fill = async (): Promise<boolean> => {
    const { done, value } = await input.next();
    if (!done) buffer = buffer.length === 0 ? value : Buffer.concat([buffer, value]);
    return !done;
  };
  const take = async (): Promise<Buffer> => {
    if (buffer.length === 0 && !(await fill())) throw damaged();
    const piece = buffer.subarray(0, bytesLeft);
    buffer = buffer.subarray(piece.length);
    bytesLeft -= piece.length;
    return piece;
  };
  async function* verified({ content }: Entry): AsyncGenerator<Buffer> {
    const hash = createHash("sha256");
    while (bytesLeft > 0) {
      const piece = await take();
      hash.update(piece);
      yield piece;
    }
    if (hash.digest("hex") !== content) throw damaged();
  }
  const nextEntry = async (): Promise<Entry | undefined> => {
    while (bytesLeft > 0) await take();
    while (!buffer.includes("\n") && buffer.length <= lineBytesMax) {
      if (!(await fill())) break;
    }
    // The end of the archive. An archive without any entry fails to parse below.
    if (buffer.length === 0 && entryCount > 0) return undefined;
    const end = buffer.indexOf("\n") + 1;
    const entry = parseEntry(buffer.toString("utf8", 0, end));
    buffer = buffer.subarray(end);
    entryCount += 1;
    totalBytes += entry.size;
    bytesLeft = entry.size;
    if (entryCount > entriesMax || totalBytes > bytesMax) throw damaged();
    // The root must come first, and must not be a symlink, which the host would follow when mounting it.
    const isRoot = entry.path === "";
    const isFirst = entryCount === 1;
    if (isRoot !== isFirst || (isRoot && entry.type === "link")) throw damaged();
    return entry;
  };
  try {
    for (let entry = await nextEntry(); entry !== undefined; entry = await nextEntry())
      yield { entry, chunks: verified(entry) };
  } finally {
    await input.return?.();
  }
}

function parseEntry(line: string): Entry {
  const json = tryJson(line);
  if (json === undefined) throw damaged();
  const [path, owner] = [field(json, "path"), field(json, "owner") ?? { uid: 0, gid: 0 }];
  const numbers = [
    field(json, "mode"),
    field(json, "size"),
    field(owner, "uid"),
    field(owner, "gid"),
  ];
  const removed = field(json, "removed") ?? [];
  const isValid =
    typeof path === "string" &&
    isEntryPath(path) &&
    typeof (field(json, "sender") ?? "") === "string" &&
    Array.isArray(removed) &&
    removed.every((item) => typeof item === "string") &&
    typeof field(json, "content") === "string" &&
    ["file", "folder", "link"].some((type) => type === field(json, "type")) &&
    numbers.every((value) => typeof value === "number" && Number.isInteger(value) && value >= 0);
  if (!isValid) throw damaged();
  return json as Entry;
}

function damaged(): ClusterError {
  return new ClusterError("DATA_LOSS", "they are damaged; run `skep deploy` in the project again");
}
