import { stat, statfs } from "node:fs/promises";
import { diskShareOf } from "../../../model/usage.ts";

/** A file system with data of the node. */
export interface Disk {
  /** The first of the node's folders that lies on it. */
  readonly folder: string;
  readonly hasVolumes: boolean;
  readonly usedBytes: number;
  readonly freeBytes: number;
}

/** The distinct file systems of these folders, the fullest first. Never rejects. */
export async function readDisks(folders: readonly string[], ofVolumes: string): Promise<Disk[]> {
  const disks = new Map<number, Disk>();
  for (const folder of [...folders, ofVolumes]) {
    try {
      const { dev } = await stat(folder);
      const use = disks.get(dev) ?? (await useAt(folder));
      if (use.usedBytes + use.freeBytes > 0)
        disks.set(dev, { ...use, hasVolumes: folder === ofVolumes });
    } catch {
      // A disk that fails is reported by `DiskHealth`.
    }
  }
  const share = (disk: Disk) => diskShareOf(disk.usedBytes, disk.freeBytes);
  return [...disks.values()].sort((a, b) => share(b) - share(a));
}

async function useAt(folder: string): Promise<Omit<Disk, "hasVolumes">> {
  const { blocks, bfree, bavail, bsize } = await statfs(folder);
  return { folder, usedBytes: (blocks - bfree) * bsize, freeBytes: bavail * bsize };
}
