import { close, constants, fsync, ftruncate, open, write, writeSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { promisify } from "node:util";
import { syncFolder } from "../../base/atomic-file.ts";
import { systemClock } from "../../base/clock.ts";
import { type DiskSpace, readDiskSpace } from "../../base/disk-space.ts";
import { errnoCode } from "../../base/errors.ts";
import { reserveBlocks } from "../../base/kernel/reserve-blocks.ts";

/** An open file. */
export interface SegmentHandle {
  /**
   * Writes all of `bytes` at `position`. Resolves with the time that it took, in milliseconds. With `inline`, the write
   * blocks this thread.
   */
  write(bytes: Buffer, position: number, inline?: boolean): Promise<number>;
  sync(): Promise<void>;
  truncate(length: number): Promise<void>;
  /** See `reserveBlocks`. */
  reserve?(position: number, bytes: number): Promise<boolean>;
  close(): Promise<void>;
}

/** File operations for segments. Tests replace them to simulate a power loss. */
export interface SegmentFiles {
  /** `flags` are those of open(2). */
  open(path: string, flags: number): Promise<SegmentHandle>;
  /** Undefined when there is no such file. */
  read(path: string): Promise<Buffer | undefined>;
  /** Makes new files in the folder durable. */
  syncFolder(path: string): Promise<void>;
  /** Without this method, the disk counts as never full. */
  roomAt?(path: string): Promise<DiskSpace>;
}

/** Creates or truncates the file. */
export const createFlags: number = constants.O_RDWR | constants.O_CREAT | constants.O_TRUNC;
/** With O_DSYNC, a write is durable when it returns (open(2)), without a separate fdatasync. */
export const durableFlags: number = constants.O_RDWR | constants.O_DSYNC;

/** Operations on real files. */
export const systemFiles: SegmentFiles = {
  async open(path, flags) {
    const fd = await promisify(open)(path, flags, 0o600);
    return {
      write: (bytes, position, inline = false) => writeAll(fd, bytes, position, inline),
      sync: () => promisify(fsync)(fd),
      truncate: (length) => promisify(ftruncate)(fd, length),
      reserve: (position, bytes) => reserveBlocks(fd, position, bytes),
      close: () => promisify(close)(fd),
    };
  },
  async read(path) {
    try {
      return await readFile(path);
    } catch (error) {
      if (errnoCode(error) === "ENOENT") return undefined;
      throw error;
    }
  },
  syncFolder,
  roomAt: readDiskSpace,
};

// Callbacks are used because a promise of `node:fs/promises` costs more than the rest of a short write. setImmediate
// delays the write to the end of the event loop iteration. So proposals that arrive in it join the next write (without
// that, 16 clients get half the rate), and pending messages are sent before the write takes the CPU.
function writeAll(fd: number, bytes: Buffer, position: number, inline: boolean): Promise<number> {
  return new Promise((resolve, reject) => {
    setImmediate(() => {
      const startedMs = systemClock.monotonic();
      const done = (): void => resolve(systemClock.monotonic() - startedMs);
      // On a full disk only a part is written, and the next call fails.
      if (inline) {
        try {
          for (let offset = 0; offset < bytes.length;) {
            offset += writeSync(fd, bytes, offset, bytes.length - offset, position + offset);
          }
          done();
        } catch (error) {
          reject(error);
        }
        return;
      }
      const next = (from: number): void => {
        write(fd, bytes, from, bytes.length - from, position + from, (error, count) => {
          if (error !== null) reject(error);
          else if (from + count >= bytes.length) done();
          else next(from + count);
        });
      };
      next(0);
    });
  });
}
