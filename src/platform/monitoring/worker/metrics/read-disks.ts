import { stat, statfs } from "node:fs/promises";
import { diskShareOf } from "../../../../model/usage.ts";

/** A file system that holds some of the node's data. */
export interface Disk {
  /** The first of the node's folders on this file system. */
  readonly folder: string;
  readonly hasVolumes: boolean;
  readonly usedBytes: number;
  readonly freeBytes: number;
}

/** The distinct file systems of these folders, the fullest first. Never rejects. */
export async function readDisks(folders: readonly string[], volumeRoot: string): Promise<Disk[]> {
  const disks = new Map<number, Disk>();
  for (const folder of [...folders, volumeRoot]) {
    try {
      const { dev } = await stat(folder);
      const usage = disks.get(dev) ?? (await readUsage(folder));
      if (usage.usedBytes + usage.freeBytes > 0)
        disks.set(dev, { ...usage, hasVolumes: folder === volumeRoot });
    } catch {
      // A disk that fails is reported by `DiskHealth`.
    }
  }
  const share = (disk: Disk) => diskShareOf(disk.usedBytes, disk.freeBytes);
  return [...disks.values()].sort((a, b) => share(b) - share(a));
}

async function readUsage(folder: string): Promise<Omit<Disk, "hasVolumes">> {
  const { blocks, bfree, bavail, bsize } = await statfs(folder);
  return { folder, usedBytes: (blocks - bfree) * bsize, freeBytes: bavail * bsize };
}
