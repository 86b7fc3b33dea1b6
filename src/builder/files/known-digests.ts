import { readFileSync, type Stats, writeFileSync } from "node:fs";
import type { BytePath } from "../../base/file-selection/match-source.ts";
import { parseJsonRecord } from "../../base/json-record.ts";

/** Beyond this, the oldest are forgotten, and their files are read again. */
const entriesMax = 200_000;
/** The times of files advance in steps, so a file that has just changed could change again unseen. */
const settleMs = 50;
/** Opening a file costs about as much as reading this many bytes. */
const openingBytes = 16 * 1024;
/** Less work than this is rather done again than written down. */
const worthSavingBytes = 4 * 2 ** 20;

/** The digests of the files of one folder. Each counts while its file has the same inode, size, mtime and ctime. */
export class KnownDigests {
  readonly file: string;
  /** The values are the stamp and the digest, with a space between them. */
  readonly #entries: Map<BytePath, string>;
  #unsavedBytes = 0;

  /** A file that is missing or half written counts as empty. */
  constructor(file: string) {
    this.file = file;
    try {
      this.#entries = new Map(
        parseJsonRecord<[BytePath, string][]>(readFileSync(file, "utf8"), file),
      );
    } catch {
      this.#entries = new Map();
    }
  }

  /** The digest of a file, which is computed if it is not known. */
  get(path: BytePath, stats: Stats, nowMs: number, compute: () => string): string {
    const stamp = `${stats.ino}:${stats.size}:${stats.mtimeMs}:${stats.ctimeMs} `;
    const known = this.#entries.get(path);
    if (typeof known === "string" && known.startsWith(stamp)) return known.slice(stamp.length);
    const digest = compute();
    if (stats.ctimeMs > nowMs - settleMs) return digest;
    this.#entries.delete(path);
    this.#entries.set(path, stamp + digest);
    this.#unsavedBytes += openingBytes + stats.size;
    if (this.#entries.size > entriesMax) {
      for (const old of [...this.#entries.keys()].slice(0, entriesMax / 10))
        this.#entries.delete(old);
    }
    return digest;
  }

  save(): void {
    if (this.#unsavedBytes < worthSavingBytes) return;
    try {
      writeFileSync(this.file, JSON.stringify([...this.#entries]), { mode: 0o600 });
      this.#unsavedBytes = 0;
    } catch {
      // On a full disk, the next build only has more to read.
    }
  }
}
