import { lchown, mkdir, rename } from "node:fs/promises";
import { join } from "node:path";
import type { Entry, Owner, ReadEntry } from "../../../../api/syntax/project-files/archive.ts";
import { ClusterError } from "../../../../base/errors.ts";
import { syncFileSystemOf } from "../../../../base/kernel/sync-file-system.ts";
import { removeFolder } from "../../../../image/folders.ts";
import { createEntry, inRoot, readFlags, withOpen } from "./entry-files.ts";
import { ledgerName } from "./ledger.ts";

const stagingName = `${ledgerName}.part`;

/** An archive entry that has been written to disk under a temporary name. */
export interface StagedEntry {
  readonly entry: Entry;
  /** Renames the file or symlink to its final path in the volume. */
  readonly moveTo: (destination: string, owner: Owner) => Promise<void>;
}

/** The entries to write into a volume. */
export interface StagingRequest {
  readonly root: string;
  readonly entries: AsyncIterable<ReadEntry>;
  readonly time: Date;
  /** Selects the entries to stage. `moveTo` only works for these. */
  readonly isNeeded: (entry: Entry) => boolean;
}

/**
 * Writes files under temporary names, syncs the file system once, and then calls `use`. Otherwise a power failure could
 * leave a partial file under its real name. That would look like a task's change, which no deploy overwrites.
 */
export async function withStagedEntries(
  { root, entries, time, isNeeded }: StagingRequest,
  use: (staged: readonly StagedEntry[]) => Promise<void>,
): Promise<void> {
  const folder = join(root, stagingName);
  await removeFolder(folder);
  await mkdir(folder, { mode: 0o700 });
  try {
    const staged: StagedEntry[] = [];
    for await (const { entry, chunks } of entries) {
      const index = staged.length;
      if (entry.type !== "folder" && isNeeded(entry)) {
        const unchangedOwner = { uid: -1, gid: -1 };
        const privateEntry = { ...entry, mode: 0o600 };
        await withStagedPath(root, index, (path) =>
          createEntry(path, privateEntry, chunks, unchangedOwner, time),
        );
      }
      const moveTo: StagedEntry["moveTo"] = (destination, owner) =>
        withStagedPath(root, index, (path) => move(entry, path, destination, owner));
      staged.push({ entry, moveTo });
    }
    await syncFileSystemOf(root);
    await use(staged);
  } finally {
    await removeFolder(folder);
  }
}

async function withStagedPath(
  root: string,
  index: number,
  use: (path: string) => Promise<void>,
): Promise<void> {
  const folderExists = await inRoot(root, `${stagingName}/${index}`, (path) =>
    use(path).then(() => true),
  );
  if (folderExists) return;
  throw new ClusterError("ABORTED", `a task has removed ${stagingName} while they were written`);
}

async function move({ type, mode }: Entry, from: string, to: string, owner: Owner): Promise<void> {
  await lchown(from, owner.uid, owner.gid);
  if (type === "file") await withOpen(from, readFlags, (file) => file.chmod(mode & 0o7777));
  await rename(from, to);
}
