import { existsSync } from "node:fs";
import { mkdir, statfs, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import type { Owner } from "../../api/syntax/project-files/archive.ts";
import { KeyedMutex } from "../../base/async/keyed-mutex.ts";
import { mount, mountFlags } from "../../base/kernel/linux.ts";
import { readMountTable } from "../../base/kernel/mount-table.ts";
import { createEntry, inRoot } from "./entry-files.ts";
import type { Files } from "./lay-files.ts";

/** So much can a task add to its own copy. Then it finds the disk full. */
const spareBytes = 64 * 2 ** 20;
const flags = mountFlags.noSuid | mountFlags.noDev;
const completeMark = "complete";
const contentName = "files";

/** The owner on the host for that of an entry. */
type OwnerOf = (owner?: Owner) => Owner;

/**
 * Unpacks files into a tmpfs, so that no disk has them. Tasks that only read them share one by bind mounts, and the
 * kernel frees it with the last of these.
 */
export class MemoryMounts {
  readonly #mutex = new KeyedMutex();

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
      if (other === undefined) await unpack(point, files, ownerOf);
      else mount(other.mountPoint, point, "none", mountFlags.bind, "");
    });
    return join(point, contentName);
  }
}

function isComplete(point: string): boolean {
  return existsSync(join(point, completeMark));
}

async function unpack(point: string, files: Files, ownerOf: OwnerOf): Promise<void> {
  try {
    mount("tmpfs", point, "tmpfs", flags, "mode=0700,noswap"); // Linux 6.4 and later
  } catch {
    mount("tmpfs", point, "tmpfs", flags, "mode=0700");
  }
  const top = join(point, contentName);
  for await (const { entry, chunks } of files.read()) {
    const create = (place: string) =>
      createEntry(place, entry, chunks, ownerOf(entry.owner), files.time);
    await (entry.path === "" ? create(top) : inRoot(top, entry.path, create));
  }
  const { blocks, bfree, bsize } = await statfs(point);
  mount(
    "tmpfs",
    point,
    "tmpfs",
    flags | mountFlags.remount,
    `size=${(blocks - bfree) * bsize + spareBytes}`,
  );
  await writeFile(join(point, completeMark), "");
}
