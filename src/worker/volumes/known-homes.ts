import { mkdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { CoalescedRun } from "../../base/async/coalesced-run.ts";
import { writeFileAtomic } from "../../base/atomic-file.ts";
import { errorMessage } from "../../base/errors.ts";
import { parseJsonRecord } from "../../base/json-record.ts";
import type { Logger } from "../../base/log.ts";
import type { VolumeOrder } from "../../gen/skep/VolumeOrder.ts";

/** A volume whose home is this node. The fields are stored on disk. */
interface KnownHome {
  readonly name: string;
  readonly copyId: string;
  readonly neededBy: readonly string[];
}

/** Keeps the homes of the last orders in `.homes.json`, so that they are protected before a leader is reached. */
export class KnownHomes {
  readonly #root: string;
  readonly #log: Logger;
  readonly #saves = new CoalescedRun(() => this.#save());
  #homes: readonly KnownHome[] = [];
  #saved = "[]";
  #orders: readonly VolumeOrder[] = [];

  constructor(root: string, log: Logger) {
    this.#root = root;
    this.#log = log;
  }

  async open(): Promise<void> {
    try {
      const path = join(this.#root, ".homes.json");
      this.#saved = await readFile(path, "utf8");
      this.#homes = parseJsonRecord(this.#saved, path, { isValid: Array.isArray });
    } catch {
      // The next orders write the file.
    }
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
  elsewhere(name: string): string | undefined {
    if (this.names().includes(name)) return undefined;
    return this.#orders.find((order) => order.name === name)?.homeElsewhere;
  }

  /** Takes effect at once, and resolves when the file is written or that has failed. */
  async follow(orders: readonly VolumeOrder[]): Promise<void> {
    this.#orders = orders;
    this.#homes = orders.flatMap(({ name, home }) =>
      home === null ? [] : { name, copyId: home.copyId, neededBy: home.neededBy },
    );
    await this.saved();
  }

  /** Writes the file if it is out of date, as it is after a failure. */
  async saved(): Promise<void> {
    await this.#saves.request().catch((error: unknown) => {
      this.#log.debug({ err: errorMessage(error) }, "could not store the homes of volumes");
    });
  }

  async #save(): Promise<void> {
    const text = JSON.stringify(this.#homes);
    if (text === this.#saved) return;
    await mkdir(this.#root, { recursive: true });
    await writeFileAtomic(join(this.#root, ".homes.json"), text);
    this.#saved = text;
  }
}
