import { readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { makeFolderDurably, writeFileAtomic } from "../../base/atomic-file.ts";
import { errorMessage } from "../../base/errors.ts";
import { readJsonRecord } from "../../base/json-record.ts";
import type { Logger } from "../../base/log.ts";
import type { StandaloneRecord } from "./standalone-record.ts";

/** Stores the records of standalone containers, each in a file of its own. */
export class RecordStore {
  readonly #folder: string;
  readonly #log: Logger;

  constructor(folder: string, log: Logger) {
    this.#folder = folder;
    this.#log = log;
  }

  /** Reads all records. Damaged ones are logged and left in place. */
  async load(): Promise<StandaloneRecord[]> {
    await makeFolderDurably(this.#folder, 0o700);
    const names = await readdir(this.#folder);
    // Left by a daemon that was killed during a write.
    const incomplete = names.filter((name) => name.includes(".json.tmp"));
    await Promise.all(incomplete.map((name) => rm(join(this.#folder, name), { force: true })));
    const records = await Promise.all(
      names.sort().map((name) => (name.endsWith(".json") ? this.#read(name) : undefined)),
    );
    return records.filter((record) => record !== undefined);
  }

  /** Whether the container has a record, even an unreadable one. */
  async has(id: string): Promise<boolean> {
    return (await readdir(this.#folder)).includes(`${id}.json`);
  }

  async save(record: StandaloneRecord): Promise<void> {
    await writeFileAtomic(this.#path(record.id), JSON.stringify(record), 0o600);
  }

  async remove(id: string): Promise<void> {
    await rm(this.#path(id), { force: true });
  }

  async #read(name: string): Promise<StandaloneRecord | undefined> {
    try {
      const isValid = ({ formatVersion, id, config, run }: StandaloneRecord) =>
        formatVersion === 1 && `${id}.json` === name && config !== undefined && run !== undefined;
      return await readJsonRecord(join(this.#folder, name), { isValid });
    } catch (error) {
      this.#log.error(
        { file: name, reason: errorMessage(error) },
        "ignoring a container because its record cannot be read",
      );
    }
    return undefined;
  }

  #path(id: string): string {
    return join(this.#folder, `${id}.json`);
  }
}
