import { closeSync, fstatSync, read, readSync, statSync } from "node:fs";
import { promisify } from "node:util";
import { keptFiles } from "../kept-files.ts";
import { openIfThere } from "../log-files.ts";
import { LineSplitter, type LogEntry, parseLogLine } from "../log-parser.ts";
import { LineJoiner } from "../whole-lines.ts";

/** More than the longest entry, and little enough to be parsed in a few milliseconds. */
const chunkBytes = 24 * 1024;
/** The length of an entry's time, down to its nanoseconds. */
const headBytes = 29;

/** A place in a log, as JSON. It outlasts rotations, and does not depend on the order of the entries' times. */
export interface FeedPosition {
  /** The inode and the first bytes of a file, since inodes are used again. "" stands before the oldest file. */
  readonly file: string;
  readonly offset: number;
  /** The lines that have no end yet, in base64. */
  readonly begun: readonly (Omit<LogEntry, "data"> & { readonly data: string })[];
}

/** Where a log is now, and whether it can still grow. */
export interface FeedSource {
  readonly path: string;
  readonly hasEnded: boolean;
}

export interface FeedPiece {
  readonly lines: readonly LogEntry[];
  readonly hasMore: boolean;
  /** Rotation has overtaken the reader, so lines may be missing near these. */
  readonly hasGap: boolean;
}

interface OpenFile {
  readonly id: string;
  readonly fd: number;
}

export const logStart: FeedPosition = { file: "", offset: 0, begun: [] };

/** The position after all that the log has now. */
export function logEnd(path: string): FeedPosition {
  const files = openFiles(path);
  const last = files.at(-1);
  const end = last ? { file: last.id, offset: fstatSync(last.fd).size, begun: [] } : logStart;
  for (const { fd } of files) closeSync(fd);
  return end;
}

/**
 * Reads a log piece by piece for a receiver that confirms later, and goes back if it does not. It has no buffer, and only
 * keeps open the files that it has read since the last confirmation. No method may be called during a `read`.
 */
export class LogFeed {
  #confirmed: FeedPosition;
  #position: FeedPosition;
  #open: OpenFile[] = [];
  /** The log's `stampOf` when it was last read to its end. */
  #seen: string | undefined;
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
  hasNews(source: FeedSource): boolean {
    return stampOf(source) !== this.#seen;
  }

  /** The next whole lines. At the end of an ended log, also those that will never be completed. */
  async read(source: FeedSource): Promise<FeedPiece> {
    this.#hasGap = false;
    const stamp = stampOf(source);
    const file = this.#fileAt(source.path);
    // Asked before reading: the end of a file is final only if the next one was there before.
    const next = file && this.#fileAfter(file, source.path);
    const { offset, begun } = this.#position;
    const chunk = file ? await readChunk(file.fd, offset) : Buffer.alloc(0);
    const isFull = chunk.length === chunkBytes;
    const joiner = new LineJoiner();
    for (const part of begun) joiner.push({ ...part, data: Buffer.from(part.data, "base64") });
    const entries = new LineSplitter().push(chunk).flatMap((line) => parseLogLine(line) ?? []);
    const lines = entries.flatMap((entry) => joiner.push(entry));
    const hasMore = isFull || next !== undefined;
    const unfinished = joiner.unfinished();
    if (!hasMore) this.#seen = stamp;
    if (!hasMore && source.hasEnded) {
      lines.push(...unfinished.splice(0));
      this.close();
    }
    // A full chunk without an entry is damage, such as the zeros that a power cut leaves.
    const used = chunk.lastIndexOf("\n") + 1 || (isFull ? chunkBytes : 0);
    this.#position = {
      ...this.#position,
      ...(next && !isFull ? { file: next.id, offset: 0 } : { offset: offset + used }),
      begun: unfinished.map((part) => ({
        ...part,
        data: Buffer.from(part.data).toString("base64"),
      })),
    };
    return { lines, hasMore, hasGap: this.#hasGap };
  }

  /** All that was read has arrived. */
  confirm(): void {
    this.#wasRewound = false;
    this.#confirmed = this.#position;
    this.#keepOnly(this.#confirmed.file);
  }

  /** Goes back to the last confirmation. */
  rewind(): void {
    this.#wasRewound = true;
    if (this.#position !== this.#confirmed) this.#seen = undefined;
    this.#position = this.#confirmed;
    this.#keepOnly(this.#confirmed.file);
  }

  /** Closes all files. A later `read` opens them again. */
  close(): void {
    this.#keepOnly("");
  }

  /** If the position's file is gone, all that remain are newer, so it goes on with the oldest. */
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
    if (known || statSync(path, { throwIfNoEntry: false })?.ino === fstatSync(file.fd).ino)
      return known;
    return this.#choose(path, (all) => {
      const index = all.findIndex(({ id }) => id === file.id);
      if (index >= 0 || all[0] === undefined) return all[index + 1];
      if (isEndOf(all[0], file)) return all[1];
      // A log with a single file replaces it under a reader that keeps up, too.
      this.#hasGap ||= all.length > 1 || this.#wasRewound;
      return all[0];
    });
  }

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

function stampOf({ path, hasEnded }: FeedSource): string {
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
    for (const one of [...keptFiles(path).map((file) => file.path), path]) {
      const fd = openIfThere(one);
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

/** Rotation replaces the oldest file by a copy of its end if the log is too large. */
function isEndOf(copy: OpenFile, whole: OpenFile): boolean {
  const cut = fstatSync(whole.fd).size - fstatSync(copy.fd).size;
  return cut > 0 && headOf(whole.fd, cut) === headOf(copy.fd, 0);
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
