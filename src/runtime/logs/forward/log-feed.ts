import { closeSync, fstatSync, read, readSync, statSync } from "node:fs";
import { promisify } from "node:util";
import { openIfThere } from "../log-files.ts";
import { type LogEntry, parseRecords } from "../log-parser.ts";
import { listRotatedFiles } from "../rotated-files.ts";
import { LineJoiner } from "../whole-lines.ts";

/** Larger than the longest entry, but small enough to parse in a few milliseconds. */
const chunkBytes = 24 * 1024;
/** The length of an entry's timestamp, including nanoseconds. */
const headBytes = 29;

/** A JSON-serializable log position. It survives rotation, and does not rely on monotonic timestamps. */
export interface FeedPosition {
  /** The file's inode plus its first timestamp, since inodes are reused. "" means before the oldest file. */
  readonly file: string;
  readonly offset: number;
  /** The partial lines read so far, base64-encoded. */
  readonly begun: readonly (Omit<LogEntry, "data"> & { readonly data: string })[];
}

/** A log's current path, and whether its writer has finished. */
export interface FeedSource {
  readonly path: string;
  readonly hasEnded: boolean;
}

export interface FeedPiece {
  readonly lines: readonly LogEntry[];
  readonly hasMore: boolean;
  /** Whether rotation overtook the reader, so that lines may have been lost. */
  readonly hasGap: boolean;
}

interface OpenFile {
  readonly id: string;
  readonly fd: number;
}

export const logStart: FeedPosition = { file: "", offset: 0, begun: [] };

/** The position at the current end of the log. */
export function logEnd(path: string): FeedPosition {
  const files = openFiles(path);
  const last = files.at(-1);
  const end = last ? { file: last.id, offset: fstatSync(last.fd).size, begun: [] } : logStart;
  for (const { fd } of files) closeSync(fd);
  return end;
}

/**
 * Reads a log in batches for at-least-once delivery: the caller either confirms what it has read, or rewinds. Nothing
 * is buffered; the files read since the last confirmation are held open instead. No method may be called during a
 * `read`.
 */
export class LogFeed {
  #confirmed: FeedPosition;
  #position: FeedPosition;
  #open: OpenFile[] = [];
  /** The log's change stamp when it was last read to the end. */
  #lastStamp: string | undefined;
  #wasRewound = false;
  #hasGap = false;

  constructor(position: FeedPosition) {
    this.#confirmed = position;
    this.#position = position;
  }

  get confirmed(): FeedPosition {
    return this.#confirmed;
  }

  /** Whether `read` may find something. It takes one system call. */
  hasUpdates(source: FeedSource): boolean {
    return readChangeStamp(source) !== this.#lastStamp;
  }

  /** Reads the next complete lines. At the end of a finished log, also returns unterminated ones. */
  async read(source: FeedSource): Promise<FeedPiece> {
    this.#hasGap = false;
    const stamp = readChangeStamp(source);
    const file = this.#fileAt(source.path);
    // Check before reading: EOF is final only if the next file already existed.
    const next = file && this.#fileAfter(file, source.path);
    const { offset, begun } = this.#position;
    const chunk = file ? await readChunk(file.fd, offset) : Buffer.alloc(0);
    const isFull = chunk.length === chunkBytes;
    const joiner = new LineJoiner();
    for (const part of begun) joiner.push({ ...part, data: Buffer.from(part.data, "base64") });
    const lines = joiner.pushAll(parseRecords(chunk));
    const hasMore = isFull || next !== undefined;
    const unfinished = joiner.unfinished();
    if (!hasMore) this.#lastStamp = stamp;
    if (!hasMore && source.hasEnded) {
      lines.push(...unfinished.splice(0));
      this.close();
    }
    // Skip a full chunk with no newline. It is corrupt, e.g. zeros left by a power failure.
    const completeBytes = chunk.lastIndexOf("\n") + 1;
    const consumedBytes = isFull && completeBytes === 0 ? chunkBytes : completeBytes;
    const isFileDone = next !== undefined && !isFull;
    this.#position = {
      ...this.#position,
      ...(isFileDone ? { file: next.id, offset: 0 } : { offset: offset + consumedBytes }),
      begun: unfinished.map((part) => ({
        ...part,
        data: Buffer.from(part.data).toString("base64"),
      })),
    };
    return { lines, hasMore, hasGap: this.#hasGap };
  }

  /** Acknowledges everything read so far as delivered. */
  confirm(): void {
    this.#wasRewound = false;
    this.#confirmed = this.#position;
    this.#keepOnly(this.#confirmed.file);
  }

  /** Goes back to the last confirmation. */
  rewind(): void {
    // While the receiver stays away, a deleted file would take disk space beyond the log's limit.
    if (this.#wasRewound) this.close();
    this.#wasRewound = true;
    if (this.#position !== this.#confirmed) this.#lastStamp = undefined;
    this.#position = this.#confirmed;
    this.#keepOnly(this.#confirmed.file);
  }

  /** Closes all files. A later `read` opens them again. */
  close(): void {
    this.#keepOnly(""); // No file has this id.
  }

  /** Opens the current position's file. If that was rotated away, continues with the oldest remaining file. */
  #fileAt(path: string): OpenFile | undefined {
    const isWanted = ({ id }: OpenFile) => id === this.#position.file;
    const file =
      this.#open.find(isWanted) ?? this.#choose(path, (all) => all.find(isWanted) ?? all[0]);
    if (file === undefined || isWanted(file)) return file;
    this.#hasGap = this.#position.file !== "";
    this.#position = { ...this.#position, file: file.id, offset: 0 };
    return file;
  }

  #fileAfter(file: OpenFile, path: string): OpenFile | undefined {
    const known = this.#open[this.#open.indexOf(file) + 1];
    if (known) return known;
    const isNewest = statSync(path, { throwIfNoEntry: false })?.ino === fstatSync(file.fd).ino;
    if (isNewest) return undefined;
    return this.#choose(path, (all) => {
      const index = all.findIndex(({ id }) => id === file.id);
      if (index >= 0) return all[index + 1];
      // Rotation has removed or replaced `file`.
      if (all[0] === undefined) return undefined;
      if (isTruncatedCopyOf(all[0], file)) return all[1];
      // A single-file log is replaced even when the reader keeps up, so that alone does not indicate a gap.
      this.#hasGap ||= all.length > 1 || this.#wasRewound;
      return all[0];
    });
  }

  /** Opens all files of the log, and closes them again except for the one that `pick` returns. */
  #choose(path: string, pick: (all: OpenFile[]) => OpenFile | undefined): OpenFile | undefined {
    const all = openFiles(path);
    try {
      const chosen = pick(all);
      if (chosen) this.#open.push(chosen);
      return chosen;
    } finally {
      for (const file of all) if (!this.#open.includes(file)) closeSync(file.fd);
    }
  }

  #keepOnly(id: string): void {
    for (const file of this.#open) if (file.id !== id) closeSync(file.fd);
    this.#open = this.#open.filter((file) => file.id === id);
  }
}

function readChangeStamp({ path, hasEnded }: FeedSource): string {
  const stats = statSync(path, { throwIfNoEntry: false });
  return `${stats?.ino} ${stats?.size} ${stats?.mtimeMs} ${hasEnded}`;
}

/** The files of a log that have content, oldest first. */
function openFiles(path: string): OpenFile[] {
  if (statSync(path, { throwIfNoEntry: false }) === undefined) return [];
  const fds: number[] = [];
  let files: OpenFile[] = [];
  try {
    const found = new Map<string, OpenFile>();
    for (const filePath of [...listRotatedFiles(path).map((file) => file.path), path]) {
      const fd = openIfThere(filePath);
      if (fd === undefined) continue;
      fds.push(fd);
      const head = headOf(fd, 0);
      const id = `${fstatSync(fd).ino} ${head}`;
      if (head.length === headBytes) found.set(id, { id, fd });
    }
    files = [...found.values()];
    return files;
  } finally {
    for (const fd of fds) if (!files.some((file) => file.fd === fd)) closeSync(fd);
  }
}

/** When a log is over its size limit, rotation replaces the oldest file with a copy of its tail. */
function isTruncatedCopyOf(copy: OpenFile, original: OpenFile): boolean {
  const cut = fstatSync(original.fd).size - fstatSync(copy.fd).size;
  return cut > 0 && headOf(original.fd, cut) === headOf(copy.fd, 0);
}

function headOf(fd: number, offset: number): string {
  const head = Buffer.alloc(headBytes);
  return head.toString("latin1", 0, readSync(fd, head, 0, headBytes, offset));
}

async function readChunk(fd: number, offset: number): Promise<Buffer> {
  const chunk = Buffer.allocUnsafe(Math.max(1, Math.min(chunkBytes, fstatSync(fd).size - offset)));
  const { bytesRead } = await promisify(read)(fd, chunk, 0, chunk.length, offset);
  return chunk.subarray(0, bytesRead);
}
