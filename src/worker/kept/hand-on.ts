import { chmod, chown, lstat, mkdir, readdir, readFile, rename, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { removeDurably, renameDurably, writeFileAtomic } from "../../base/atomic-file.ts";
import { runCommand } from "../../base/command.ts";
import { syncFileSystemOf } from "../../base/kernel/sync-file-system.ts";
import { ifPresent } from "../volumes/copies/files.ts";
import { hasNoFiles } from "../volumes/copies/untouched.ts";

// The file `handed` beside the kept data says "begun ID" while the taker may have a part of it, and then "done ID".

const timeoutMs = 24 * 3_600_000;

/** The place of a mount that was added at a kept path. */
export interface Taker {
  /** Tells it from other places. */
  readonly id: string;
  readonly folder: string;
  /** Where the task mounts something else, relative to the folder. */
  readonly mountPoints: readonly string[];
  /** A temporary folder on the same mount. */
  readonly staging: string;
}

/**
 * Copies kept data to a taker that has none, and returns whether it did. `begin` is called first in that case. The kept
 * data stays as it is. Until `endHanding`, another call copies it again.
 */
export async function handOn(
  dataPath: string,
  { id, folder, mountPoints, staging }: Taker,
  begin: () => void,
  signal: AbortSignal,
): Promise<boolean> {
  const mark = await readMark(dataPath);
  if (mark === `done ${id}`) return false;
  const tidy = () => runCommand("rm", ["-rf", "--one-file-system", "--", staging], { timeoutMs });
  await tidy();
  if (mark !== `begun ${id}` && !(await hasNoFiles(folder, mountPoints))) return false;
  begin();
  const [fresh, former] = [join(staging, "new"), join(staging, "old")];
  try {
    for (const path of [staging, fresh, former]) await mkdir(path, { mode: 0o700 });
    await runCommand("cp", ["-a", "--reflink=auto", "--", `${dataPath}/.`, fresh], {
      timeoutMs,
      signal,
    });
    const names = await readdir(fresh);
    if (mark !== `begun ${id}`) await setAside(folder, names);
    await writeFileAtomic(markPath(dataPath), `begun ${id}`);
    for (const name of names) {
      await ifPresent(rename(join(folder, name), join(former, name)));
      await rename(join(fresh, name), join(folder, name));
    }
    const { uid, gid, mode } = await stat(dataPath);
    await chown(folder, uid, gid);
    await chmod(folder, mode & 0o7777);
    await syncFileSystemOf(folder);
  } finally {
    await tidy();
  }
  return true;
}

/** From now on the taker's files are its own, even if its task deletes them all. */
export async function endHanding(dataPath: string, { id }: Taker): Promise<void> {
  if ((await readMark(dataPath)) !== `done ${id}`)
    await writeFileAtomic(markPath(dataPath), `done ${id}`);
}

/** For data that a task uses again: the next empty taker gets it. */
export async function forgetHanding(dataPath: string): Promise<void> {
  if ((await readMark(dataPath))?.startsWith("done ")) await removeDurably(markPath(dataPath));
}

// A taker may have files such as `.env`, which must not be lost to those with the same names.
async function setAside(folder: string, names: readonly string[]): Promise<void> {
  for (const name of names.filter((one) => one.startsWith("."))) {
    const path = join(folder, name);
    const stats = await ifPresent(lstat(path));
    if (stats?.size && !stats.isDirectory())
      await renameDurably(path, `${path}.replaced-${stats.ino}`);
  }
}

function readMark(dataPath: string): Promise<string | undefined> {
  return ifPresent(readFile(markPath(dataPath), "utf8"));
}

function markPath(dataPath: string): string {
  return join(dirname(dataPath), "handed");
}
