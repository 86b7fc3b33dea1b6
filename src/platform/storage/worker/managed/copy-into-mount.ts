import { chmod, chown, lstat, mkdir, readdir, readFile, rename, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { writeFileAtomic } from "../../../../base/atomic-file.ts";
import { runCommand } from "../../../../base/command.ts";
import { syncFileSystemOf } from "../../../../base/kernel/sync-file-system.ts";
import { pathsInside } from "../../../../model/managed/mount-points.ts";
import { hasNoFiles } from "../../../../worker/volumes/copies/untouched.ts";
import { ifPresent } from "../../../../worker/volumes/files.ts";
import type { SetAside } from "../project-files/set-aside.ts";

// Copies a managed volume (one that Skep created to persist a container path) into a mount that the user has since
// added at that path. The marker file `handed` next to the source data tracks the state: "begun ID" while the
// destination may be incomplete, then "done ID", and "outdated ID" once a task has used the source again.

const timeoutMs = 24 * 3_600_000;

/** The folder behind the newly added mount. */
export interface Destination {
  /** Identifies the destination in the marker file. */
  readonly id: string;
  readonly folder: string;
  /** Where the task mounts something else, relative to the folder. */
  readonly mountPoints: readonly string[];
  /** A temporary folder on the same mount. */
  readonly staging: string;
  /** Whether an outdated earlier copy in the destination may be replaced. */
  readonly isRetry: boolean;
  /** Saves a file or folder that is about to be replaced. */
  readonly setAside: SetAside;
}

/**
 * Copies the source into the destination unless that already has data, and returns whether it copied. Calls
 * `beforeCopy` just before copying. The source is not modified. Each call copies again until `markCopied` is called.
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
  const wasInterrupted = mark === `begun ${id}`;
  const hasEarlierCopy = wasInterrupted || (isRetry && mark === `outdated ${id}`);
  if (!hasEarlierCopy && !(await hasNoFiles(folder, mountPoints))) {
    // The destination keeps its own data. Record the source as handled, with an id that matches no destination.
    await markCopied(dataPath, { id: "none" });
    return false;
  }
  beforeCopy();
  const [newFolder, oldFolder] = [join(staging, "new"), join(staging, "old")];
  try {
    for (const path of [staging, newFolder, oldFolder]) await mkdir(path, { mode: 0o700 });
    await runCommand("cp", ["-a", "--reflink=auto", "--", `${dataPath}/.`, newFolder], {
      timeoutMs,
      signal,
    });
    const names = await readdir(newFolder);
    const hasOutdatedCopy = hasEarlierCopy && !wasInterrupted;
    // A destination that counts as empty may still contain files such as `.env`, or files created during the copy.
    const replaced = (await readdir(folder)).filter(
      (name) => names.includes(name) || (hasOutdatedCopy && !name.startsWith(".")),
    );
    for (const name of replaced) {
      const stats = await lstat(join(folder, name));
      const isEmpty = stats.isDirectory()
        ? await hasNoFiles(join(folder, name), pathsInside(name, mountPoints))
        : stats.size === 0;
      if (hasEarlierCopy || !isEmpty) await setAside(join(folder, name), name);
      await rename(join(folder, name), join(oldFolder, name));
    }
    await writeFileAtomic(markPath(dataPath), `begun ${id}`);
    for (const name of names) await rename(join(newFolder, name), join(folder, name));
    const { uid, gid, mode } = await stat(dataPath);
    await chown(folder, uid, gid);
    await chmod(folder, mode & 0o7777);
    await syncFileSystemOf(folder);
  } finally {
    await removeStaging();
  }
  return true;
}

/** Marks the copy as final. The destination is never refilled, even if its task deletes all files. */
export async function markCopied(dataPath: string, { id }: Pick<Destination, "id">): Promise<void> {
  await writeFileAtomic(markPath(dataPath), `done ${id}`);
}

/** Called when a task uses the source again, so that it is copied anew into the next empty destination. */
export async function markCopyOutdated(dataPath: string): Promise<void> {
  const mark = await readMark(dataPath);
  if (mark?.startsWith("done "))
    await writeFileAtomic(markPath(dataPath), mark.replace("done", "outdated"));
}

/** Whether the source's current data has been copied to a destination. */
export async function isCopied(dataPath: string): Promise<boolean> {
  return (await readMark(dataPath))?.startsWith("done ") ?? false;
}

function readMark(dataPath: string): Promise<string | undefined> {
  return ifPresent(readFile(markPath(dataPath), "utf8"));
}

function markPath(dataPath: string): string {
  return join(dirname(dataPath), "handed");
}
