import { readlink, symlink } from "node:fs/promises";
import { join } from "node:path";
import { newId } from "../../base/ids.ts";
import type { Random } from "../../base/random.ts";

/**
 * An id that lasts as long as the exec root, and so as the containers. The kernel's boot id would miss the restart of a
 * system container. It is stored as a symbolic link, which is created atomically. Undefined if that fails.
 */
export async function loadBootId(execRoot: string, random: Random): Promise<string | undefined> {
  const path = join(execRoot, "boot-id");
  await symlink(newId(random), path).catch(() => {});
  return await readlink(path).catch(() => undefined);
}
