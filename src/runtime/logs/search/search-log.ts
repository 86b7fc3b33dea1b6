import { read } from "node:fs";
import { promisify } from "node:util";
import { streamChunkBytes } from "../../../base/young-garbage.ts";
import { LogFiles } from "../log-files.ts";
import type { LogEntry } from "../log-parser.ts";
import { ChangeSignal, type LogOptions, type LogSource } from "../log-reader.ts";
import { findTail } from "../log-tail.ts";
import type { Begun, Line, Sifted, Sifter, SiftJob } from "./sift.ts";

/** A place with more bytes of unfinished lines is not remembered for `tail`. The one before it serves instead. */
const markBytesMax = 1024;
const readFrom = promisify(read);

/** A place between two records, with all that it takes to go on from there. */
interface Place {
  /** Undefined before the first file. */
  readonly fd: number | undefined;
  readonly offset: number;
  readonly begun: Begun;
}

/** A part of the log, and the number of its matches. */
interface Stretch {
  readonly from: Place;
  count: number;
}

/** The lines that match and lie in the range of time. `tail` counts only those. */
export async function* searchLog(
  source: LogSource,
  options: LogOptions,
  sifter: Sifter,
): AsyncGenerator<LogEntry, void, void> {
  const { follow, signal, tail, untilMs = Infinity } = options;
  const files = new LogFiles(source.path, source.onLost);
  const changes = follow ? new ChangeSignal(source, signal, () => files.look()) : undefined;
  const scan = new Scan(files, options, sifter);
  try {
    files.look();
    files.lookBack();
    if (tail === 0) await scan.skipAll();
    else if (tail !== undefined) yield* scan.lastMatches(tail, !follow);
    if (tail !== undefined && !follow) return;
    while (!signal?.aborted) {
      if (changes?.failure !== undefined) throw changes.failure;
      // Checked before reading, so that the last pass starts after the container's exit.
      const isLast = changes === undefined || changes.ended || source.clock.now() > untilMs;
      if (follow) files.look();
      yield* scan.toEnd();
      if (isLast) return yield* await scan.unfinished();
      await changes.next();
    }
  } finally {
    scan.release();
    changes?.close();
    files.close();
  }
}

/** Goes through the files of a log, and holds one chunk at a time. */
class Scan {
  readonly #files: LogFiles;
  readonly #sifter: Sifter;
  readonly #wanted: Pick<SiftJob, "streams" | "sinceMs" | "untilMs">;
  /** It is kept until the lines of its chunk are passed on, so a slow client holds up the reading of all logs. */
  #buffer: Uint8Array | undefined;
  #place: Place = { fd: undefined, offset: 0, begun: { stdout: undefined, stderr: undefined } };

  constructor(files: LogFiles, options: LogOptions, sifter: Sifter) {
    const { sinceMs = -Infinity, untilMs = Infinity, stdout, stderr } = options;
    const both = ["stdout", "stderr"] as const;
    const streams = stdout || stderr ? both.filter((name) => options[name]) : both;
    this.#files = files;
    this.#sifter = sifter;
    this.#wanted = { streams, sinceMs, untilMs };
  }

  release(): void {
    if (this.#buffer) this.#sifter.buffers.giveBack(this.#buffer);
    this.#buffer = undefined;
  }

  async skipAll(): Promise<void> {
    const { all } = this.#files;
    const { file, offset } = await findTail(all, 0, () => true);
    this.#place = { ...this.#place, fd: all[file], offset };
  }

  async *toEnd(): AsyncGenerator<LogEntry> {
    for (let found = await this.#step(false); found; found = await this.#step(false)) {
      while (this.#files.all.indexOf(this.#place.fd ?? -1) > 0) this.#files.next();
      for (const line of found.lines) yield entryOf(line);
    }
  }

  async unfinished(): Promise<LogEntry[]> {
    return (await this.#sift(undefined, false)).lines.map(entryOf);
  }

  /** Counts first, and then reads the parts with the last matches again, so that no lines wait in memory. */
  async *lastMatches(count: number, withUnfinished: boolean): AsyncGenerator<LogEntry> {
    const { stretches, total } = await this.#lastStretches(count);
    const end = this.#place;
    const rest = withUnfinished ? (await this.unfinished()).slice(-count) : [];
    let surplus = Math.max(0, total + rest.length - count);
    for (const stretch of stretches) {
      this.#place = stretch.from;
      for (let left = stretch.count; left > 0; ) {
        const lines = (await this.#step(false))?.lines.slice(0, left);
        if (lines === undefined) break;
        yield* lines.slice(surplus).map(entryOf);
        surplus = Math.max(0, surplus - lines.length);
        left -= lines.length;
      }
    }
    this.#place = end;
    yield* rest;
  }

  async #lastStretches(count: number): Promise<{ stretches: Stretch[]; total: number }> {
    const stretches: Stretch[] = [];
    let current: Stretch = { from: this.#place, count: 0 };
    let total = 0;
    for (let found = await this.#step(true); found; found = await this.#step(true)) {
      if (current.count === 0 && found.count > 0) stretches.push(current);
      current.count += found.count;
      total += found.count;
      while (total - (stretches[0]?.count ?? 0) >= count) total -= stretches.shift()?.count ?? 0;
      // Without the copy, a begun line would keep its whole chunk in memory.
      if (Object.values(found.begun).every((line) => !line || line.bytes.length <= markBytesMax))
        current = { from: structuredClone(this.#place), count: 0 };
    }
    return { stretches, total };
  }

  /** Sifts the next chunk. Undefined at the end of the log. */
  async #step(onlyCounts: boolean): Promise<Sifted | undefined> {
    this.release();
    const buffer = await this.#sifter.buffers.take();
    this.#buffer = buffer;
    for (;;) {
      const { fd = -1, offset, begun } = this.#place;
      // Checked before reading: the end of a file is final only if the file had been replaced before.
      const isNewest = fd === this.#files.newest;
      const { bytesRead } = this.#files.all.includes(fd)
        ? await readFrom(fd, buffer, 0, streamChunkBytes, offset)
        : { bytesRead: 0 };
      const whole = buffer.subarray(0, bytesRead).lastIndexOf(0x0a) + 1;
      if (whole > 0 || bytesRead === streamChunkBytes) {
        // A thread would get a copy of the whole buffer for a single new line.
        const isSmall = whole < streamChunkBytes / 2;
        const chunk = isSmall ? buffer.slice(0, whole) : buffer.subarray(0, whole);
        const found = await this.#sift(chunk, onlyCounts);
        // No record fills a chunk, so one without a line break is damage.
        this.#place = { fd, offset: offset + (whole || bytesRead), begun: found.begun };
        return found;
      }
      const { all } = this.#files;
      if (isNewest || all.length === 0) break;
      this.#place = { fd: all[all.indexOf(fd) + 1], offset: 0, begun };
    }
    this.release();
    return undefined;
  }

  #sift(chunk: Uint8Array | undefined, onlyCounts: boolean): Promise<Sifted> {
    return this.#sifter.sift({ ...this.#wanted, chunk, begun: this.#place.begun, onlyCounts });
  }
}

function entryOf({ atMs, nanos, stream, bytes }: Line): LogEntry {
  return { atMs, nanos, stream, data: Buffer.from(bytes, "latin1") };
}
