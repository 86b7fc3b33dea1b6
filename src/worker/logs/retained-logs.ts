import { copyFile, link, mkdir, readdir, rm, stat } from "node:fs/promises";
import { basename, join } from "node:path";
import { KeyedMutex } from "../../base/async/keyed-mutex.ts";
import { writeFileAtomic } from "../../base/atomic-file.ts";
import type { Clock, Timer } from "../../base/clock.ts";
import { readDiskSpace } from "../../base/disk-space.ts";
import { errnoCode, errorMessage } from "../../base/errors.ts";
import { isMissing } from "../../base/exists.ts";
import { readJsonRecord } from "../../base/json-record.ts";
import type { Logger } from "../../base/log.ts";
import type { LogOwner } from "../../model/log-selector.ts";
import { containerIdOf } from "../../model/task-name.ts";
import type { LogEntry } from "../../runtime/logs/log-parser.ts";
import { listRotatedFiles } from "../../runtime/logs/rotated-files.ts";
import { type LineOptions, readLines } from "../../runtime/logs/whole-lines.ts";
import { budgetBytes, expiredLogs, type RetainedLog } from "./expiry.ts";

const expireEveryMs = 10_000;
/** If a task's log is larger, only its newest files are retained. */
const taskBytesMax = 128 * 2 ** 20;
const logFile = "container.log";
const recordFile = "task.json";

export interface RetainedLogsDeps {
  readonly clock: Clock;
  readonly log: Logger;
}

/** Retains the logs of this node's removed tasks. Best effort: a failure loses a log, but never blocks a task. */
export class RetainedLogs {
  readonly #folder: string;
  readonly #deps: RetainedLogsDeps;
  readonly #logs = new Map<string, RetainedLog>();
  readonly #mutex = new KeyedMutex();
  #timer: Timer | undefined;

  constructor(folder: string, deps: RetainedLogsDeps) {
    this.#folder = folder;
    this.#deps = deps;
  }

  /** Loads the records, deletes incomplete folders left by a crash, and starts the expiry timer. */
  start(): void {
    void this.#runExclusive(async () => {
      for (const name of await readdir(this.#folder).catch(() => [])) {
        const path = join(this.#folder, name, recordFile);
        const record = await readRecord(path);
        if (record) this.#logs.set(record.taskId, record);
        else if (!(await isMissing(path)))
          this.#deps.log.warn({ path }, "keeping a log whose record cannot be read");
        else await rm(join(this.#folder, name), { recursive: true, force: true });
      }
    });
    const tick = (): void => {
      void this.#runExclusive(() => this.#expire());
      this.#timer = this.#deps.clock.setTimer(expireEveryMs, tick);
    };
    tick();
  }

  async stop(): Promise<void> {
    this.#timer?.cancel();
    await this.list(); // waits for the operations in progress
  }

  /** Newest first. */
  async list(): Promise<RetainedLog[]> {
    await this.#runExclusive(async () => {});
    return [...this.#logs.values()].sort((a, b) => b.keptAtMs - a.keptAtMs);
  }

  /** Retains the log at `path`, whose container is about to be removed. */
  async retain(owner: LogOwner, path: string): Promise<void> {
    const folder = this.#folderOf(owner);
    await this.#runExclusive(async () => {
      const current = await stat(path).catch(() => undefined);
      if (current === undefined || this.#logs.has(owner.taskId)) return;
      const rotated = listRotatedFiles(path).filter(({ inode }) => inode !== current.ino);
      if (current.size === 0 && rotated.length === 0) return;
      try {
        await mkdir(folder, { recursive: true, mode: 0o700 });
        await linkOrCopy(path, join(folder, logFile));
        let bytes = current.size;
        for (const file of rotated.reverse()) {
          if (bytes + file.bytes > taskBytesMax) break;
          await linkOrCopy(file.path, join(folder, basename(file.path)));
          bytes += file.bytes;
        }
        const record = { ...owner, bytes, keptAtMs: this.#deps.clock.now() };
        await writeFileAtomic(join(folder, recordFile), JSON.stringify(record));
        this.#logs.set(owner.taskId, record);
      } catch (error) {
        await rm(folder, { recursive: true, force: true });
        throw error;
      }
    });
  }

  /** The newest file of a task's log, if it is retained. */
  pathOf(taskId: string): string | undefined {
    const record = this.#logs.get(taskId);
    return record && join(this.#folderOf(record), logFile);
  }

  /** A log that has expired meanwhile has no lines. */
  read(owner: LogOwner, options: LineOptions): AsyncIterable<LogEntry[]> {
    const path = join(this.#folderOf(owner), logFile);
    const source = { path, ended: Promise.resolve(), clock: this.#deps.clock };
    return readLines(source, { ...options, follow: false });
  }

  async #expire(): Promise<void> {
    const logs = [...this.#logs.values()];
    if (logs.length === 0) return;
    await mkdir(this.#folder, { recursive: true, mode: 0o700 }); // Operators may delete it to free space.
    const budget = budgetBytes(await readDiskSpace(this.#folder), logs);
    for (const record of expiredLogs(logs, budget, this.#deps.clock.now())) {
      await rm(this.#folderOf(record), { recursive: true, force: true });
      this.#logs.delete(record.taskId);
    }
  }

  #folderOf({ taskId }: LogOwner): string {
    return join(this.#folder, containerIdOf(taskId));
  }

  async #runExclusive(work: () => Promise<void>): Promise<void> {
    await this.#mutex.run("", work).catch((error: unknown) => {
      const err = errorMessage(error);
      this.#deps.log.warn({ err }, "could not keep or delete the log of a removed task");
    });
  }
}

async function linkOrCopy(from: string, to: string): Promise<void> {
  await link(from, to).catch((error: unknown) =>
    // The last rotation may have just deleted an old file.
    errnoCode(error) === "ENOENT" ? undefined : copyFile(from, to),
  );
}

async function readRecord(path: string): Promise<RetainedLog | undefined> {
  const isValid = (record: RetainedLog) =>
    [record.keptAtMs, record.bytes].every(Number.isSafeInteger);
  return await readJsonRecord(path, { isValid }).catch(() => undefined);
}
