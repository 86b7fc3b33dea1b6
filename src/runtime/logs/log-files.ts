import { closeSync, existsSync, fstatSync, openSync, read, statSync } from "node:fs";
import { promisify } from "node:util";
import type { Clock, Timer } from "../../base/clock.ts";
import { unlessMissing } from "../../base/errors.ts";
import { type Grace, gapNotice, planClosing, readerGrace } from "./deleted-files.ts";
import type { LogEntry, RecordHead } from "./log-parser.ts";
import { findTail } from "./log-tail.ts";
import { listRotatedFiles } from "./rotated-files.ts";

/** How often a reader's files are checked for deleted ones. */
const checkMs = 1_000;
const readFrom = promisify(read);

/** The log of one container. */
export interface LogSource {
  readonly path: string;
  /** Resolves when the container has exited. A follower then reads the rest of the log and ends. */
  readonly ended: Promise<unknown>;
  readonly clock: Clock;
  readonly grace?: Grace;
}

export interface LogChunk {
  /** Complete records. */
  readonly records: Buffer;
  /** The position after them. */
  readonly next: number;
  /** Set if output before the records was missed. */
  readonly notice: LogEntry | undefined;
}

interface OpenFile {
  readonly fd: number;
  readonly inode: number;
  readonly start: number;
  /** Infinity until the file has been replaced. */
  end: number;
  isDeleted: boolean;
}

/**
 * The files of a log that one reader has open. A position counts the bytes from the start of the first one, through all
 * files. Rotation deletes files, which can be read while they are open here, so they are closed after a grace period.
 *
 * Files are opened synchronously, because the next replacement may follow within milliseconds.
 */
export class LogFiles {
  readonly #source: LogSource;
  #files: OpenFile[] = [];
  /** The position after the last file that was closed or replaced. */
  #end = 0;
  /** The replacements that were reported, less those whose new file was opened. */
  #unopenedCount = 0;
  /** The positions ahead of the reader at which a file was replaced before it could be opened. */
  #skipped: number[] = [];
  #timer: Timer | undefined;
  /** Counted in checks, so that a pause of the daemon itself is not held against the reader. */
  #idleMs = 0;
  #isInUse = false;
  #isCheckDue = false;

  constructor(source: LogSource) {
    this.#source = source;
  }

  /** Opens the rotated files too. Call it before any other method. */
  openAll(): void {
    const { path } = this.#source;
    const rotated = existsSync(path) ? listRotatedFiles(path) : [];
    // The last one may be a hard link to the current file.
    for (const file of [...rotated, { path }]) this.#open(file.path);
  }

  /** Opens the current file, and those that came and went before it. False if it is open already, or missing. */
  openNewest(): boolean {
    const { path } = this.#source;
    const last = this.#files.at(-1)?.inode;
    const current = statSync(path, { throwIfNoEntry: false })?.ino;
    if (current === undefined || current === last) return false;
    const rotated = listRotatedFiles(path);
    const lastIndex = rotated.findIndex(({ inode }) => inode === last);
    const between = lastIndex < 0 ? [] : rotated.slice(lastIndex + 1);
    const count = [...between, { path }].filter((file) => this.#open(file.path)).length;
    if (last !== undefined) this.#unopenedCount -= count;
    if (count > 0) this.#closeDeleted();
    return count > 0;
  }

  /** Opens the current file, and notes a gap if files were replaced faster than they could be opened. */
  onChanged(isReplacement: boolean): void {
    this.openNewest();
    if (isReplacement) this.#unopenedCount += 1;
    if (this.#unopenedCount <= 0) return;
    this.#unopenedCount = 0;
    // Of those before the first open file, one is enough, since they belong to the same gap.
    const firstStart = this.#files[0]?.start ?? this.#end;
    const kept = this.#skipped.filter((start, index) => index === 0 || start >= firstStart);
    this.#skipped = [...new Set([...kept, this.#end])];
  }

  /** The position of an offset in the newest file. A shorter file has been replaced, and is read from its start. */
  positionInNewest(offset: number): number {
    const file = this.#files.at(-1);
    if (file === undefined) return this.#end;
    return file.start + (offset > fstatSync(file.fd).size ? 0 : offset);
  }

  /** The position at which the last `count` selected lines begin. */
  async findTail(count: number, isWanted: (head: RecordHead) => boolean): Promise<number> {
    const files = [...this.#files];
    const fds = files.map(({ fd }) => fd);
    const { file, offset } = await this.#use(() => findTail(fds, count, isWanted));
    return (files[file]?.start ?? 0) + offset;
  }

  /**
   * Reads the next records, at most `bytesMax` of them. Without `target`, they get a buffer of their own. Returns
   * undefined at the end of the log.
   */
  async read(position: number, bytesMax: number, target?: Buffer): Promise<LogChunk | undefined> {
    let [at, missedBytes] = [position, 0];
    const hasSkipped = () => this.#skipped.some((start) => start <= at);
    const chunkOf = (records: Buffer, next: number): LogChunk => {
      const nowMs = this.#source.clock.now();
      if (!hasSkipped() && missedBytes === 0) return { records, next, notice: undefined };
      const notice = gapNotice(hasSkipped() ? undefined : missedBytes, records, nowMs);
      this.#skipped = this.#skipped.filter((start) => start > at);
      return { records, next, notice };
    };
    this.#idleMs = 0;
    for (;;) {
      const file = this.#files.find(({ end }) => end > at);
      const from = Math.max(at, file?.start ?? this.#end);
      [at, missedBytes] = [from, missedBytes + from - at];
      if (file === undefined) break;
      // Taken before reading: the end of a file is final only if the file had been replaced before.
      const { fd, start, end } = file;
      const length = Math.max(0, Math.min(bytesMax, start + fstatSync(fd).size - at));
      const buffer = target ?? Buffer.allocUnsafe(length);
      const { bytesRead } = length
        ? await this.#use(() => readFrom(fd, buffer, 0, length, from - start))
        : { bytesRead: 0 };
      const completeBytes = buffer.subarray(0, bytesRead).lastIndexOf(0x0a) + 1;
      // Records are shorter than a chunk, so a full chunk without a newline is corrupt, and is skipped.
      if (completeBytes > 0 || bytesRead === bytesMax)
        return chunkOf(buffer.subarray(0, completeBytes), at + (completeBytes || bytesRead));
      if (end !== Infinity) at = end;
      else if (file.end === Infinity) break;
    }
    return missedBytes > 0 || hasSkipped() ? chunkOf(Buffer.alloc(0), at) : undefined;
  }

  /** Moves a position on within its file. `skip` gets the offset in that file, and returns the new one. */
  async skip(at: number, skip: (fd: number, offset: number) => Promise<number>): Promise<number> {
    const file = this.#files.find(({ start, end }) => start <= at && at < end);
    return file ? file.start + (await this.#use(() => skip(file.fd, at - file.start))) : at;
  }

  /** Closes the files that the reader has finished. */
  closeBefore(position: number): void {
    this.#close(this.#files.filter(({ end }) => end <= position));
  }

  close(): void {
    this.#timer?.cancel();
    this.#close(this.#files);
  }

  #open(path: string): boolean {
    const fd = openIfThere(path);
    if (fd === undefined) return false;
    const { ino: inode } = fstatSync(fd);
    // An inode number is not reused while the file is open, so an equal number means the same file.
    if (this.#files.some((file) => file.inode === inode)) {
      closeSync(fd);
      return false;
    }
    const previous = this.#files.at(-1);
    if (previous) this.#finish(previous);
    this.#files.push({ fd, inode, start: this.#end, end: Infinity, isDeleted: false });
    if (this.#timer === undefined) this.#checkLater();
    return true;
  }

  #finish(file: OpenFile): void {
    if (file.end !== Infinity) return;
    file.end = file.start + fstatSync(file.fd).size;
    this.#end = file.end;
  }

  /** No file is closed during `work`, which would otherwise read whatever gets its descriptor next. */
  async #use<T>(work: () => Promise<T>): Promise<T> {
    this.#isInUse = true;
    try {
      return await work();
    } finally {
      this.#isInUse = false;
      this.#idleMs = 0;
      if (this.#isCheckDue) this.#closeDeleted();
    }
  }

  #checkLater(): void {
    this.#timer = this.#source.clock.setTimer(checkMs, () => {
      this.#idleMs += checkMs;
      this.#checkLater();
      try {
        this.#closeDeleted();
      } catch {
        // The disk has failed, which the reader's next read reports.
      }
    });
  }

  #closeDeleted(): void {
    this.#isCheckDue = this.#isInUse;
    if (this.#isInUse) return;
    for (const file of this.#files) file.isDeleted ||= fstatSync(file.fd).nlink === 0;
    const deleted = this.#files.filter(({ isDeleted }) => isDeleted);
    if (deleted.length === 0) return;
    const { path, grace = readerGrace } = this.#source;
    const sizes = deleted.map(({ fd, start, end }) =>
      end === Infinity ? fstatSync(fd).size : end - start,
    );
    const count = planClosing(sizes, { idleMs: this.#idleMs, isRemoved: !existsSync(path) }, grace);
    const closing = deleted.slice(0, count);
    for (const file of closing) this.#finish(file);
    this.#close(closing);
  }

  #close(files: readonly OpenFile[]): void {
    if (files.length === 0) return;
    this.#files = this.#files.filter((file) => !files.includes(file));
    for (const { fd } of files) closeSync(fd);
  }
}

export function openIfThere(path: string): number | undefined {
  try {
    return openSync(path, "r");
  } catch (error) {
    return unlessMissing(error);
  }
}
