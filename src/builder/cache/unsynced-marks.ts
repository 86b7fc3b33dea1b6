import { randomUUID } from "node:crypto";
import { readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { setMarker } from "../../base/atomic-file.ts";
import { readBootId } from "../../base/kernel/boot-id.ts";
import { syncFileSystemOf } from "../../base/kernel/sync-file-system.ts";

// Package managers trust the files in their caches, which a power cut may leave empty. So the folder of a cache mount
// has a mark with the id of the boot, from before a step writes until all is on the disk.

const prefix = "unsynced-";

/** Marks a folder, and returns the function that syncs it and removes the mark. If that fails, the mark stays. */
export async function markUnsynced(folder: string): Promise<() => Promise<void>> {
  const mark = join(folder, `${prefix}${await readBootId()}.${randomUUID()}`);
  await setMarker(mark, true);
  return () =>
    syncFileSystemOf(folder)
      .then(() => rm(mark))
      .catch(() => {});
}

/** Whether the folder has a mark of an earlier boot. */
export async function mayBeTorn(folder: string): Promise<boolean> {
  const ofThisBoot = `${prefix}${await readBootId()}.`;
  const names = await readdir(folder).catch(() => []);
  return names.some((name) => name.startsWith(prefix) && !name.startsWith(ofThisBoot));
}
