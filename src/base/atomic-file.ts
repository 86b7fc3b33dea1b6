import { type FileHandle, mkdir, open, readdir, rename, rm, writeFile } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { errnoCode } from "./errors.ts";

// The one way to change files so that a power cut cannot undo it (decision 0143). When a function resolves, its change
// is on the disk. A cut before that leaves the old state or the new one.

let sequence = 0;

/** Creates or replaces a file. */
export async function writeFileAtomic(
  path: string,
  data: string | Uint8Array | AsyncIterable<Uint8Array>,
  mode = 0o644,
): Promise<void> {
  sequence += 1;
  const draft = `${path}.tmp${process.pid}-${sequence}`;
  try {
    // A draft that is there already may have another mode, or be a link.
    await rm(draft, { force: true });
    await writeFile(draft, data, { mode, flag: "wx" });
    await publish(draft, path);
  } catch (error) {
    await rm(draft, { force: true }).catch(() => {});
    throw error;
  }
}

/** Replaces a file that means nothing after a boot. It waits for no disk, and so is safe only from a crash of the daemon. */
export async function replaceUntilBoot(path: string, text: string): Promise<void> {
  await writeFile(`${path}.tmp`, text, { mode: 0o600 });
  await rename(`${path}.tmp`, path);
}

/** Gives a finished file or tree its name. Nobody else may be able to change the draft. */
export async function publish(draft: string, path: string): Promise<void> {
  await syncTree(draft);
  await renameDurably(draft, path);
}

/** Renames a file or folder whose content is on the disk already. */
export async function renameDurably(from: string, to: string): Promise<void> {
  await rename(from, to);
  for (const folder of new Set([dirname(to), dirname(from)])) await syncFolder(folder);
}

/** Removes a file, if it exists. */
export async function removeDurably(path: string): Promise<void> {
  await rm(path, { force: true });
  await syncFolder(dirname(path));
}

/** Creates or removes an empty file. It needs no block, so this works on a full disk. */
export async function setMarker(path: string, isSet: boolean): Promise<void> {
  if (!isSet) return await removeDurably(path);
  await writeFile(path, "");
  await syncFolder(dirname(path));
}

/** Creates a folder and its parents, as far as they are missing. */
export async function makeFolderDurably(path: string, mode = 0o777): Promise<void> {
  const first = await mkdir(resolve(path), { recursive: true, mode });
  if (first === undefined) return;
  for (let made = resolve(path); made.length >= first.length; made = dirname(made))
    await syncFolder(dirname(made));
}

/** Makes renames and creations in a folder durable. */
export async function syncFolder(path: string): Promise<void> {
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

// Users without root may be able to write where they cannot read, and so cannot sync.
async function openIfAllowed(path: string): Promise<FileHandle | undefined> {
  return await open(path, "r").catch((error: unknown) => {
    if (errnoCode(error) === "EACCES") return undefined;
    throw error;
  });
}
