import { readdirSync, readlinkSync, statSync } from "node:fs";

/** The total size of the deleted files below `folder` that a process has open, which still take disk space. */
export function deletedBytes(pid: number | "self", folder: string): number {
  const sizes = new Map<number, number>();
  for (const fd of readdirSync(`/proc/${pid}/fd`)) {
    const link = `/proc/${pid}/fd/${fd}`;
    try {
      if (!readlinkSync(link).startsWith(folder)) continue;
      const { ino, nlink, size } = statSync(link);
      if (nlink === 0) sizes.set(ino, size);
    } catch {
      // It has been closed meanwhile.
    }
  }
  return sizes.values().reduce((sum, size) => sum + size, 0);
}
