import { closeSync, existsSync, openSync, readFileSync, write } from "node:fs";
import { dirname } from "node:path";
import { crc32 } from "node:zlib";
import { syncFolder } from "../../base/atomic-file.ts";
import { ClusterError } from "../../base/errors.ts";
import { replaceManager } from "../core/replace-manager.ts";

const recordBytes = 12;

/**
 * Stores the number of the last durable write in a file beside the log. If the log ends before that number, it has lost
 * acknowledged data. A later write in the log proves the earlier ones, so only the last write needs the mark. The mark
 * is written in the background and not synced: it may be older than the log, but never newer.
 */
export class HighWaterMark {
  readonly #fd: number;
  readonly #buffer = Buffer.alloc(recordBytes);
  #wanted = 0;
  #writing: Promise<void> | undefined;
  #failure: Error | undefined;

  private constructor(fd: number) {
    this.#fd = fd;
  }

  static async open(path: string): Promise<HighWaterMark> {
    const isNew = !existsSync(path);
    const mark = new HighWaterMark(openSync(path, isNew ? "w" : "r+", 0o600));
    if (isNew) await syncFolder(dirname(path));
    return mark;
  }

  /**
   * Returns the stored number, or 0 if there is none, for example because of a power loss before the first sync. Throws
   * DATA_LOSS when the file is damaged, because then nobody can tell whether the log is complete.
   */
  static read(path: string): number {
    if (!existsSync(path)) return 0;
    const bytes = contentOf(path);
    const isUnwritten = bytes.length === 0 || bytes.length === recordBytes;
    if (isUnwritten && bytes.every((byte) => byte === 0)) return 0;
    if (bytes.length !== recordBytes || crc32(bytes.subarray(0, 8)) !== bytes.readUInt32BE(8)) {
      throw damagedMark(path);
    }
    return Number(bytes.readBigUInt64BE(0));
  }

  /**
   * Writes the number in the background, so that callers do not wait for the file system's journal. Numbers that arrive
   * meanwhile are merged into one more write. Throws the error of an earlier write.
   */
  set(sequence: number): void {
    if (this.#failure !== undefined) throw this.#failure;
    this.#wanted = sequence;
    if (this.#writing === undefined) {
      this.#writing = this.#write().finally(() => {
        this.#writing = undefined;
      });
    }
  }

  /** Closes the file once the newest number is written. */
  async close(): Promise<void> {
    await this.#writing;
    closeSync(this.#fd);
  }

  async #write(): Promise<void> {
    for (let written = 0; written < this.#wanted && this.#failure === undefined;) {
      written = this.#wanted;
      this.#buffer.writeBigUInt64BE(BigInt(written), 0);
      this.#buffer.writeUInt32BE(crc32(this.#buffer.subarray(0, 8)), 8);
      await new Promise<void>((resolve) => {
        write(this.#fd, this.#buffer, 0, recordBytes, 0, (error) => {
          this.#failure = error ?? undefined;
          resolve();
        });
      });
    }
  }
}

function contentOf(path: string): Buffer {
  try {
    return readFileSync(path);
  } catch (error) {
    throw damagedMark(path, error);
  }
}

function damagedMark(path: string, cause?: unknown): ClusterError {
  return new ClusterError(
    "DATA_LOSS",
    `${path}, which proves that the raft log is complete, is damaged; if the rest of the disk is good, remove that file and start the daemon again, else ${replaceManager}`,
    { cause },
  );
}
