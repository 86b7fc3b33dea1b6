import { type FileHandle, open } from "node:fs/promises";
import koffi from "koffi";
import { ClusterError } from "../errors.ts";

const sysSyncfs = koffi.load(null).func("int syncfs(int fd)");

/** The system call. The tests' fake disk wraps it, as it wraps node:fs. */
export const libc = {
  syncfs: (fd: number, done: (error: unknown, result: number) => void): void =>
    sysSyncfs.async(fd, done),
};

/** Writes all pending data of a file system to the disk, without blocking this thread. */
export function syncFileSystem(fd: number): Promise<void> {
  return new Promise((resolve, reject) => {
    libc.syncfs(fd, (error, result) => {
      if (error || result !== 0)
        reject(new ClusterError("INTERNAL", "cannot sync the file system"));
      else resolve();
    });
  });
}

/** Syncs the file system that contains a folder. For a large tree, this is much faster than an fsync of each file. */
export async function syncFileSystemOf(path: string): Promise<void> {
  const folder = await open(path, "r");
  try {
    await syncFileSystem(folder.fd);
  } finally {
    await folder.close();
  }
}

/** Tracks the file systems that a copy operation writes to, so that each can be synced once at the end. */
export class WrittenFileSystems {
  readonly #byDevice = new Map<number, FileHandle>();

  /**
   * Call before writing to the folder: syncfs(2) only reports write errors that occur after the descriptor is opened.
   */
  async add(folder: string, device: number): Promise<void> {
    if (!this.#byDevice.has(device)) this.#byDevice.set(device, await open(folder, "r"));
  }

  async sync(): Promise<void> {
    for (const { fd } of this.#byDevice.values()) await syncFileSystem(fd);
  }

  async close(): Promise<void> {
    for (const folder of this.#byDevice.values()) await folder.close();
  }
}
