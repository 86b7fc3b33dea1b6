import { randomUUID } from "node:crypto";
import { createReadStream, createWriteStream, type Stats } from "node:fs";
import * as fs from "node:fs/promises";
import { dirname, join, posix, resolve } from "node:path";
import { pipeline } from "node:stream/promises";
import tar from "tar-stream";
import { syncFolder } from "../../base/atomic-file.ts";
import type { CopyProgress } from "./copy-progress.ts";

type Progress = Pick<CopyProgress, "counted" | "skipped">;

/** The size of all files at and below a path. Rejects if one cannot be read, before anything is sent. */
export async function sizeOfPath(top: string): Promise<number> {
  let bytes = 0;
  for await (const { path, found } of walk(top, "", await fs.stat(top))) {
    if (!found.isFile()) continue;
    await fs.access(path, fs.constants.R_OK);
    bytes += found.size;
  }
  return bytes;
}

/** A tar archive in which the file or folder at `top` is called `topName`. Links below it stay links. */
export async function* packPath(
  top: string,
  topName: string,
  progress: Progress,
): AsyncGenerator<Buffer> {
  const pack = tar.pack();
  const fill = async (): Promise<void> => {
    for await (const { path, name, found } of walk(top, topName, await fs.stat(top))) {
      const header = { name, mode: found.mode & 0o1777, mtime: found.mtime };
      if (found.isDirectory()) pack.entry({ ...header, type: "directory" });
      else if (found.isSymbolicLink())
        pack.entry({ ...header, type: "symlink", linkname: await fs.readlink(path) });
      else if (found.isFile()) {
        // A file that grows meanwhile is sent as long as it was.
        const content = createReadStream(path, { end: Math.max(0, found.size - 1) });
        await pipeline(progress.counted(content), pack.entry({ ...header, size: found.size }));
      } else progress.skipped(path);
    }
    pack.finalize();
  };
  fill().catch((error: Error) => pack.destroy(error));
  yield* pack as AsyncIterable<Buffer>;
}

/**
 * Unpacks an archive of one file or folder, which becomes `target`. An entry is written only into a real folder that an
 * earlier entry has named, so that neither a name nor a link leads out of the target.
 */
export async function unpackTo(
  target: string,
  archive: AsyncIterable<Buffer>,
  progress: Progress,
): Promise<void> {
  const top = await fs.realpath(target).catch(() => resolve(target));
  const folders = new Set<string>();
  const placeOf = (name: string): string => {
    const path = resolve(top, ...name.split("/").slice(1));
    if (path === top || folders.has(dirname(path))) return path;
    throw new Error(`the archive has the entry ${name}, which lies outside of its folders`);
  };
  const extract = tar.extract();
  const read = pipeline(archive, extract);
  read.catch(() => {}); // The loop fails for the same reason.
  for await (const entry of extract) {
    const { name, type, mode = 0o644, mtime = new Date(), linkname } = entry.header;
    const path = placeOf(name);
    entry.on("error", () => {});
    if (type === "directory") {
      const found = await fs.lstat(path).catch(() => undefined);
      if (!found?.isDirectory()) await fs.mkdir(path, { mode: (mode & 0o777) | 0o700 });
      folders.add(path);
    } else if (type === "file") {
      await replace(path, async (next) => {
        await pipeline(
          progress.counted(entry as AsyncIterable<Buffer>),
          createWriteStream(next, { flags: "wx", mode: 0o600, flush: true }),
        );
        await fs.chmod(next, mode & 0o777);
        await fs.utimes(next, mtime, mtime);
      });
    } else if (type === "symlink") await replace(path, (next) => fs.symlink(linkname ?? "", next));
    else if (type === "link") await replace(path, (next) => fs.link(placeOf(linkname ?? ""), next));
    else progress.skipped(name);
    entry.resume();
  }
  await read;
  for (const folder of [...folders, dirname(top)]) await syncFolder(folder);
}

// An interrupted copy leaves the former file as it was.
async function replace(path: string, make: (next: string) => Promise<void>): Promise<void> {
  const next = join(dirname(path), `.skep-${randomUUID()}`);
  try {
    await make(next);
    await fs.rename(next, path);
  } finally {
    await fs.rm(next, { force: true });
  }
}

async function* walk(
  path: string,
  name: string,
  found: Stats,
): AsyncGenerator<{ path: string; name: string; found: Stats }> {
  yield { path, name, found };
  for (const child of found.isDirectory() ? await fs.readdir(path) : []) {
    yield* walk(join(path, child), posix.join(name, child), await fs.lstat(join(path, child)));
  }
}
