import {
  type FileHandle,
  mkdir,
  open,
  opendir,
  readdir,
  rename,
  rm,
  writeFile,
} from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { errnoCode } from "./errors.ts";

// Crash-safe file operations; all durable writes must use these (decision 0143). When a function resolves, its change
// has been fsynced. A power failure before that leaves either the old state or the new one.

let sequence = 0;

/** Creates or replaces a file. */
export async function writeFileAtomic(
  path: string,
  data: string | Uint8Array | AsyncIterable<Uint8Array>,
  mode = 0o644,
): Promise<void> {
  sequence += 1;
  const tempPath = `${path}.tmp${process.pid}-${sequence}`;
  try {
    // Do not reuse a leftover temporary file: it may have a different mode, or be a link.
    await rm(tempPath, { force: true });
    await writeFile(tempPath, data, { mode, flag: "wx" });
    await syncAndRename(tempPath, path);
  } catch (error) {
    await rm(tempPath, { force: true }).catch(() => {});
    throw error;
  }
}

/**
 * Atomically replaces a file without fsync, so the write survives a daemon crash but not a power failure. Use it for
 * files that are irrelevant after a reboot.
 */
export async function replaceWithoutFsync(path: string, text: string): Promise<void> {
  await writeFile(`${path}.tmp`, text, { mode: 0o600 });
  await rename(`${path}.tmp`, path);
}

/** Fsyncs a finished file or tree and renames it into place. No other process may be able to modify `tempPath`. */
export async function syncAndRename(tempPath: string, path: string): Promise<void> {
  await syncTree(tempPath);
  await renameDurably(tempPath, path);
}

/** Renames an already fsynced file or folder, and fsyncs the parent folders. */
export async function renameDurably(from: string, to: string): Promise<void> {
  await rename(from, to);
  for (const folder of new Set([dirname(to), dirname(from)])) await syncFolder(folder);
}

/** Removes a file, if it exists. */
export async function removeDurably(path: string): Promise<void> {
  await rm(path, { force: true });
  await syncFolder(dirname(path));
}

/** Creates or removes an empty marker file. An empty file needs no data block, so this works on a full disk. */
export async function setMarker(path: string, isSet: boolean): Promise<void> {
  if (!isSet) return await removeDurably(path);
  await writeFile(path, "");
  await syncFolder(dirname(path));
}

/**
 * Like `mkdir -p`, but syncs each folder's name before anything is put into it. Only an empty folder can therefore be
 * left unsynced by a call that has failed or was killed, and such a folder is synced again.
 */
export async function makeFolderDurably(path: string, mode = 0o777): Promise<void> {
  const folder = resolve(path);
  try {
    await using entries = await opendir(folder);
    if ((await entries.read()) !== null) return;
  } catch (error) {
    // `mkdir` reports the other errors, and accepts a folder that may not be listed.
    if (errnoCode(error) === "ENOENT") await makeFolderDurably(dirname(folder), mode);
    await mkdir(folder, { recursive: true, mode });
  }
  await syncFolder(dirname(folder));
}

/** Makes renames and creations in a folder durable. */
export async function syncFolder(path: string | Buffer): Promise<void> {
  const folder = await openIfAllowed(path);
  try {
    await folder?.sync();
  } catch (error) {
    if (errnoCode(error) !== "EINVAL") throw error; // Some file servers cannot sync a folder.
  } finally {
    await folder?.close();
  }
}

async function syncTree(path: string): Promise<void> {
  const file = await openIfAllowed(path);
  if (!file) return;
  try {
    if ((await file.stat()).isFile()) return await file.sync();
  } finally {
    await file.close();
  }
  for (const entry of await readdir(path, { withFileTypes: true }))
    if (entry.isFile() || entry.isDirectory()) await syncTree(join(path, entry.name));
  await syncFolder(path);
}

// A non-root user may have write permission without read permission. Such a path cannot be opened for fsync.
async function openIfAllowed(path: string | Buffer): Promise<FileHandle | undefined> {
  return await open(path, "r").catch((error: unknown) => {
    if (errnoCode(error) === "EACCES") return undefined;
    throw error;
  });
}
