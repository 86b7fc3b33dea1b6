import { existsSync } from "node:fs";
import { link, mkdir, readdir, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { syncFolder } from "../../base/atomic-file.ts";
import { damaged } from "./codec.ts";

/**
 * Preserves the files of a LevelDB database from before it was opened, as hard links. When LevelDB opens a damaged
 * database, it deletes the files that it cannot read. It never changes files of earlier processes, so links are enough
 * to restore them.
 */
export class FrozenCopy {
  readonly #folder: string;
  readonly #copy: string;
  readonly #dropped: string;

  private constructor(folder: string) {
    this.#folder = folder;
    this.#copy = `${folder}.before`;
    this.#dropped = `${folder}.dropped`;
  }

  /**
   * Must be called before the database is opened. If an earlier opening was interrupted, its copy is kept. Throws
   * DATA_LOSS when the folder contains anything but files.
   */
  static async of(folder: string): Promise<FrozenCopy> {
    const frozen = new FrozenCopy(folder);
    await rm(frozen.#dropped, { recursive: true, force: true });
    if (existsSync(join(frozen.#copy, "complete"))) return frozen;
    await rm(frozen.#copy, { recursive: true, force: true });
    if (!existsSync(folder)) return frozen;
    const entries = await readdir(folder, { withFileTypes: true });
    const unexpected = entries.find((entry) => !entry.isFile());
    if (unexpected !== undefined) throw damaged(`${join(folder, unexpected.name)} is not a file`);
    await frozen.#take(entries.map(({ name }) => name)).catch(async () => {
      // Without hard links, or on a full disk, the log must still open.
      await rm(frozen.#copy, { recursive: true, force: true });
    });
    return frozen;
  }

  async #take(names: readonly string[]): Promise<void> {
    await mkdir(this.#copy, { mode: 0o700 });
    for (const name of names) {
      if (name !== "LOCK") await link(join(this.#folder, name), join(this.#copy, name));
    }
    await syncFolder(this.#copy); // Otherwise `restore` could replace the database with a part of it.
    await mkdir(join(this.#copy, "complete"));
  }

  /** Deletes the copy, after the database was opened successfully. */
  async drop(): Promise<void> {
    if (!existsSync(this.#copy)) return;
    await rename(this.#copy, this.#dropped); // The rename is atomic, so an incomplete copy is never used.
    await rm(this.#dropped, { recursive: true, force: true });
  }

  /** Restores the files. The database must be closed. */
  async restore(): Promise<void> {
    if (!existsSync(this.#copy)) return;
    await rm(this.#folder, { recursive: true, force: true });
    await rename(this.#copy, this.#folder);
    await rm(join(this.#folder, "complete"), { recursive: true, force: true });
  }
}
