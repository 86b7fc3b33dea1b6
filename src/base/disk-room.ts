import { statfs } from "node:fs/promises";

/** With fewer free inodes, a disk counts as full. */
const inodesMin = 32;

export interface DiskRoom {
  readonly totalBytes: number;
  /** 0 when hardly any files can be made. */
  readonly freeBytes: number;
}

/** The room for new files on the disk of `path`. */
export async function diskRoomAt(path: string): Promise<DiskRoom> {
  const { blocks, bavail, bsize, files, ffree } = await statfs(path);
  const hasInodes = files === 0 || ffree >= inodesMin;
  return { totalBytes: blocks * bsize, freeBytes: hasInodes ? bavail * bsize : 0 };
}
