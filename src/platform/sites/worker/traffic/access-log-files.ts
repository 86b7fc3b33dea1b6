import { appendFile, mkdir, readdir, rename, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import type { Clock } from "../../../../base/clock.ts";
import { errorMessage } from "../../../../base/errors.ts";
import type { Logger } from "../../../../base/log.ts";
import type { LogEntry } from "../../../../runtime/logs/log-parser.ts";
import { type LineOptions, readLines } from "../../../../runtime/logs/whole-lines.ts";

/** A request in the access log of a service. */
export interface AccessLine {
  readonly serviceId: string;
  readonly atMs: number;
  readonly text: string;
}

export interface AccessLogFilesDeps {
  readonly folder: string;
  /** A log is rotated at this size. One rotated file is retained. */
  readonly fileBytes: number;
  readonly clock: Clock;
  readonly log: Logger;
}

/** The access logs on this node's disk. They share their file format and reader with container logs. */
export class AccessLogFiles {
  readonly #deps: AccessLogFilesDeps;
  #writes: Promise<void> = Promise.resolve();
  #isFailing = false;

  constructor(deps: AccessLogFilesDeps) {
    this.#deps = deps;
  }

  /** Never rejects: lines that cannot be written are dropped. */
  append(lines: readonly AccessLine[]): Promise<void> {
    const texts = new Map<string, string>();
    for (const { serviceId, atMs, text } of lines) {
      // The CRI log format, in which "F" marks a full line.
      const line = `${new Date(atMs).toISOString()} stdout F ${text}\n`;
      texts.set(serviceId, (texts.get(serviceId) ?? "") + line);
    }
    return this.#enqueue(async () => {
      for (const [serviceId, text] of texts) await this.#write(serviceId, text);
    });
  }

  read(serviceId: string, options: LineOptions): AsyncIterable<LogEntry[]> {
    const source = { path: this.pathOf(serviceId), clock: this.#deps.clock };
    const never = new Promise<never>(() => {});
    return readLines({ ...source, ended: never }, options);
  }

  /** The time of the last write to any log, including by a previous daemon run; 0 if there was none. */
  async writtenAtMs(): Promise<number> {
    const times = (await this.#serviceIds()).map(async (serviceId) => {
      const stats = await stat(this.pathOf(serviceId)).catch(() => undefined);
      return stats?.mtimeMs ?? 0;
    });
    return Math.max(0, ...(await Promise.all(times)));
  }

  /** Removes the logs of the services that `shouldKeep` rejects. Never rejects. */
  keepOnly(shouldKeep: (serviceId: string) => boolean): Promise<void> {
    return this.#enqueue(async () => {
      for (const serviceId of await this.#serviceIds()) {
        if (!shouldKeep(serviceId))
          await rm(join(this.#deps.folder, serviceId), { recursive: true });
      }
    });
  }

  async #write(serviceId: string, text: string): Promise<void> {
    const path = this.pathOf(serviceId);
    const stats = await stat(path).catch(() => undefined);
    if (stats === undefined) {
      await mkdir(join(this.#deps.folder, serviceId), { recursive: true, mode: 0o700 });
    } else if (stats.size + text.length > this.#deps.fileBytes) await rename(path, `${path}.1`);
    await appendFile(path, text, { mode: 0o600 });
  }

  #enqueue(work: () => Promise<void>): Promise<void> {
    this.#writes = this.#writes.then(work).then(
      () => {
        this.#isFailing = false;
      },
      (error: unknown) => {
        if (!this.#isFailing)
          this.#deps.log.warn({ err: errorMessage(error) }, "could not write an access log");
        this.#isFailing = true;
      },
    );
    return this.#writes;
  }

  #serviceIds(): Promise<string[]> {
    return readdir(this.#deps.folder).catch(() => []);
  }

  pathOf(serviceId: string): string {
    return join(this.#deps.folder, serviceId, "access.log");
  }
}
