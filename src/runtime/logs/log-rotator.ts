import {
  constants,
  createReadStream,
  type FSWatcher,
  linkSync,
  renameSync,
  rmSync,
  statSync,
  watch,
  writeFileSync,
} from "node:fs";
import { rm, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { CoalescedRun } from "../../base/async/coalesced-run.ts";
import type { Clock, Timer } from "../../base/clock.ts";
import { errnoCode, unlessMissing } from "../../base/errors.ts";
import type { LogLimits } from "../../model/containers/log-config.ts";
import { listNumberedFiles, listRotatedFiles, planPrune, replacementOf } from "./rotated-files.ts";

/** The shortest time between two checks of a growing log. A silent log is not checked. */
const checkIntervalMs = 200;
/** How far a log may outgrow its limits between two checks, or while no daemon runs. */
const burstBytes = 16 * 2 ** 20;
/** conmon's command to continue in a new log file. */
const reopenCommand = "2 0 0\n";

/** The size at which conmon replaces the log by itself. */
export function conmonLimit({ fileBytes, files }: LogLimits): number {
  return files === 1 ? fileBytes : files * fileBytes + burstBytes;
}

/** Replaces a full log by an empty file, as conmon does. No conmon may be writing to it. */
export function replaceIfFull(path: string, fileBytes: number): void {
  if ((statSync(path, { throwIfNoEntry: false })?.size ?? 0) < fileBytes) return;
  writeFileSync(replacementOf(path), "", { mode: 0o600 });
  renameSync(replacementOf(path), path);
}

export interface LogRotatorOptions {
  readonly path: string;
  /** The named pipe from which conmon reads commands. */
  readonly controlPipe: string;
  readonly limits: LogLimits;
  readonly clock: Clock;
  /** Called only for the first of consecutive errors. */
  readonly onError: (error: unknown) => void;
}

/**
 * Rotates a container's log. conmon can only replace its log file, so each file gets a numbered hard link that survives
 * the replacement. Links and renames are synchronous, so that readers never see a partial rotation.
 */
export class LogRotator {
  readonly #options: LogRotatorOptions;
  readonly #prunes = new CoalescedRun(() => this.#prune());
  #watcher: FSWatcher | undefined;
  #timer: Timer | undefined;
  /** The inode of the file that conmon has been asked to replace. */
  #replacing: number | undefined;
  #isFailing = false;
  #isStopped = false;

  constructor(options: LogRotatorOptions) {
    this.#options = options;
  }

  /** Checks the log now, and again after it has changed. */
  start(): void {
    const scheduleCheck = (): void => {
      this.#unwatch();
      this.#timer = this.#options.clock.setTimer(checkIntervalMs, () => this.start());
    };
    try {
      this.#watcher = watch(dirname(this.#options.path), scheduleCheck).on("error", scheduleCheck);
    } catch {
      scheduleCheck(); // The host has run out of inotify watches.
    }
    this.#check((inode) => this.#requestReopen(inode));
  }

  /** Checks the log for the last time, after the container has exited. */
  finish(): void {
    const { path, limits } = this.#options;
    this.#unwatch();
    if (!this.#isStopped) this.#check(() => replaceIfFull(path, limits.fileBytes));
  }

  /** Resolves when no more files are written. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#unwatch();
    await this.#prunes.idle();
  }

  #unwatch(): void {
    this.#watcher?.close();
    this.#timer?.cancel();
  }

  #check(replace: (inode: number) => void): void {
    const { path, limits, onError } = this.#options;
    try {
      const stats = statSync(path, { throwIfNoEntry: false });
      if (stats === undefined) return;
      const isNew = stats.nlink === 1; // It has no numbered link yet.
      const isFull = stats.size >= limits.fileBytes;
      const wasReplaced = this.#replacing !== undefined && this.#replacing !== stats.ino;
      if (isNew) this.#addNumber(path);
      if (isNew || wasReplaced) this.#replacing = undefined;
      if (isFull) replace(stats.ino);
      if (isNew || isFull || wasReplaced) this.#prunes.request().catch(onError);
      this.#isFailing = false;
    } catch (error) {
      if (!this.#isFailing) onError(error);
      this.#isFailing = true;
    }
  }

  #addNumber(file: string): void {
    const { path } = this.#options;
    linkSync(file, `${path}.${(listNumberedFiles(path).at(-1)?.number ?? 0) + 1}`);
  }

  // conmon's own count of bytes goes on after a reopen, so it may replace the next file at once. That file therefore gets
  // its number before conmon opens it. Returns false if conmon has replaced the log meanwhile.
  #numberNextFile(inode: number): boolean {
    const { path } = this.#options;
    const next = replacementOf(path);
    writeFileSync(next, "", { flag: "a", mode: 0o600 });
    if (statSync(path).ino !== inode) return false;
    try {
      if (statSync(next).nlink === 1) this.#addNumber(next);
      return true;
    } catch (error) {
      return unlessMissing(error) ?? false;
    }
  }

  #requestReopen(inode: number): void {
    if (this.#replacing === inode || !this.#numberNextFile(inode)) return;
    this.#replacing = inode;
    const flag = constants.O_WRONLY | constants.O_NONBLOCK;
    writeFile(this.#options.controlPipe, reopenCommand, { flag }).catch((error: unknown) => {
      // These mean that the container has just exited.
      const hasExited = ["ENXIO", "ENOENT", "EPIPE"].includes(errnoCode(error) ?? "");
      if (!hasExited) this.#options.onError(error);
    });
  }

  async #prune(): Promise<void> {
    const { path, limits } = this.#options;
    const current = statSync(path).ino;
    const full = listRotatedFiles(path).filter(({ inode }) => inode !== current);
    const { removed, cutBytes } = planPrune(
      full.map(({ bytes }) => bytes),
      limits,
    );
    for (const file of full.slice(0, removed)) await rm(file.path, { force: true });
    const oldest = full[removed];
    if (oldest === undefined || cutBytes === 0) return;
    const temporary = `${path}.cut`;
    try {
      await writeFile(temporary, linesAfter(oldest.path, cutBytes), { mode: 0o600 });
      renameSync(temporary, oldest.path);
    } finally {
      rmSync(temporary, { force: true });
    }
  }
}

/** The content of a file from the first line that begins after `start`. */
async function* linesAfter(path: string, start: number): AsyncGenerator<Buffer> {
  const chunks: AsyncIterable<Buffer> = createReadStream(path, { start });
  let hasBegun = false;
  for await (const chunk of chunks) {
    if (hasBegun) {
      yield chunk;
      continue;
    }
    const lineBreak = chunk.indexOf("\n");
    if (lineBreak < 0) continue;
    hasBegun = true;
    yield chunk.subarray(lineBreak + 1);
  }
}
