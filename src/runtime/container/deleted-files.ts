import { readdir, readlink, stat } from "node:fs/promises";

const blockBytes = 512;

/**
 * The space of the files that a container's processes have deleted from its root file system and still hold open, as
 * after tmpfile(3). `du` cannot see them. Processes and files that end meanwhile are left out.
 */
export async function deletedFileBytes(pids: readonly number[]): Promise<number> {
  const byInode = new Map<number, number>();
  for (const pid of pids) {
    const root = await stat(`/proc/${pid}/root`).catch(() => undefined);
    for (const fd of await readdir(`/proc/${pid}/fd`).catch(() => [])) {
      const path = `/proc/${pid}/fd/${fd}`;
      if (!(await readlink(path).catch(() => "")).endsWith(" (deleted)")) continue;
      const file = await stat(path).catch(() => undefined);
      if (file?.nlink === 0 && file.dev === root?.dev)
        byInode.set(file.ino, file.blocks * blockBytes);
    }
  }
  return [...byInode.values()].reduce((sum, bytes) => sum + bytes, 0);
}
