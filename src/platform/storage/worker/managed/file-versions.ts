import { readdir, rmdir } from "node:fs/promises";
import { join } from "node:path";
import { makeFolderDurably, removeDurably, renameDurably } from "../../../../base/atomic-file.ts";
import { inspectPath, statOf } from "../project-files/entry-files.ts";
import type { SetAside } from "../project-files/set-aside.ts";

/**
 * An empty marker folder, created once obsolete versions are removed. Without it, the volume may still hold modified
 * files that the project has since replaced.
 */
const cleanedMarker = ".settled";
/** An empty marker folder with this prefix, a version's name, a hyphen and a hash records the version's `base`. */
const basePrefix = ".base-";
/** The suffixes of SQLite's journal files. */
const logSuffixes = ["-wal", "-journal"];
const hashPattern = /^[0-9a-f]{64}$/;
/** A larger file cannot have come from a project, so it is not read. */
const bytesMax = 512 * 2 ** 20;

/** One version of a writable project file, stored in that file's volume. */
export interface FileVersion {
  /** The file name, which is the hash of the original project file. */
  readonly name: string;
  /**
   * The hash of the project file that it was last in step with. This differs from `name` if the project has adopted
   * the changes of tasks while they were using the file, because those tasks may open it again by its name.
   */
  readonly base: string;
  /** The hash of the current content; "" if the file is too large or has an SQLite journal. */
  readonly content: string;
  /** Whether the last task may have used this version. */
  readonly isCandidate: boolean;
  readonly isInUse: boolean;
  readonly changedMs: number;
}

/** Like dpkg with conffiles: keeps a version that was modified, and otherwise uses the project's version. */
export function chooseVersion(versions: readonly FileVersion[], projectVersion: string): string {
  const candidates = versions.filter(({ isCandidate }) => isCandidate);
  const last =
    candidates.find(({ isInUse }) => isInUse) ??
    candidates.find(({ name }) => name === projectVersion) ??
    candidates.sort((a, b) => b.changedMs - a.changedMs)[0];
  if (!last) return projectVersion;
  // A second file with the same content would separate new tasks from running ones.
  if (last.content === projectVersion) return last.isInUse ? last.name : projectVersion;
  return last.content === last.base ? projectVersion : last.name;
}

/** Whether the project has a change that the version lacks. */
export function isBehind({ base, content }: FileVersion, projectVersion: string): boolean {
  return base !== projectVersion && content !== projectVersion;
}

/** Records that the version is in step with this project file. */
export async function setBase(root: string, name: string, base: string): Promise<void> {
  const prefix = `${basePrefix}${name}-`;
  const [wanted, entries] = [base === name ? undefined : prefix + base, await readdir(root)];
  if (wanted && !entries.includes(wanted)) await makeFolderDurably(join(root, wanted));
  for (const entry of entries)
    if (entry.startsWith(prefix) && entry !== wanted) await rmdir(join(root, entry));
}

/** Renames a version after its base, so that the project file that it began as can be written again. */
export async function releaseName(root: string, { name, base }: FileVersion): Promise<void> {
  if (base === name || (await statOf(join(root, base)))) return;
  for (const suffix of [...logSuffixes, "-shm", ""]) {
    const path = join(root, name + suffix);
    if (await statOf(path)) await renameDurably(path, join(root, base + suffix));
  }
  await setBase(root, name, name);
}

/** `inUse` lists the inodes of the files that running containers have mounted. */
export async function readVersions(
  root: string,
  inUse: readonly unknown[],
): Promise<FileVersion[]> {
  const names = await readdir(root);
  const versions: FileVersion[] = [];
  for (const name of names.filter((entry) => hashPattern.test(entry))) {
    const stats = await statOf(join(root, name));
    if (!stats?.isFile()) continue;
    const hasJournal = logSuffixes.some((suffix) => names.includes(name + suffix));
    const isHashable = stats.size <= bytesMax && !hasJournal;
    const inspected = isHashable ? await inspectPath(join(root, name)) : undefined;
    const content = inspected?.content ?? "";
    const prefix = `${basePrefix}${name}-`;
    const marked = names.find((entry) => entry.startsWith(prefix))?.slice(prefix.length) ?? "";
    const base = hashPattern.test(marked) ? marked : name;
    // A task may have written the original content back after the project had adopted its change.
    const isModified = content !== name || content !== base;
    const isCandidate = isModified || !names.includes(cleanedMarker);
    versions.push({
      name,
      base,
      content,
      isCandidate,
      isInUse: inUse.includes(stats.ino),
      changedMs: stats.ctimeMs,
    });
  }
  return versions;
}

/** Removes unused versions other than `chosen`. Modified ones are saved with `setAside`, under the chosen name. */
export async function dropOtherVersions(
  root: string,
  versions: readonly FileVersion[],
  chosen: string,
  setAside: SetAside,
): Promise<void> {
  const unused = versions.filter((version) => version.name !== chosen && !version.isInUse);
  for (const { name, base, content } of unused) {
    const isModified = content !== base && content !== chosen;
    if (isModified) {
      for (const suffix of ["", ...logSuffixes]) {
        const path = join(root, name + suffix);
        if (await statOf(path)) await setAside(path, chosen + suffix);
      }
    }
    for (const suffix of ["", "-shm", ...logSuffixes])
      await removeDurably(join(root, name + suffix));
    await setBase(root, name, name);
  }
  await makeFolderDurably(join(root, cleanedMarker));
}
