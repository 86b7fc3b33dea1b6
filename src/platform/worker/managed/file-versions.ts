import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { makeFolderDurably, removeDurably } from "../../../base/atomic-file.ts";
import { look, statOf } from "../project-files/entry-files.ts";
import type { SetAside } from "../project-files/set-aside.ts";

/** An empty folder. Without it, the volume may still have written files that the project has replaced since. */
const settledMark = ".settled";
/** What SQLite writes beside its file. */
const logSuffixes = ["-wal", "-journal"];
/** A larger file cannot have come from a project, so it is not read. */
const bytesMax = 512 * 2 ** 20;

/** A file in the volume of a writable project file. */
export interface FileVersion {
  /** The hash of the project's file that it began as. */
  readonly name: string;
  /** The hash of what it has now; "" if that is not the file alone. */
  readonly content: string;
  /** Whether it may be the one that the last task has had. */
  readonly isCandidate: boolean;
  readonly isInUse: boolean;
  readonly changedMs: number;
}

/** Pure: like dpkg, keeps a file that has been written, and otherwise takes the project's. */
export function chooseVersion(found: readonly FileVersion[], wanted: string): string {
  const candidates = found.filter(({ isCandidate }) => isCandidate);
  const last =
    candidates.find(({ isInUse }) => isInUse) ??
    candidates.find(({ name }) => name === wanted) ??
    candidates.sort((a, b) => b.changedMs - a.changedMs)[0];
  return last && ![last.name, wanted].includes(last.content) ? last.name : wanted;
}

/** `inUse` has the inodes of the files that running containers have. */
export async function readVersions(
  root: string,
  inUse: readonly unknown[],
): Promise<FileVersion[]> {
  const names = await readdir(root);
  const found: FileVersion[] = [];
  for (const name of names.filter((entry) => /^[0-9a-f]{64}$/.test(entry))) {
    const stats = await statOf(join(root, name));
    if (!stats?.isFile()) continue;
    const isPlain =
      stats.size <= bytesMax && !logSuffixes.some((end) => names.includes(name + end));
    const content = (isPlain && (await look(join(root, name)))?.content) || "";
    const isCandidate = content !== name || !names.includes(settledMark);
    found.push({
      name,
      content,
      isCandidate,
      isInUse: inUse.includes(stats.ino),
      changedMs: stats.ctimeMs,
    });
  }
  return found;
}

/** Removes the versions that no task has any more. What was written is set aside under the name of the chosen one. */
export async function dropOtherVersions(
  root: string,
  found: readonly FileVersion[],
  chosen: string,
  setAside: SetAside,
): Promise<void> {
  for (const { name, content } of found.filter(
    (version) => version.name !== chosen && !version.isInUse,
  )) {
    for (const end of [name, chosen].includes(content) ? [] : ["", ...logSuffixes])
      if (await statOf(join(root, name + end)))
        await setAside(join(root, name + end), chosen + end);
    for (const end of ["", "-shm", ...logSuffixes]) await removeDurably(join(root, name + end));
  }
  await makeFolderDurably(join(root, settledMark));
}
