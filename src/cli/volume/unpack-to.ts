import { randomUUID } from "node:crypto";
import * as fs from "node:fs";
import { dirname, join, resolve } from "node:path";
import { promisify } from "node:util";
import { forEachLimited } from "../../base/async/for-each-limited.ts";
import { syncFolder } from "../../base/atomic-file.ts";
import { errnoCode } from "../../base/errors.ts";
import { encodePath } from "../../base/tar/file-names.ts";
import { readTar, type TarEntry } from "../../base/tar/read-tar.ts";
import type { Progress } from "./copy-progress.ts";

/** Concurrent fsyncs share the commits of the file system's journal. At this limit, unpacking waits for the oldest. */
const syncsMax = 64;

/** What a folder gets once it has been filled. */
interface FolderMetadata {
  readonly mode: number;
  readonly mtimeMs?: number;
}

/**
 * Unpacks an archive of one file or folder as `target`. To prevent path traversal through names or symlinks, an entry's
 * parent must be a real directory listed earlier in the archive. A container has chosen the archive's modes, so
 * existing folders keep theirs, and nothing gets the setuid or setgid bit.
 */
export async function unpackTo(
  target: string,
  archive: AsyncIterable<Buffer>,
  progress: Progress,
): Promise<void> {
  const root = await fs.promises.realpath(target).catch(() => resolve(target));
  const folders = new Map<string, FolderMetadata>();
  const safePathOf = (name: string): string => {
    // The first component is the archive's own root, which `root` replaces.
    const path = resolve(root, ...name.split("/").slice(1));
    if (path === root || folders.has(dirname(path))) return path;
    throw new Error(`the archive has the entry ${name}, which is outside of its folders`);
  };
  const syncing: Promise<void>[] = [];
  // Unlike a loop, `readTar` does not close its source when it is left early.
  const chunks = archive[Symbol.asyncIterator]();
  try {
    for await (const entry of readTar({ [Symbol.asyncIterator]: () => chunks })) {
      const { name, type, mode, mtimeMs, linkname } = entry.header;
      const path = safePathOf(name);
      if (type === "directory") {
        const before = makeWritableFolder(encodePath(path), mode);
        const finalMode = folders.get(path)?.mode ?? before?.mode ?? mode & 0o1777;
        folders.set(path, { mode: finalMode, mtimeMs });
      } else if (type === "file") {
        const { replaced } = await writeFile(path, entry, progress);
        syncing.push(replaced);
        if (syncing.length >= syncsMax) await syncing.shift();
      } else if (type === "symlink")
        await replace(path, (temporary) => {
          fs.symlinkSync(encodePath(linkname), temporary);
          fs.lutimesSync(temporary, new Date(mtimeMs), new Date(mtimeMs));
        });
      else if (type === "link") {
        await Promise.all(syncing);
        const source = encodePath(safePathOf(linkname));
        await replace(path, (temporary) => fs.linkSync(source, temporary));
      } else progress.warnSkipped(name);
    }
    await Promise.all(syncing);
  } finally {
    await Promise.allSettled([...syncing, chunks.return?.()]);
    // Children come first, because the mode of their parent may forbid reaching them.
    for (const [path, metadata] of [...folders].reverse()) setMetadata(encodePath(path), metadata);
  }
  const all = [...folders.keys(), dirname(root)].map(encodePath);
  const [failure] = await forEachLimited(all, syncsMax, syncFolder);
  if (failure !== undefined) throw failure;
}

/** Returns the earlier state of a folder that exists. */
function makeWritableFolder(path: Buffer, mode: number): fs.Stats | undefined {
  const existing = fs.lstatSync(path, { throwIfNoEntry: false });
  if (!existing?.isDirectory()) return void fs.mkdirSync(path, { mode: (mode & 0o777) | 0o700 });
  if ((existing.mode & 0o700) !== 0o700) setMetadata(path, { mode: existing.mode | 0o700 });
  return existing;
}

function setMetadata(folder: Buffer, { mode, mtimeMs }: FolderMetadata): void {
  try {
    if (mtimeMs !== undefined) fs.utimesSync(folder, new Date(mtimeMs), new Date(mtimeMs));
    if (((fs.statSync(folder).mode ^ mode) & 0o7777) !== 0) fs.chmodSync(folder, mode & 0o7777);
  } catch (error) {
    if (errnoCode(error) !== "EPERM") throw error; // The folder of another user may still be writable.
  }
}

/** Resolves when the content has been read. The file is then synced and renamed in the background. */
async function writeFile(
  path: string,
  { header, content }: TarEntry,
  progress: Progress,
): Promise<{ readonly replaced: Promise<void> }> {
  const written = Promise.withResolvers<void>();
  const replaced = replace(path, async (temporary) => {
    const fd = fs.openSync(temporary, "wx", 0o600);
    try {
      for await (const chunk of content) {
        for (let offset = 0; offset < chunk.length;) offset += fs.writeSync(fd, chunk, offset);
        progress.add(chunk.length);
      }
      fs.fchmodSync(fd, header.mode & 0o777);
      fs.futimesSync(fd, new Date(header.mtimeMs), new Date(header.mtimeMs));
      written.resolve();
      await promisify(fs.fsync)(fd);
    } finally {
      fs.closeSync(fd);
    }
  });
  await Promise.race([written.promise, replaced]);
  return { replaced };
}

// Writes to a temporary name and renames, so that an interrupted copy leaves the old file intact.
async function replace(path: string, create: (temporary: Buffer) => unknown): Promise<void> {
  const temporary = encodePath(join(dirname(path), `.skep-${randomUUID()}`));
  try {
    await create(temporary);
    fs.renameSync(temporary, encodePath(path));
  } finally {
    // Even a rename that succeeds leaves the name, if both are links to one file.
    fs.rmSync(temporary, { force: true });
  }
}
