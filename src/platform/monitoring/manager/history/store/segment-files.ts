import { mkdir, readdir, readFile, rm, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { crc32 } from "node:zlib";
import { Level } from "level";
import { writeFileAtomic } from "../../../../../base/atomic-file.ts";
import { errnoCode, errorMessage } from "../../../../../base/errors.ts";
import { checkTable } from "../../../../../base/leveldb-tables.ts";

export type Database = Level<string, Buffer>;

const options = {
  valueEncoding: "buffer",
  // `checkTable` cannot verify compressed tables.
  compression: false,
  writeBufferSize: 256 * 1024,
  maxFileSize: 1024 * 1024,
  cacheSize: 0,
  maxOpenFiles: 74, // The lowest value that LevelDB accepts.
} as const;
/** Before it is compacted, a database may have `countMax` files, plus one for every `bytes` of data. */
const smallTables = { bytes: 48 * 1024, countMax: 6 };

/**
 * The files of one LevelDB database. LevelDB mmaps its tables without validation, so a corrupt one can crash the
 * process. Checksums are therefore verified before opening, and again whenever a file has changed.
 */
export class SegmentFiles {
  readonly #folder: string;
  readonly #onRead: (bytes: number) => void;
  /** A digest of the name, size and ctime of each file that has been verified. */
  #verified: readonly number[] = [];
  #instance: WeakRef<Database> | undefined;
  #hasFailed = false;

  constructor(folder: string, onRead: (bytes: number) => void) {
    this.#folder = folder;
    this.#onRead = onRead;
  }

  /** Opens or creates the database, salvaging what it can after corruption. Throws I/O errors. */
  async open(): Promise<{ db: Database; bytes: number; wasDamaged: boolean }> {
    await makeFolder(this.#folder);
    const { damaged, bytes } = await this.#examine();
    for (const path of damaged) await rm(path, { recursive: true, force: true });
    const isNew = bytes === 0;
    const intact = await this.#open(isNew).catch(ignoreDamage);
    if (intact !== undefined) return { db: intact, bytes, wasDamaged: false };
    const repaired = await this.#repair().catch(ignoreDamage);
    if (repaired !== undefined) return { db: repaired, bytes, wasDamaged: true };
    await this.remove();
    await makeFolder(this.#folder);
    return { db: await this.#open(true), bytes: 0, wasDamaged: true };
  }

  /** Checks the files of an open database. May give a false alarm for a table that is still being written. */
  async looksIntact(): Promise<boolean> {
    const found = await this.#examine().catch(() => undefined);
    return found?.damaged.length === 0 && found.names.includes("CURRENT");
  }

  /** Compacts a newly opened database if it has many small tables. Every open may add one. */
  async mergeSmallTables(db: Database, bytes: number): Promise<void> {
    if (this.#verified.length <= smallTables.countMax + bytes / smallTables.bytes) return;
    // LevelDB only merges overlapping tables. These two keys span the whole key range.
    await db.batch(["!", "~"].map((key) => ({ type: "del", key })));
    if ("compactRange" in db && typeof db.compactRange === "function")
      await db.compactRange("!", "~");
  }

  async remove(): Promise<void> {
    await rm(this.#folder, { recursive: true, force: true });
  }

  async #open(createIfMissing: boolean): Promise<Database> {
    // classic-level leaks a few bytes per instance and a few kilobytes per failed open. So reuse the instance, and
    // probe the disk before retrying.
    if (this.#hasFailed) await this.#probeDisk();
    const db: Database = this.#instance?.deref() ?? new Level(this.#folder, options);
    this.#instance = new WeakRef(db);
    this.#hasFailed = true; // Stays set if opening throws.
    await db.open({ createIfMissing }).catch((error: unknown) => {
      throw error instanceof Error ? (error.cause ?? error) : error;
    });
    this.#hasFailed = false;
    return db;
  }

  async #probeDisk(): Promise<void> {
    const path = join(this.#folder, "probe");
    await writeFileAtomic(path, Buffer.alloc(options.writeBufferSize));
    await rm(path);
  }

  async #repair(): Promise<Database> {
    // The type lacks this method, which exists only in Node.
    if ("repair" in Level && typeof Level.repair === "function") await Level.repair(this.#folder);
    // A repair moves the files that it cannot use into "lost".
    await rm(join(this.#folder, "lost"), { recursive: true, force: true });
    return await this.#open(false);
  }

  async #examine(): Promise<{ names: string[]; damaged: string[]; bytes: number }> {
    const names = await readdir(this.#folder);
    const damaged: string[] = [];
    const verified: number[] = [];
    let bytes = 0;
    for (const name of names.filter((candidate) => /\.(ldb|log)$/.test(candidate))) {
      const path = join(this.#folder, name);
      const { size, ctimeMs } = await stat(path);
      const stamp = crc32(`${name} ${size} ${ctimeMs}`);
      // LevelDB itself skips the damaged parts of a log.
      if (name.endsWith(".log") || this.#verified.includes(stamp) || (await this.#isIntact(path))) {
        verified.push(stamp);
        bytes += size;
      } else damaged.push(path);
    }
    this.#verified = verified;
    return { names, damaged, bytes };
  }

  async #isIntact(path: string): Promise<boolean> {
    const file = await readFile(path).catch((error: unknown) => {
      // Treat an unreadable file as empty, which fails the check below.
      if (errnoCode(error) === "EIO" || errnoCode(error) === "EISDIR") return Buffer.alloc(0);
      throw error;
    });
    this.#onRead(file.length);
    try {
      checkTable(file);
      return true;
    } catch {
      return false;
    }
  }
}

/** Like `mkdir -p`, but deletes files that are in the way. */
export async function makeFolder(path: string): Promise<void> {
  try {
    await mkdir(path, { recursive: true, mode: 0o700 });
  } catch (error) {
    if (errnoCode(error) === "ENOTDIR") await makeFolder(dirname(path));
    else if (errnoCode(error) === "EEXIST") await rm(path);
    else throw error;
    await mkdir(path, { mode: 0o700 });
  }
}

/**
 * Swallows corruption errors and rethrows all others. Matches the message, because LevelDB's error codes do not
 * distinguish corruption from a full or read-only disk.
 */
export function ignoreDamage(error: unknown): undefined {
  const damage = /corruption|does not exist|no such file|invalid argument|a directory|no files/i;
  if (damage.test(errorMessage(error))) return undefined;
  throw error;
}
