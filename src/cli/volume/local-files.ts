import { randomUUID } from "node:crypto";
import { createReadStream, createWriteStream, type Stats } from "node:fs";
import * as fs from "node:fs/promises";
import { dirname, join, posix, resolve } from "node:path";
import { pipeline } from "node:stream/promises";
import tar from "tar-stream";
import { syncFolder } from "../../base/atomic-file.ts";
import type { CopyProgress } from "./copy-progress.ts";

type Progress = Pick<CopyProgress, "countBytes" | "warnSkipped">;

/** The size of all files at and below a path. Rejects if one cannot be read, before anything is sent. */
export async function sizeOfPath(root: string): Promise<number> {
  let bytes = 0;
  for await (const { path, stats } of walk(root, "", await fs.stat(root))) {
    if (!stats.isFile()) continue;
    await fs.access(path, fs.constants.R_OK);
    bytes += stats.size;
  }
  return bytes;
}

/**
 * Packs the file or folder at `root` into a tar archive, under the name `rootName`. Symlinks inside it are not
 * followed.
 */
export async function* packPath(
  root: string,
  rootName: string,
  progress: Progress,
): AsyncGenerator<Buffer> {
  const pack = tar.pack();
  const fill = async (): Promise<void> => {
    for await (const { path, name, stats } of walk(root, rootName, await fs.stat(root))) {
      // The mask drops the setuid and setgid bits.
      const header = { name, mode: stats.mode & 0o1777, mtime: stats.mtime };
      if (stats.isDirectory()) pack.entry({ ...header, type: "directory" });
      else if (stats.isSymbolicLink())
        pack.entry({ ...header, type: "symlink", linkname: await fs.readlink(path) });
      else if (stats.isFile()) {
        // If the file grows meanwhile, send only its original size.
        const content = createReadStream(path, { end: Math.max(0, stats.size - 1) });
        await pipeline(progress.countBytes(content), pack.entry({ ...header, size: stats.size }));
      } else progress.warnSkipped(path);
    }
    pack.finalize();
  };
  fill().catch((error: Error) => pack.destroy(error));
  yield* pack as AsyncIterable<Buffer>;
}

/**
 * Unpacks an archive of one file or folder as `target`. To prevent path traversal through names or symlinks, an entry's
 * parent must be a real directory listed earlier in the archive.
 */
export async function unpackTo(
  target: string,
  archive: AsyncIterable<Buffer>,
  progress: Progress,
): Promise<void> {
  const root = await fs.realpath(target).catch(() => resolve(target));
  const folders = new Set<string>();
  const safePathOf = (name: string): string => {
    // The first component is the archive's own root, which `root` replaces.
    const path = resolve(root, ...name.split("/").slice(1));
    if (path === root || folders.has(dirname(path))) return path;
    throw new Error(`the archive has the entry ${name}, which is outside of its folders`);
  };
  const extract = tar.extract();
  const read = pipeline(archive, extract);
  read.catch(() => {}); // The loop fails for the same reason.
  for await (const entry of extract) {
    const { name, type, mode = 0o644, mtime = new Date(), linkname } = entry.header;
    const path = safePathOf(name);
    entry.on("error", () => {});
    if (type === "directory") {
      const stats = await fs.lstat(path).catch(() => undefined);
      if (!stats?.isDirectory()) await fs.mkdir(path, { mode: (mode & 0o777) | 0o700 });
      folders.add(path);
    } else if (type === "file") {
      await replaceAtomically(path, async (tempPath) => {
        await pipeline(
          progress.countBytes(entry as AsyncIterable<Buffer>),
          createWriteStream(tempPath, { flags: "wx", mode: 0o600, flush: true }),
        );
        await fs.chmod(tempPath, mode & 0o777);
        await fs.utimes(tempPath, mtime, mtime);
      });
    } else if (type === "symlink")
      await replaceAtomically(path, (tempPath) => fs.symlink(linkname ?? "", tempPath));
    else if (type === "link")
      await replaceAtomically(path, (tempPath) => fs.link(safePathOf(linkname ?? ""), tempPath));
    else progress.warnSkipped(name);
    entry.resume();
  }
  await read;
  for (const folder of [...folders, dirname(root)]) await syncFolder(folder);
}

// Writes to a temporary name and renames, so that an interrupted copy leaves the old file intact.
async function replaceAtomically(
  path: string,
  create: (tempPath: string) => Promise<void>,
): Promise<void> {
  const tempPath = join(dirname(path), `.skep-${randomUUID()}`);
  try {
    await create(tempPath);
    await fs.rename(tempPath, path);
  } finally {
    await fs.rm(tempPath, { force: true });
  }
}

async function* walk(
  path: string,
  name: string,
  stats: Stats,
): AsyncGenerator<{ path: string; name: string; stats: Stats }> {
  yield { path, name, stats };
  for (const child of stats.isDirectory() ? await fs.readdir(path) : []) {
    yield* walk(join(path, child), posix.join(name, child), await fs.lstat(join(path, child)));
  }
}
