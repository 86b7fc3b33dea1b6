import { lchown, opendir, rm, rmdir, stat, unlink } from "node:fs/promises";
import { posix } from "node:path";
import type { Entry, Owner, ReadEntry } from "../../../../api/syntax/project-files/archive.ts";
import { removeFolder } from "../../../../image/folders.ts";
import {
  createEntry,
  inRoot,
  inspectPath,
  makeParents,
  readFlags,
  statOf,
  withOpen,
} from "./entry-files.ts";
import { type Ledger, ledgerName, readLedger, writeLedger } from "./ledger.ts";
import {
  hasChanged,
  nextRemovalStep,
  nextSyncStep,
  type SyncStep,
  writerAfter,
} from "./next-sync-step.ts";
import type { SetAside } from "./set-aside.ts";
import { type StagedEntry, withStagedEntries } from "./staged-entries.ts";

// Syncs project files into a volume with a three-way comparison. The volume's ledger records what earlier deploys
// wrote (`ledger.laid`), which distinguishes the project's changes from changes made by tasks.

/** Placeholder version while an import is in progress. */
const importing = "importing";
/** Placeholder version that forces the next task to compare the files again. */
const incomplete = "incomplete";

/** The part of a volume that a task mounts. */
export interface VolumeSubpath {
  /** The volume's folder on the host. */
  readonly root: string;
  /** "" for the whole volume. */
  readonly subpath: string;
  /** The owner for files that would otherwise belong to root. */
  readonly user: Owner;
  /** Whether the volume was imported from Docker. If so, the first sync only adds files. */
  readonly isAdopted?: boolean;
}

export interface ProjectFiles {
  /** The id of the secret that contains the files. */
  readonly version: string;
  readonly time: Date;
  readonly read: () => AsyncIterable<ReadEntry>;
}

/** Creates the subpath if it is missing, and makes it writable for the user. Applies `mode` only if it is empty. */
export async function ensureSubpath(
  { root, subpath, user }: VolumeSubpath,
  isFile: boolean,
  mode?: number,
): Promise<void> {
  await makeParents(root, subpath);
  const empty = {
    type: isFile ? "file" : "folder",
    mode: isFile ? 0o600 : 0o755,
    content: "",
  } as const;
  const isOwnedByRoot = await inRoot(root, subpath, async (hostPath) => {
    const stats = await statOf(hostPath);
    if (stats === undefined) await createEntry(hostPath, empty, [], user);
    const isPlain = stats === undefined || stats.isFile() || stats.isDirectory();
    if (mode !== undefined && isPlain && !(await hasContent(root, subpath)))
      await withOpen(hostPath, readFlags, (file) => file.chmod(mode));
    return stats?.uid === 0;
  });
  if (!isOwnedByRoot || user.uid === 0) return;
  // A service running as root created these files. Chown the top folder last, so that an interrupted run is redone.
  const below = [...(await readLedger(root)).laid.keys(), ledgerName].filter((path) =>
    isBelow(path, subpath),
  );
  for (const path of [...below, subpath]) {
    await inRoot(root, path, async (hostPath) => {
      if ((await statOf(hostPath))?.uid === 0) await lchown(hostPath, user.uid, user.gid);
    });
  }
}

/** How to resolve conflicts: where the project's version wins, and how to save the overwritten files. */
export interface OverwritePolicy {
  /** `path` is relative to the mounted subpath. */
  readonly shouldOverwrite: (path: string) => boolean;
  readonly setAside: SetAside;
}

/** The service whose files are synced. */
export interface SyncSource {
  readonly service: string;
  /** Whether a later deploy has uploaded other files for the path. */
  readonly isSuperseded: boolean;
}

/** Applies the project's changes. Returns the paths that were skipped because tasks have changed them too. */
export async function syncProjectFiles(
  location: VolumeSubpath,
  files: ProjectFiles,
  policy: OverwritePolicy,
  source: SyncSource = { service: "", isSuperseded: false },
): Promise<string[]> {
  const { root, subpath } = location;
  const ledger = await readLedger(root);
  if (ledger.versions.get(subpath) === files.version) return [];
  if (isOvertaken(ledger, subpath, files, source)) return [];
  ledger.origins.set(subpath, { service: source.service, uploadedMs: files.time.getTime() });
  const onlyAdds = location.isAdopted === true && !ledger.versions.has(subpath);
  const removedPaths = new Set([...ledger.laid.keys()].filter((path) => isBelow(path, subpath)));
  const conflicts: string[] = [];
  const isNeeded = (entry: Entry) => hasChanged(entry, ledger.laid.get(pathOf(subpath, entry)));
  await withStagedEntries(
    { root, entries: files.read(), time: files.time, isNeeded },
    async (stagedEntries) => {
      const needed = stagedEntries.filter(({ entry }) => isNeeded(entry));
      for (const { entry } of stagedEntries) removedPaths.delete(pathOf(subpath, entry));
      if (needed.length + removedPaths.size > 0) await invalidateVersions(root, ledger, subpath);
      await makeParents(root, subpath);
      try {
        const listed = (stagedEntries[0]?.entry.removed ?? []).map((path) =>
          pathOf(subpath, { path }),
        );
        await removeDeletedPaths(root, ledger, removedPaths, listed, policy.setAside);
        for (const staged of needed) {
          if (!(await syncEntry(location, ledger, staged, { ...policy, onlyAdds })))
            conflicts.push(staged.entry.path);
        }
        ledger.versions.set(subpath, conflicts.length === 0 ? files.version : incomplete);
      } finally {
        await writeLedger(root, ledger, await stat(root));
      }
    },
  );
  return conflicts;
}

/**
 * Whether another service has brought newer files, in a deploy that skipped this one. A service may replace the files
 * that it has brought itself, because that is a rollback.
 */
function isOvertaken(
  { origins }: Ledger,
  subpath: string,
  files: ProjectFiles,
  { service, isSuperseded }: SyncSource,
): boolean {
  if (!isSuperseded) return false;
  return [...origins].some(
    ([path, origin]) =>
      overlaps(path, subpath) &&
      origin.service !== service &&
      origin.uploadedMs > files.time.getTime(),
  );
}

/** Invalidates the recorded version of a subpath, and of any overlapping one, before its files are changed. */
async function invalidateVersions(root: string, ledger: Ledger, subpath: string): Promise<void> {
  const invalidated = [...ledger.versions]
    .filter(([, version]) => ![importing, incomplete].includes(version))
    .filter(([path]) => overlaps(path, subpath));
  for (const [path] of invalidated) ledger.versions.set(path, incomplete);
  if (invalidated.length > 0) await writeLedger(root, ledger, await stat(root));
}

/** Copies all files once, unless the subpath already has content. Afterwards they count as task data. */
export async function importFiles(
  { root, subpath, user }: VolumeSubpath,
  files: ProjectFiles,
): Promise<void> {
  const ledger = await readLedger(root);
  if (ledger.versions.get(subpath) !== importing) {
    if (ledger.versions.has(subpath) || (await hasContent(root, subpath))) return;
    ledger.versions.set(subpath, importing);
    await writeLedger(root, ledger, user);
  }
  await makeParents(root, subpath);
  const request = { root, entries: files.read(), time: files.time, isNeeded: () => true };
  await withStagedEntries(request, async (stagedEntries) => {
    for (const staged of stagedEntries) {
      await inRoot(root, pathOf(subpath, staged.entry), async (hostPath) => {
        const step = (await statOf(hostPath))?.isDirectory() ? "chmod" : "write";
        await applyStep(step, hostPath, staged, user);
      });
    }
  });
  ledger.versions.set(subpath, files.version);
  await writeLedger(root, ledger, await stat(root));
}

// Returns whether the project's change was applied.
async function syncEntry(
  { root, subpath, user }: VolumeSubpath,
  ledger: Ledger,
  staged: StagedEntry,
  { shouldOverwrite, setAside, onlyAdds }: OverwritePolicy & { readonly onlyAdds: boolean },
): Promise<boolean | undefined> {
  const { type, mode, content, isLocal } = staged.entry;
  const path = pathOf(subpath, staged.entry);
  const lastSynced = ledger.laid.get(path);
  await makeParents(root, path, user);
  return await inRoot(root, path, async (hostPath) => {
    const existing = await inspectPath(hostPath);
    const step =
      onlyAdds && existing && !lastSynced
        ? "none"
        : nextSyncStep(staged.entry, lastSynced, existing);
    if (step === "conflict" && !shouldOverwrite(staged.entry.path)) return false;
    if (step === "conflict") await setAside(hostPath, path);
    await applyStep(step === "conflict" ? "write" : step, hostPath, staged, user);
    // If the project merely gained a copy of a file that a task wrote, mark it `isLocal`, so that no deploy removes it.
    const isWrittenByTask =
      step === "chmod" && (lastSynced?.content !== content || lastSynced.isLocal);
    ledger.laid.set(path, {
      type,
      mode,
      content,
      ...((isLocal || isWrittenByTask) && {
        isLocal: true,
        writer: writerAfter(step, staged.entry, lastSynced),
      }),
    });
    return true;
  });
}

async function applyStep(
  step: SyncStep,
  hostPath: string,
  { entry, moveTo }: StagedEntry,
  user: Owner,
): Promise<void> {
  if (step === "chmod") {
    await withOpen(hostPath, readFlags, async (file) => {
      if (entry.owner) await file.chown(entry.owner.uid, entry.owner.gid);
      await file.chmod(entry.mode & 0o7777);
    });
  }
  if (step !== "write") return;
  const folder = posix.dirname(hostPath);
  const before = await statOf(hostPath);
  // Prefer an existing non-root owner: many images start as root and chown their folders to the runtime user.
  const owner = entry.owner ?? [before, await stat(folder)].find((stats) => stats?.uid) ?? user;
  // The path starts with /proc/self/fd, which a child process would resolve to its own descriptors.
  if (before?.isDirectory()) await removeFolder(hostPath.replace("self", String(process.pid)));
  if (entry.type !== "folder") return await moveTo(hostPath, owner);
  await rm(hostPath, { force: true });
  await createEntry(hostPath, entry, [], owner);
}

// `listed` are the paths that the archive lists as removed on purpose.
async function removeDeletedPaths(
  root: string,
  { laid }: Ledger,
  paths: ReadonlySet<string>,
  listed: readonly string[],
  setAside: SetAside,
): Promise<void> {
  // Longest paths first, so that a folder is emptied before it is removed.
  for (const path of [...paths].sort((a, b) => b.length - a.length)) {
    const lastSynced = laid.get(path);
    const isListed = listed.some((top) => path === top || isBelow(path, top));
    if (lastSynced?.isLocal && !isListed) continue;
    await inRoot(root, path, async (hostPath) => {
      const existing = await inspectPath(hostPath);
      const step = lastSynced?.isLocal
        ? nextRemovalStep(lastSynced, existing)
        : nextSyncStep(undefined, lastSynced, existing);
      if (step === "none") return;
      if (step === "set aside") await setAside(hostPath, path);
      // A folder stays if tasks have put something into it.
      await (existing?.type === "folder" ? rmdir(hostPath).catch(() => {}) : unlink(hostPath));
    });
    laid.delete(path);
  }
}

async function hasContent(root: string, subpath: string): Promise<boolean | undefined> {
  return await inRoot(root, subpath, async (hostPath) => {
    const stats = await statOf(hostPath);
    if (!stats?.isDirectory()) return (stats?.size ?? 0) > 0;
    for await (const { name } of await opendir(hostPath))
      if (!name.startsWith(ledgerName)) return true;
    return false;
  });
}

function pathOf(subpath: string, entry: Pick<Entry, "path">): string {
  return [subpath, entry.path].filter(Boolean).join("/");
}

function overlaps(a: string, b: string): boolean {
  return a === b || isBelow(a, b) || isBelow(b, a);
}

function isBelow(path: string, folder: string): boolean {
  return folder === "" ? path !== "" : path.startsWith(`${folder}/`);
}
