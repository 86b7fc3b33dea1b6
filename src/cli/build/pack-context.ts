import { createReadStream } from "node:fs";
import { lstat, readdir, readFile, readlink } from "node:fs/promises";
import { join } from "node:path";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import tar from "tar-stream";
import { Dockerignore } from "../../base/dockerignore.ts";
import { ClusterError, errnoCode, errorMessage } from "../../base/errors.ts";
import { sentDockerfile } from "../../rest/wire/build.ts";

/** Streams a directory as a tar archive, without what its .dockerignore excludes. All files belong to root. */
export async function packContext(directory: string, dockerfile: Buffer): Promise<Readable> {
  const rules = await readFile(join(directory, ".dockerignore"), "utf8").catch((error: unknown) => {
    if (errnoCode(error) === "ENOENT") return "";
    throw error;
  });
  const ignore = new Dockerignore(rules);
  const pack = tar.pack();
  pack.entry({ name: sentDockerfile }, dockerfile);
  addDirectory(pack, directory, "", ignore).then(
    () => pack.finalize(),
    (cause: unknown) => {
      const message = `cannot read the build context: ${errorMessage(cause)}`;
      pack.destroy(new ClusterError("FAILED_PRECONDITION", message, { cause }));
    },
  );
  return Readable.from(pack, { objectMode: false });
}

async function addDirectory(
  pack: tar.Pack,
  root: string,
  directory: string,
  ignore: Dockerignore,
): Promise<void> {
  for (const entry of await readdir(join(root, directory), { withFileTypes: true })) {
    const name = join(directory, entry.name);
    const isIgnored = ignore.ignores(name);
    if (!isIgnored) await addEntry(pack, join(root, name), name);
    if (entry.isDirectory() && (!isIgnored || ignore.mayIncludeBelow(name))) {
      await addDirectory(pack, root, name, ignore);
    }
  }
}

// Sockets, pipes and devices are left out.
async function addEntry(pack: tar.Pack, path: string, name: string): Promise<void> {
  const found = await lstat(path);
  const header = { name, mode: found.mode & 0o7777, mtime: found.mtime };
  if (found.isDirectory()) {
    pack.entry({ ...header, type: "directory" });
  } else if (found.isSymbolicLink()) {
    pack.entry({ ...header, type: "symlink", linkname: await readlink(path) });
  } else if (found.isFile()) {
    await pipeline(createReadStream(path), pack.entry({ ...header, size: found.size }));
  }
}
