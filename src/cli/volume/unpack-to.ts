import { randomUUID } from "node:crypto";
import * as fs from "node:fs";
import { dirname, join, resolve } from "node:path";
import { promisify } from "node:util";
import { forEachLimited } from "../../base/async/for-each-limited.ts";
import { syncFolder } from "../../base/atomic-file.ts";
import { encodePath } from "../../base/tar/file-names.ts";
import { readTar, type TarEntry } from "../../base/tar/read-tar.ts";
import type { Progress } from "./copy-progress.ts";

/** Concurrent fsyncs share the commits of the file system's journal. At this limit, unpacking waits for the oldest. */
const syncsMax = 64;

/**
 * Unpacks an archive of one file or folder as `target`. To prevent path traversal through names or symlinks, an entry's
 * parent must be a real directory listed earlier in the archive.
 */
export async function unpackTo(
  target: string,
  archive: AsyncIterable<Buffer>,
  progress: Progress,
): Promise<void> {
  const root = await fs.promises.realpath(target).catch(() => resolve(target));
  const folders = new Set<string>();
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
      const { name, type, mode, linkname } = entry.header;
      const path = safePathOf(name);
      if (type === "directory") {
        makeFolder(encodePath(path), mode);
        folders.add(path);
      } else if (type === "file") {
        const { replaced } = await writeFile(path, entry, progress);
        syncing.push(replaced);
        if (syncing.length >= syncsMax) await syncing.shift();
      } else if (type === "symlink")
        await replace(path, (temporary) => fs.symlinkSync(encodePath(linkname), temporary));
      else if (type === "link") {
        await Promise.all(syncing);
        const source = encodePath(safePathOf(linkname));
        await replace(path, (temporary) => fs.linkSync(source, temporary));
      } else progress.warnSkipped(name);
    }
    await Promise.all(syncing);
  } finally {
    await Promise.allSettled([...syncing, chunks.return?.()]);
  }
  const all = [...folders, dirname(root)].map(encodePath);
  const [failure] = await forEachLimited(all, syncsMax, syncFolder);
  if (failure !== undefined) throw failure;
}

function makeFolder(path: Buffer, mode: number): void {
  if (fs.lstatSync(path, { throwIfNoEntry: false })?.isDirectory()) return;
  fs.mkdirSync(path, { mode: (mode & 0o777) | 0o700 });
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
