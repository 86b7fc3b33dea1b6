import { existsSync, readFileSync } from "node:fs";
import { mkdir, statfs, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import {
  memoryBytesMax,
  memoryBytesOf,
  type Owner,
} from "../../../api/syntax/project-files/archive.ts";
import { KeyedMutex } from "../../../base/async/keyed-mutex.ts";
import { ClusterError } from "../../../base/errors.ts";
import { mount, mountFlags } from "../../../base/kernel/linux.ts";
import { readMountTable } from "../../../base/kernel/mount-table.ts";
import { formatMemory } from "../../../base/size.ts";
import { completeMark, type DiskFolders } from "./disk-folders.ts";
import { createEntry, inRoot } from "./entry-files.ts";
import type { Files } from "./lay-files.ts";

/** So much can a task add to its own copy in memory. Then it finds the disk full. The node must have it free too. */
const spareBytes = 64 * 2 ** 20;
/** A container itself takes more, so such files never keep a task from starting. */
const smallBytes = 2 ** 20;
const flags = mountFlags.noSuid | mountFlags.noDev;
const contentName = "files";

/** The owner on the host for that of an entry. */
type OwnerOf = (owner?: Owner) => Owner;

/**
 * Unpacks files into a tmpfs, so that no disk has them, unless they are too large for that (decision 0096). Tasks that
 * only read them share one copy by bind mounts, which ends with the last of these.
 */
export class FileMounts {
  readonly #mutex = new KeyedMutex();
  readonly #disk: DiskFolders;
  readonly #freeMemory: () => Promise<number>;

  constructor(disk: DiskFolders, freeMemory: () => Promise<number>) {
    this.#disk = disk;
    this.#freeMemory = freeMemory;
  }

  /** Mounts below the container's `folder`, and returns the path of the files. The caller unmounts, also after an error. */
  async mount(folder: string, files: Files, ownerOf: OwnerOf, isShared: boolean): Promise<string> {
    const user = ownerOf();
    const name = [isShared ? "shared" : "own", files.version, user.uid, user.gid].join("-");
    const point = join(folder, name);
    await this.#mutex.run(isShared ? name : point, async () => {
      if (isComplete(point)) return;
      await mkdir(point, { recursive: true, mode: 0o700 });
      const other = (isShared ? await readMountTable() : []).find(
        ({ mountPoint: path }) =>
          basename(path) === name && dirname(dirname(path)) === dirname(folder) && isComplete(path),
      );
      if (other === undefined) return await this.#unpack(point, files, ownerOf);
      const onDisk = readFileSync(join(other.mountPoint, completeMark), "utf8");
      if (onDisk !== "") this.#disk.claim(folder, onDisk);
      mount(other.mountPoint, point, "none", mountFlags.bind, "");
    });
    return join(point, contentName);
  }

  async #unpack(point: string, files: Files, ownerOf: OwnerOf): Promise<void> {
    let bytes = 0;
    for await (const { entry } of files.read()) {
      bytes += memoryBytesOf(entry);
      if (bytes > memoryBytesMax) break;
    }
    if (bytes > memoryBytesMax)
      return await unpackToDisk(this.#disk.create(dirname(point)), point, files, ownerOf);
    if (bytes <= smallBytes) return await unpackToMemory(point, files, ownerOf);
    // One at a time, so that each sees what the others have taken.
    await this.#mutex.run("", async () => {
      if ((await this.#freeMemory()) >= bytes + spareBytes)
        return await unpackToMemory(point, files, ownerOf);
      const message = `out of memory: the node cannot spare ${formatMemory(bytes)} for them; mount fewer files, or copy them into the image`;
      throw new ClusterError("RESOURCE_EXHAUSTED", message);
    });
  }
}

function isComplete(point: string): boolean {
  return existsSync(join(point, completeMark));
}

async function unpackToDisk(
  place: string,
  point: string,
  files: Files,
  ownerOf: OwnerOf,
): Promise<void> {
  mount(place, point, "none", mountFlags.bind, "");
  mount("", point, "", flags | mountFlags.bind | mountFlags.remount, "");
  await writeEntries(point, files, ownerOf);
  await writeFile(join(point, completeMark), basename(place));
}

async function unpackToMemory(point: string, files: Files, ownerOf: OwnerOf): Promise<void> {
  try {
    mount("tmpfs", point, "tmpfs", flags, "mode=0700,noswap"); // Linux 6.4 and later
  } catch {
    mount("tmpfs", point, "tmpfs", flags, "mode=0700");
  }
  await writeEntries(point, files, ownerOf);
  const { blocks, bfree, bsize } = await statfs(point);
  const size = (blocks - bfree) * bsize + spareBytes;
  mount("tmpfs", point, "tmpfs", flags | mountFlags.remount, `size=${size}`);
  await writeFile(join(point, completeMark), "");
}

async function writeEntries(point: string, files: Files, ownerOf: OwnerOf): Promise<void> {
  const top = join(point, contentName);
  for await (const { entry, chunks } of files.read()) {
    const create = (place: string) =>
      createEntry(place, entry, chunks, ownerOf(entry.owner), files.time);
    await (entry.path === "" ? create(top) : inRoot(top, entry.path, create));
  }
}
