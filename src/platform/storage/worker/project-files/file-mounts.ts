import { existsSync, readFileSync } from "node:fs";
import { mkdir, statfs, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import {
  memoryBytesMax,
  memoryBytesOf,
  type Owner,
} from "../../../../api/syntax/project-files/archive.ts";
import { KeyedMutex } from "../../../../base/async/keyed-mutex.ts";
import { ClusterError } from "../../../../base/errors.ts";
import { mount, mountFlags } from "../../../../base/kernel/linux.ts";
import { readMountTable } from "../../../../base/kernel/mount-table.ts";
import { formatMemory } from "../../../../base/size.ts";
import { completeMark, type DiskFolders } from "./disk-folders.ts";
import { createEntry, inRoot } from "./entry-files.ts";
import type { ProjectFiles } from "./sync-files.ts";

/** How much a task can write to its private tmpfs before ENOSPC. The node must have this much extra memory free. */
const spareBytes = 64 * 2 ** 20;
/** Up to this size the free memory check is skipped, since the container itself needs more than that. */
const smallBytes = 2 ** 20;
const flags = mountFlags.noSuid | mountFlags.noDev;
const contentName = "files";

/** Maps the owner of an archive entry to the owner on the host. */
type OwnerOf = (owner?: Owner) => Owner;

/**
 * Unpacks project files into a tmpfs to keep them off the disk, unless they are too large (decision 0096). Tasks with
 * read-only access share one copy through bind mounts, and it is freed with the last unmount.
 */
export class FileMounts {
  readonly #mutex = new KeyedMutex();
  readonly #disk: DiskFolders;
  readonly #freeMemory: () => Promise<number>;

  constructor(disk: DiskFolders, freeMemory: () => Promise<number>) {
    this.#disk = disk;
    this.#freeMemory = freeMemory;
  }

  /** Mounts the files under the container's `folder`, and returns their path. The caller unmounts, even on error. */
  async mount(
    folder: string,
    files: ProjectFiles,
    ownerOf: OwnerOf,
    isShared: boolean,
  ): Promise<string> {
    const user = ownerOf();
    const name = [isShared ? "shared" : "own", files.version, user.uid, user.gid].join("-");
    const mountPoint = join(folder, name);
    await this.#mutex.run(isShared ? name : mountPoint, async () => {
      if (isComplete(mountPoint)) return;
      await mkdir(mountPoint, { recursive: true, mode: 0o700 });
      const existing = isShared ? await findSharedMount(dirname(folder), name) : undefined;
      if (existing === undefined) return await this.#unpack(mountPoint, files, ownerOf);
      const diskFolderName = readFileSync(join(existing.mountPoint, completeMark), "utf8");
      if (diskFolderName !== "") this.#disk.claim(folder, diskFolderName);
      mount(existing.mountPoint, mountPoint, "none", mountFlags.bind, "");
    });
    return join(mountPoint, contentName);
  }

  async #unpack(mountPoint: string, files: ProjectFiles, ownerOf: OwnerOf): Promise<void> {
    let bytes = 0;
    for await (const { entry } of files.read()) {
      bytes += memoryBytesOf(entry);
      if (bytes > memoryBytesMax) break;
    }
    if (bytes > memoryBytesMax)
      return await unpackToDisk(this.#disk.create(dirname(mountPoint)), mountPoint, files, ownerOf);
    if (bytes <= smallBytes) return await unpackToMemory(mountPoint, files, ownerOf);
    // Serialized under one shared key, so that each free memory check accounts for the previous unpack.
    await this.#mutex.run("", async () => {
      if ((await this.#freeMemory()) >= bytes + spareBytes)
        return await unpackToMemory(mountPoint, files, ownerOf);
      const message = `out of memory: the node cannot spare ${formatMemory(bytes)} for them; mount fewer files, or copy them into the image`;
      throw new ClusterError("RESOURCE_EXHAUSTED", message);
    });
  }
}

/** Finds a fully unpacked mount of another container, at `mountsRoot/CONTAINER/name`. */
async function findSharedMount(
  mountsRoot: string,
  name: string,
): Promise<{ mountPoint: string } | undefined> {
  return (await readMountTable()).find(
    ({ mountPoint }) =>
      basename(mountPoint) === name &&
      dirname(dirname(mountPoint)) === mountsRoot &&
      isComplete(mountPoint),
  );
}

function isComplete(mountPoint: string): boolean {
  return existsSync(join(mountPoint, completeMark));
}

async function unpackToDisk(
  hostPath: string,
  mountPoint: string,
  files: ProjectFiles,
  ownerOf: OwnerOf,
): Promise<void> {
  mount(hostPath, mountPoint, "none", mountFlags.bind, "");
  mount("", mountPoint, "", flags | mountFlags.bind | mountFlags.remount, "");
  await writeEntries(mountPoint, files, ownerOf);
  await writeFile(join(mountPoint, completeMark), basename(hostPath));
}

async function unpackToMemory(
  mountPoint: string,
  files: ProjectFiles,
  ownerOf: OwnerOf,
): Promise<void> {
  try {
    mount("tmpfs", mountPoint, "tmpfs", flags, "mode=0700,noswap"); // Linux 6.4 and later
  } catch {
    mount("tmpfs", mountPoint, "tmpfs", flags, "mode=0700");
  }
  await writeEntries(mountPoint, files, ownerOf);
  const { blocks, bfree, bsize } = await statfs(mountPoint);
  const size = (blocks - bfree) * bsize + spareBytes;
  mount("tmpfs", mountPoint, "tmpfs", flags | mountFlags.remount, `size=${size}`);
  await writeFile(join(mountPoint, completeMark), "");
}

async function writeEntries(
  mountPoint: string,
  files: ProjectFiles,
  ownerOf: OwnerOf,
): Promise<void> {
  const top = join(mountPoint, contentName);
  for await (const { entry, chunks } of files.read()) {
    const create = (hostPath: string) =>
      createEntry(hostPath, entry, chunks, ownerOf(entry.owner), files.time);
    await (entry.path === "" ? create(top) : inRoot(top, entry.path, create));
  }
}
