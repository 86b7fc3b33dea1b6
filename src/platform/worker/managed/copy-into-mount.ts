import { chmod, chown, lstat, mkdir, readdir, readFile, rename, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { writeFileAtomic } from "../../../base/atomic-file.ts";
import { runCommand } from "../../../base/command.ts";
import { syncFileSystemOf } from "../../../base/kernel/sync-file-system.ts";
import { pathsInside } from "../../../model/managed/mount-points.ts";
import { hasNoFiles } from "../../../worker/volumes/copies/untouched.ts";
import { ifPresent } from "../../../worker/volumes/files.ts";
import type { SetAside } from "../project-files/set-aside.ts";

// The file `handed` beside the source data says "begun ID" while the destination may have a part of it, then "done ID",
// and "outdated ID" if a task has used the source data again.

const timeoutMs = 24 * 3_600_000;

/** The place of a mount that was added at a managed path. */
export interface Destination {
  /** Identifies the destination in the marker file. */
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
 * Copies source data to a destination that has none, and returns whether it did. `beforeCopy` is called first in that case. The
 * source stays as it is. Until `markCopied`, another call copies it again.
 */
export async function copyIntoMount(
  dataPath: string,
  { id, folder, mountPoints, staging, isRetry, setAside }: Destination,
  beforeCopy: () => void,
  signal: AbortSignal,
): Promise<boolean> {
  const mark = await readMark(dataPath);
  if (mark === `done ${id}`) return false;
  const removeStaging = () =>
    runCommand("rm", ["-rf", "--one-file-system", "--", staging], { timeoutMs });
  await removeStaging();
  const isBegun = mark === `begun ${id}`;
  const hasEarlierCopy = isBegun || (isRetry && mark === `outdated ${id}`);
  if (!hasEarlierCopy && !(await hasNoFiles(folder, mountPoints))) {
    await markCopied(dataPath, { id: "none" });
    return false;
  }
  beforeCopy();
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
      (name) => names.includes(name) || (hasEarlierCopy && !isBegun && !name.startsWith(".")),
    );
    for (const name of replaced) {
      const stats = await lstat(join(folder, name));
      const isEmpty = stats.isDirectory()
        ? await hasNoFiles(join(folder, name), pathsInside(name, mountPoints))
        : stats.size === 0;
      if (hasEarlierCopy || !isEmpty) await setAside(join(folder, name), name);
      await rename(join(folder, name), join(former, name));
    }
    await writeFileAtomic(markPath(dataPath), `begun ${id}`);
    for (const name of names) await rename(join(fresh, name), join(folder, name));
    const { uid, gid, mode } = await stat(dataPath);
    await chown(folder, uid, gid);
    await chmod(folder, mode & 0o7777);
    await syncFileSystemOf(folder);
  } finally {
    await removeStaging();
  }
  return true;
}

/** From now on the destination's files are its own, even if its task deletes them all. */
export async function markCopied(dataPath: string, { id }: Pick<Destination, "id">): Promise<void> {
  await writeFileAtomic(markPath(dataPath), `done ${id}`);
}

/** For data that a task uses again: the next empty destination gets it. */
export async function markCopyOutdated(dataPath: string): Promise<void> {
  const mark = await readMark(dataPath);
  if (mark?.startsWith("done "))
    await writeFileAtomic(markPath(dataPath), mark.replace("done", "outdated"));
}

/** Whether a destination has got the data as it is now. */
export async function isCopied(dataPath: string): Promise<boolean> {
  return (await readMark(dataPath))?.startsWith("done ") ?? false;
}

function readMark(dataPath: string): Promise<string | undefined> {
  return ifPresent(readFile(markPath(dataPath), "utf8"));
}

function markPath(dataPath: string): string {
  return join(dirname(dataPath), "handed");
}
