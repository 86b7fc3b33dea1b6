import { createHash } from "node:crypto";
import { open, readdir, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { makeFolderDurably } from "../../base/atomic-file.ts";
import { ClusterError, errnoCode, errorMessage, isClusterError } from "../../base/errors.ts";
import { isMissing } from "../../base/exists.ts";
import type { LayerThread } from "./layer-thread.ts";
import { sizeBytes } from "./outline-file.ts";

/** Digests are shortened to 96 bits, because the paths of all layers must fit into one page of mount options. */
const nameLength = 24;

/** The folder of an unpacked layer in the store at `root`. */
export function layerPath(root: string, diffId: string): string {
  return join(root, "l", diffId.replace("sha256:", "").slice(0, nameLength));
}

/**
 * Stores outlines: the tar stream of an uncompressed layer, with file contents replaced by references to the unpacked
 * files. They replace the layers' blobs, which would otherwise store every file a second time.
 */
export class Outlines {
  readonly #root: string;
  readonly #thread: LayerThread;
  /** The size of each blob, by its digest. */
  readonly #sizes = new Map<string, number>();

  constructor(root: string, thread: LayerThread) {
    this.#root = root;
    this.#thread = thread;
  }

  get sizes(): ReadonlyMap<string, number> {
    return this.#sizes;
  }

  async open(): Promise<void> {
    const folder = join(this.#root, "outlines");
    await makeFolderDurably(folder, 0o700);
    for (const name of await readdir(folder)) {
      const digest = `sha256:${name}`;
      // An outline is useless without its layer.
      if (await isMissing(layerPath(this.#root, digest))) await this.remove(digest);
      else this.#sizes.set(digest, await readArchiveSize(this.path(digest)));
    }
  }

  path(digest: string): string {
    return join(this.#root, "outlines", digest.replace("sha256:", ""));
  }

  /** Moves a synced outline file into the store. Its unpacked layer must exist for as long as the outline does. */
  async adopt(file: string, digest: string, size: number): Promise<void> {
    await rename(file, this.path(digest));
    this.#sizes.set(digest, size);
  }

  /** Reads a blob from byte `start` on. Throws DATA_LOSS when the files of its layer have been changed. */
  async *read(digest: string, start: number): AsyncGenerator<Buffer, void, void> {
    const paths = { outline: this.path(digest), root: layerPath(this.#root, digest) };
    const modifiedError = (detail: string) =>
      new ClusterError(
        "DATA_LOSS",
        `the files of layer ${digest} in ${paths.root} have been changed (${detail}); load, pull or build its image again`,
      );
    const hash = createHash("sha256");
    try {
      for await (const chunk of this.#thread.assemble(paths, start)) {
        if (start === 0) hash.update(chunk);
        yield chunk;
      }
    } catch (error) {
      const isChanged = errnoCode(error) === "ENOENT" || isClusterError(error, "DATA_LOSS");
      throw isChanged ? modifiedError(errorMessage(error)) : error;
    }
    if (start === 0 && `sha256:${hash.digest("hex")}` !== digest)
      throw modifiedError("its digest differs");
  }

  async remove(digest: string): Promise<void> {
    this.#sizes.delete(digest);
    await rm(this.path(digest), { force: true });
  }
}

async function readArchiveSize(path: string): Promise<number> {
  const file = await open(path, "r");
  try {
    const { buffer } = await file.read(Buffer.alloc(sizeBytes), 0, sizeBytes, 0);
    return buffer.readUIntBE(0, sizeBytes);
  } finally {
    await file.close();
  }
}
