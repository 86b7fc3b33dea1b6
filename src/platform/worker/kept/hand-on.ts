import { chmod, chown, lstat, mkdir, readdir, readFile, rename, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { writeFileAtomic } from "../../../base/atomic-file.ts";
import { runCommand } from "../../../base/command.ts";
import { syncFileSystemOf } from "../../../base/kernel/sync-file-system.ts";
import { pathsInside } from "../../../model/kept/mount-points.ts";
import { hasNoFiles } from "../../../worker/volumes/copies/untouched.ts";
import { ifPresent } from "../../../worker/volumes/files.ts";
import type { SetAside } from "../project-files/set-aside.ts";

// The file `handed` beside the kept data says "begun ID" while the taker may have a part of it, then "done ID",
// and "outdated ID" if a task has used the kept data again.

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
  /** Whether an outdated copy in it may be replaced. */
  readonly isRetry: boolean;
  readonly setAside: SetAside;
}

/**
 * Copies kept data to a taker that has none, and returns whether it did. `begin` is called first in that case. The kept
 * data stays as it is. Until `endHanding`, another call copies it again.
 */
export async function handOn(
  dataPath: string,
  { id, folder, mountPoints, staging, isRetry, setAside }: Taker,
  begin: () => void,
  signal: AbortSignal,
): Promise<boolean> {
  const mark = await readMark(dataPath);
  if (mark === `done ${id}`) return false;
  const tidy = () => runCommand("rm", ["-rf", "--one-file-system", "--", staging], { timeoutMs });
  await tidy();
  const isBegun = mark === `begun ${id}`;
  const isOwn = isBegun || (isRetry && mark === `outdated ${id}`);
  if (!isOwn && !(await hasNoFiles(folder, mountPoints))) {
    await endHanding(dataPath, { id: "none" });
    return false;
  }
  begin();
  const [fresh, former] = [join(staging, "new"), join(staging, "old")];
  try {
    for (const path of [staging, fresh, former]) await mkdir(path, { mode: 0o700 });
    await runCommand("cp", ["-a", "--reflink=auto", "--", `${dataPath}/.`, fresh], {
      timeoutMs,
      signal,
    });
    const names = await readdir(fresh);
    // Without data, it may still have files such as `.env`, or have got some during the copy.
    const replaced = (await readdir(folder)).filter(
      (name) => names.includes(name) || (isOwn && !isBegun && !name.startsWith(".")),
    );
    for (const name of replaced) {
      const stats = await lstat(join(folder, name));
      const isEmpty = stats.isDirectory()
        ? await hasNoFiles(join(folder, name), pathsInside(name, mountPoints))
        : stats.size === 0;
      if (isOwn || !isEmpty) await setAside(join(folder, name), name);
      await rename(join(folder, name), join(former, name));
    }
    await writeFileAtomic(markPath(dataPath), `begun ${id}`);
    for (const name of names) await rename(join(fresh, name), join(folder, name));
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
export async function endHanding(dataPath: string, { id }: Pick<Taker, "id">): Promise<void> {
  await writeFileAtomic(markPath(dataPath), `done ${id}`);
}

/** For data that a task uses again: the next empty taker gets it. */
export async function forgetHanding(dataPath: string): Promise<void> {
  const mark = await readMark(dataPath);
  if (mark?.startsWith("done "))
    await writeFileAtomic(markPath(dataPath), mark.replace("done", "outdated"));
}

/** Whether a taker has got the data as it is now. */
export async function isHandedOn(dataPath: string): Promise<boolean> {
  return (await readMark(dataPath))?.startsWith("done ") ?? false;
}

function readMark(dataPath: string): Promise<string | undefined> {
  return ifPresent(readFile(markPath(dataPath), "utf8"));
}

function markPath(dataPath: string): string {
  return join(dirname(dataPath), "handed");
}
