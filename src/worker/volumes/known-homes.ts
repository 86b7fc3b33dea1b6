import { mkdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { CoalescedRun } from "../../base/async/coalesced-run.ts";
import { writeFileAtomic } from "../../base/atomic-file.ts";
import { errnoCode, errorMessage } from "../../base/errors.ts";
import { parseJsonRecord } from "../../base/json-record.ts";
import type { Logger } from "../../base/log.ts";
import type { VolumeOrder } from "../../gen/skep/VolumeOrder.ts";

/** A volume whose home copy (its one valid copy) is on this node. The fields are stored on disk. */
interface KnownHome {
  readonly name: string;
  /** "" until this node has reported the copy to the leader. That matches any copy. */
  readonly copyId: string;
  readonly neededBy: readonly string[];
}

/**
 * Persists in `.homes.json` which home copies the leader's last volume commands assigned to this node. That protects
 * them from removal after a restart, before a leader is reached.
 */
export class KnownHomes {
  readonly #root: string;
  readonly #log: Logger;
  readonly #saves = new CoalescedRun(() => this.#save());
  #homes: readonly KnownHome[] = [];
  #savedText = "[]";
  #isComplete = true;
  #commands: readonly VolumeOrder[] = [];

  constructor(root: string, log: Logger) {
    this.#root = root;
    this.#log = log;
  }

  async open(): Promise<void> {
    try {
      const path = join(this.#root, ".homes.json");
      this.#savedText = await readFile(path, "utf8");
      this.#homes = parseJsonRecord(this.#savedText, path, { isValid: Array.isArray });
    } catch (error) {
      if (errnoCode(error) === "ENOENT") return;
      this.#log.warn({ err: errorMessage(error) }, "could not read the homes of volumes");
      this.#isComplete = false;
      this.#savedText = "";
    }
  }

  /** False from a failed read of the file until the next volume commands arrive. Any volume may be a home meanwhile. */
  get isComplete(): boolean {
    return this.#isComplete;
  }

  names(): string[] {
    return this.#homes.map(({ name }) => name);
  }

  /** The services that need this copy of a volume. */
  neededBy(name: string, copyId: string | undefined): string[] {
    return this.#homes
      .filter((home) => home.name === name && (home.copyId === "" || home.copyId === copyId))
      .flatMap(({ neededBy }) => neededBy);
  }

  /** The hostname of the node with the volume's data, unless this node has a valid copy of that name. */
  remoteHomeOf(name: string): string | undefined {
    if (this.names().includes(name)) return undefined;
    return this.#commands.find((command) => command.name === name)?.homeElsewhere;
  }

  /** Applies the commands in memory at once. Resolves when the file has been written, or the write has failed. */
  async update(commands: readonly VolumeOrder[]): Promise<void> {
    this.#commands = commands;
    this.#isComplete = true;
    this.#homes = commands.flatMap(({ name, home }) =>
      home === null ? [] : { name, copyId: home.copyId, neededBy: home.neededBy },
    );
    await this.flush();
  }

  /** Writes the file if it is out of date, as it is after a failure. */
  async flush(): Promise<void> {
    await this.#saves.request().catch((error: unknown) => {
      this.#log.debug({ err: errorMessage(error) }, "could not store the homes of volumes");
    });
  }

  async #save(): Promise<void> {
    const text = JSON.stringify(this.#homes);
    if (text === this.#savedText || !this.#isComplete) return;
    await mkdir(this.#root, { recursive: true });
    await writeFileAtomic(join(this.#root, ".homes.json"), text);
    this.#savedText = text;
  }
}
