import { lchown, mkdir, rename } from "node:fs/promises";
import { join } from "node:path";
import type { Entry, Owner, ReadEntry } from "../../../api/syntax/project-files/archive.ts";
import { ClusterError } from "../../../base/errors.ts";
import { syncFileSystemOf } from "../../../base/kernel/sync-file-system.ts";
import { removeFolder } from "../../../image/folders.ts";
import { createEntry, inRoot, readFlags, withOpen } from "./entry-files.ts";
import { ledgerName } from "./ledger.ts";

const draftsName = `${ledgerName}.part`;

/** An entry of an archive whose content is on the disk already. */
export interface Draft {
  readonly entry: Entry;
  /** Renames the file or link to a place in the volume. */
  readonly moveTo: (place: string, owner: Owner) => Promise<void>;
}

/** The entries to write into a volume. */
export interface DraftsRequest {
  readonly root: string;
  readonly entries: AsyncIterable<ReadEntry>;
  readonly time: Date;
  /** Only these entries can be moved. */
  readonly isNeeded: (entry: Entry) => boolean;
}

/**
 * Writes files under temporary names, syncs them all at once, and then calls `use`. A file that a power cut has left
 * half written under its real name would count as a task's, which no deploy replaces.
 */
export async function withDrafts(
  { root, entries, time, isNeeded }: DraftsRequest,
  use: (drafts: readonly Draft[]) => Promise<void>,
): Promise<void> {
  const folder = join(root, draftsName);
  await removeFolder(folder);
  await mkdir(folder, { mode: 0o700 });
  try {
    const drafts: Draft[] = [];
    for await (const { entry, chunks } of entries) {
      const number = drafts.length;
      if (entry.type !== "folder" && isNeeded(entry)) {
        const unchanged = { uid: -1, gid: -1 };
        const hidden = { ...entry, mode: 0o600 };
        await atDraft(root, number, (path) => createEntry(path, hidden, chunks, unchanged, time));
      }
      const moveTo: Draft["moveTo"] = (place, owner) =>
        atDraft(root, number, (path) => move(entry, path, place, owner));
      drafts.push({ entry, moveTo });
    }
    await syncFileSystemOf(root);
    await use(drafts);
  } finally {
    await removeFolder(folder);
  }
}

async function atDraft(
  root: string,
  number: number,
  use: (path: string) => Promise<void>,
): Promise<void> {
  if (await inRoot(root, `${draftsName}/${number}`, (path) => use(path).then(() => true))) return;
  throw new ClusterError("ABORTED", `a task has removed ${draftsName} while they were written`);
}

async function move({ type, mode }: Entry, from: string, to: string, owner: Owner): Promise<void> {
  await lchown(from, owner.uid, owner.gid);
  if (type === "file") await withOpen(from, readFlags, (file) => file.chmod(mode & 0o7777));
  await rename(from, to);
}
