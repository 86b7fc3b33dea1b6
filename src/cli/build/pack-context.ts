import { createReadStream } from "node:fs";
import { lstat, readdir, readFile, readlink } from "node:fs/promises";
import { join } from "node:path";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import tar from "tar-stream";
import { decodeLeniently } from "../../base/decode-text.ts";
import { Dockerignore } from "../../base/dockerignore.ts";
import { ClusterError, errnoCode, errorMessage } from "../../base/errors.ts";
import { sentDockerfile } from "../../rest/wire/build.ts";

export interface ContextFiles {
  readonly directory: string;
  readonly dockerfile: Buffer;
  /** Undefined if the Dockerfile is not a file. */
  readonly dockerfilePath: string | undefined;
}

/** Streams a directory as a tar archive, without what its ignore file excludes. All files belong to root. */
export async function packContext({
  directory,
  dockerfile,
  dockerfilePath,
}: ContextFiles): Promise<Readable> {
  // As with BuildKit, the rules beside a Dockerfile replace those of the context.
  const own = dockerfilePath && (await readRules(`${dockerfilePath}.dockerignore`));
  const ignore = new Dockerignore(own ?? (await readRules(join(directory, ".dockerignore"))) ?? "");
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

function readRules(path: string): Promise<string | undefined> {
  return readFile(path).then(decodeLeniently, (cause: unknown) => {
    if (errnoCode(cause) === "ENOENT") return undefined;
    throw new ClusterError("INVALID_ARGUMENT", `cannot read ${path}: ${errorMessage(cause)}`, {
      cause,
    });
  });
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
