import { mkdir, open, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { diskRoomAt } from "../../base/disk-room.ts";
import { reserveBlocks } from "../../base/kernel/reserve-blocks.ts";

// A node cannot open its databases on a full disk, and only a node that runs can remove the task that has filled it. So
// it keeps empty files that hold blocks and inodes, and gives them up for such a start (decision 0073).

const fileCount = 32;
const reserveBytesMax = 64 * 1024 * 1024;
const diskShareMax = 0.05;

/** Takes the reserve in `folder`, if the disk has room to spare. Never rejects. */
export async function keepStartReserve(folder: string): Promise<void> {
  try {
    const { bytes, freeBytes } = await roomAt(dirname(folder));
    if (freeBytes < 2 * bytes) return;
    await mkdir(folder, { recursive: true, mode: 0o700 });
    for (let number = 0; number < fileCount; number += 1) {
      const file = await open(join(folder, String(number)), "a", 0o600);
      await reserveBlocks(file.fd, 0, Math.ceil(bytes / fileCount)).finally(() => file.close());
    }
  } catch {
    // The node runs without it, and tries again at its next start or when its pressure changes.
  }
}

/** Gives the reserve up if the disk is nearly full. */
export async function spendStartReserve(folder: string): Promise<void> {
  const room = await roomAt(dirname(folder)).catch(() => undefined);
  if (room === undefined || room.freeBytes >= room.bytes) return;
  await rm(folder, { recursive: true, force: true });
}

async function roomAt(path: string): Promise<{ bytes: number; freeBytes: number }> {
  const { totalBytes, freeBytes } = await diskRoomAt(path);
  return { bytes: Math.min(reserveBytesMax, totalBytes * diskShareMax), freeBytes };
}
