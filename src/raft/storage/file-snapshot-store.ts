import { type FileHandle, open, readdir, rename, unlink } from "node:fs/promises";
import { join } from "node:path";
import { makeFolderDurably, syncFolder } from "../../base/atomic-file.ts";
import { ClusterError, errnoCode } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import type { Cipher } from "./cipher.ts";
import { SnapshotFileReader, SnapshotFileWriter } from "./snapshot-file.ts";
import { decodeSnapshotInfo, encodeSnapshotInfo } from "./snapshot-info-codec.ts";
import type { SnapshotInfo, SnapshotStore, StoredSnapshot } from "./snapshot-store.ts";

/**
 * Larger frames mean fewer disk writes, and fewer messages when the snapshot is sent. Encrypting one takes less than 1 ms.
 */
const frameBytes = 256 * 1024;
const nameForm = /^([0-9a-f]{14})-([0-9a-f]{14})\.snapshot$/;

/** Stores each snapshot as a encrypted file in one folder. */
export class FileSnapshotStore implements SnapshotStore {
  readonly #folder: string;
  readonly #cipher: Cipher;
  readonly #log: Logger;
  #sequence = 0;
  /**
   * Number of files that are being written. Their first frames may be encrypted with a key that is no longer the newest.
   */
  #saving = 0;

  private constructor(folder: string, cipher: Cipher, log: Logger) {
    this.#folder = folder;
    this.#cipher = cipher;
    this.#log = log;
  }

  /**
   * Creates the folder if needed, deletes incomplete files of a crash, and rekeys files that are plain (format
   * 1) or encrypted with an older key. Files that cannot be read are kept but not listed.
   */
  static async open(
    folder: string,
    { cipher, log }: { readonly cipher: Cipher; readonly log: Logger },
  ): Promise<FileSnapshotStore> {
    await makeFolderDurably(folder, 0o700);
    const store = new FileSnapshotStore(folder, cipher, log.child({ module: "snapshot-store" }));
    for (const name of await readdir(folder)) {
      if (name.endsWith(".tmp")) await unlink(join(folder, name));
    }
    await store.rekey();
    return store;
  }

  async save(info: SnapshotInfo, chunks: AsyncIterable<Uint8Array>): Promise<StoredSnapshot> {
    const name = nameOf(info);
    this.#sequence += 1;
    const path = join(this.#folder, name);
    const temporary = `${path}.${this.#sequence}.tmp`;
    let sizeBytes = 0;
    this.#saving += 1;
    try {
      const file = await open(temporary, "wx", 0o600);
      try {
        const writer = new SnapshotFileWriter(file, name, this.#cipher);
        await writer.start(encodeSnapshotInfo(info));
        for await (const bytes of inFrames(chunks)) {
          await writer.write(bytes);
          sizeBytes += bytes.length;
        }
        await writer.end();
        await file.sync();
      } finally {
        await file.close();
      }
      await rename(temporary, path);
    } catch (error) {
      await unlink(temporary).catch(() => {});
      throw error;
    } finally {
      this.#saving -= 1;
    }
    await syncFolder(this.#folder);
    return { ...info, sizeBytes };
  }

  async list(): Promise<readonly StoredSnapshot[]> {
    const found: StoredSnapshot[] = [];
    for (const name of await this.#names()) {
      const info = await this.#inFile(name, async (reader) => {
        const metadata = decodeSnapshotInfo(await reader.start());
        if (nameOf(metadata) !== name) throw new ClusterError("DATA_LOSS", "it was renamed");
        return { ...metadata, sizeBytes: await reader.restBytes() };
      }).catch((error: unknown) => {
        this.#log.error({ name, err: error }, "snapshot cannot be read");
      });
      if (info !== undefined) found.push(info);
    }
    return found.sort((a, b) => b.index - a.index || b.term - a.term);
  }

  async *read(snapshot: StoredSnapshot): AsyncGenerator<Uint8Array, void, void> {
    const file = await this.#open(nameOf(snapshot));
    try {
      const reader = new SnapshotFileReader(file, nameOf(snapshot), this.#cipher);
      await reader.start();
      for (;;) {
        const bytes = await reader.next();
        if (bytes === undefined) return;
        yield bytes;
      }
    } finally {
      await file.close();
    }
  }

  async prune(index: number, keep: number): Promise<void> {
    const old = (await this.list()).filter((snapshot) => snapshot.index <= index).slice(keep);
    for (const snapshot of old) await this.remove(snapshot);
  }

  async remove(snapshot: StoredSnapshot): Promise<void> {
    await unlink(join(this.#folder, nameOf(snapshot)));
    await syncFolder(this.#folder);
  }

  /**
   * Rekeys all files that are plain or encrypted with an older key. Returns true when no file needs an older key
   * any more; false when one cannot be read or is being written.
   */
  async rekey(): Promise<boolean> {
    let isDone = this.#saving === 0;
    for (const name of await this.#names()) {
      try {
        const old = await this.#inFile(name, async (reader) => {
          const info = decodeSnapshotInfo(await reader.start());
          return reader.isCurrent ? undefined : { ...info, sizeBytes: 0 };
        });
        if (old !== undefined) await this.save(old, this.read(old));
      } catch (error) {
        // A damaged file matters only if it is needed, and then reading it fails.
        if (!(error instanceof ClusterError)) throw error;
        if (error.code === "NOT_FOUND") continue; // It was pruned meanwhile.
        isDone = false;
        this.#log.error({ name, err: error }, "snapshot cannot be read");
      }
    }
    return isDone;
  }

  async #names(): Promise<string[]> {
    const found = await readdir(this.#folder, { withFileTypes: true });
    return found
      .filter((entry) => entry.isFile() && nameForm.test(entry.name))
      .map(({ name }) => name);
  }

  async #inFile<T>(name: string, work: (reader: SnapshotFileReader) => Promise<T>): Promise<T> {
    const file = await this.#open(name);
    try {
      return await work(new SnapshotFileReader(file, name, this.#cipher));
    } finally {
      await file.close();
    }
  }

  async #open(name: string): Promise<FileHandle> {
    try {
      return await open(join(this.#folder, name), "r");
    } catch (error) {
      if (errnoCode(error) !== "ENOENT") throw error;
      throw new ClusterError("NOT_FOUND", `snapshot ${name} was removed`);
    }
  }
}

/**
 * Splits the same bytes into frames of equal size, except for the last. All frames share one buffer, so each must be
 * used before the next is requested.
 */
async function* inFrames(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer, void, void> {
  const frame = Buffer.allocUnsafe(frameBytes);
  let filled = 0;
  for await (const chunk of chunks) {
    for (let offset = 0; offset < chunk.length;) {
      const part = chunk.subarray(offset, offset + frameBytes - filled);
      frame.set(part, filled);
      filled += part.length;
      offset += part.length;
      if (filled < frameBytes) continue;
      yield frame;
      filled = 0;
    }
  }
  if (filled > 0) yield frame.subarray(0, filled);
}

function nameOf({ index, term }: SnapshotInfo): string {
  const hex = (value: number): string => value.toString(16).padStart(14, "0");
  return `${hex(index)}-${hex(term)}.snapshot`;
}
