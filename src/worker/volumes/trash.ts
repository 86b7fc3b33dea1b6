import { randomUUID } from "node:crypto";
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { CoalescedRun } from "../../base/async/coalesced-run.ts";
import { makeFolderDurably, writeFileAtomic } from "../../base/atomic-file.ts";
import { runCommand } from "../../base/command.ts";
import { errorMessage } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { ifPresent, moveFolder } from "./files.ts";
import { isCopyId } from "./volume.ts";

/** Older ids are forgotten. The leader needs an id only until it has seen it once. */
const removedIdsMax = 256;
const deleteTimeoutMs = 6 * 3_600_000;

/**
 * Deletes volume folders. A folder is first renamed to `.trash/<copy id>.<random>`, so that a crash never leaves a
 * half-deleted volume. The ids of removed copies are stored in `.removed`, one per line, and reported to the leader.
 */
export class Trash {
  readonly #folder: string;
  readonly #idsFile: string;
  readonly #log: Logger;
  readonly #saves = new CoalescedRun(() =>
    writeFileAtomic(this.#idsFile, this.#removedIds.join("\n")),
  );
  readonly #deletions = new Set<Promise<void>>();
  #removedIds: readonly string[] = [];

  constructor(root: string, log: Logger) {
    this.#folder = join(root, ".trash");
    this.#idsFile = join(root, ".removed");
    this.#log = log;
  }

  /** The copies that were removed on request, newest last. */
  get removedIds(): readonly string[] {
    return this.#removedIds;
  }

  /** Loads the removed ids, and resumes an earlier process's deletions in the background. */
  async open(): Promise<void> {
    const text = (await ifPresent(readFile(this.#idsFile, "utf8"))) ?? "";
    this.#removedIds = text.split("\n").filter(isCopyId);
    // Create the folder early, since that is impossible once the disk is full. On failure, the first deletion retries.
    await makeFolderDurably(this.#folder, 0o700).catch(() => {});
    for (const entry of (await ifPresent(readdir(this.#folder))) ?? []) this.#delete(entry);
  }

  /** Moves a folder to the trash, and deletes it in the background. `removedId` is added to `removedIds`. */
  async put(folder: string, removedId = ""): Promise<void> {
    const entry = `${removedId}.${randomUUID()}`;
    await moveFolder(folder, join(this.#folder, entry));
    this.#delete(entry);
  }

  /** Resolves when all deletions in progress have finished. */
  async waitUntilEmpty(): Promise<void> {
    await Promise.all(this.#deletions);
  }

  #delete(entry: string): void {
    const id = entry.split(".")[0] ?? "";
    if (isCopyId(id) && !this.#removedIds.includes(id)) {
      this.#removedIds = [...this.#removedIds, id].slice(-removedIdsMax);
    }
    const path = join(this.#folder, entry);
    const deletion = this.#deleteFolder(path, isCopyId(id))
      .catch((error: unknown) => {
        const err = errorMessage(error);
        this.#log.warn(
          { path, err },
          "could not delete a volume's data; the next start will retry",
        );
      })
      .finally(() => this.#deletions.delete(deletion));
    this.#deletions.add(deletion);
  }

  // The folder's name is the only record of the id until `.removed` is saved, so save first. On a full disk, delete the
  // data first to free space for that.
  async #deleteFolder(path: string, hasId: boolean): Promise<void> {
    if (hasId) {
      await this.#saves.request().catch(async () => {
        await removeTree(join(path, "_data"));
        await this.#saves.request();
      });
    }
    await removeTree(path);
  }
}

// Node's `rm` would keep all names of a large tree in memory.
async function removeTree(path: string): Promise<void> {
  await runCommand("rm", ["-rf", "--one-file-system", "--", path], { timeoutMs: deleteTimeoutMs });
}
