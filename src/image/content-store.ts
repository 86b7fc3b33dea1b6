import { createHash } from "node:crypto";
import { mkdir, open, readdir, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { makeFolderDurably, renameDurably } from "../base/atomic-file.ts";
import { ClusterError, errnoCode, isClusterError } from "../base/errors.ts";
import { isMissing } from "../base/exists.ts";
import { streamChunkBytes } from "../base/young-garbage.ts";
import { DamageMarks } from "./damage-marks.ts";
import { LayerThread } from "./layers/layer-thread.ts";
import { Outlines } from "./layers/outlines.ts";

const documentBytesMax = 8 * 1024 * 1024;

/** The expected digest and size of a blob. A field that is absent is not checked. */
export interface ExpectedBlob {
  readonly digest?: string;
  readonly size?: number;
}

/**
 * Stores blobs by their sha256 digest. To save space, an uncompressed layer is usually stored as an outline: its tar
 * stream minus the file contents, like tar-split. Reads transparently reassemble it from the unpacked layer.
 */
export class ContentStore {
  readonly thread = new LayerThread();
  /** Damaged content counts as missing, so that the next load, pull or build replaces it (decision 0071). */
  readonly damaged: { readonly blobs: DamageMarks; readonly layers: DamageMarks };
  readonly #outlines: Outlines;
  readonly #blobs: string;
  readonly #temporary: string;
  #sequence = 0;

  constructor(root: string) {
    this.#outlines = new Outlines(root, this.thread);
    this.damaged = { blobs: new DamageMarks(root, "blob"), layers: new DamageMarks(root, "layer") };
    this.#blobs = join(root, "blobs");
    this.#temporary = join(root, "tmp");
  }

  /** Creates the folders, and removes incomplete files of a previous process. */
  async open(): Promise<void> {
    await rm(this.#temporary, { recursive: true, force: true });
    await makeFolderDurably(this.#blobs, 0o700);
    await mkdir(this.#temporary, { recursive: true, mode: 0o700 });
    await this.#outlines.open();
    for (const marks of Object.values(this.damaged)) await marks.open();
  }

  /** The size of each blob that is stored as an outline, by its digest. */
  get outlined(): ReadonlyMap<string, number> {
    return this.#outlines.sizes;
  }

  async digests(): Promise<string[]> {
    const names = await readdir(this.#blobs);
    return [...names.map((name) => `sha256:${name}`), ...this.outlined.keys()];
  }

  /** The file that holds a blob or its outline. */
  path(digest: string): string {
    return this.outlined.has(digest) ? this.#outlines.path(digest) : this.#fullBlobPath(digest);
  }

  async has(digest: string): Promise<boolean> {
    return !this.damaged.blobs.has(digest) && !(await isMissing(this.path(digest)));
  }

  async size(digest: string): Promise<number> {
    return this.outlined.get(digest) ?? (await stat(this.path(digest))).size;
  }

  /** A new path below the temporary folder. */
  temporaryPath(): string {
    this.#sequence += 1;
    return join(this.#temporary, `${process.pid}-${this.#sequence}`);
  }

  /**
   * Stores a stream as a blob, which becomes visible once its size and digest are verified. Throws DATA_LOSS when they
   * are wrong. A stream that is too long is not read to its end.
   */
  async write(
    source: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
    expected: ExpectedBlob,
  ): Promise<{ digest: string; size: number }> {
    const path = this.temporaryPath();
    const file = await open(path, "wx", 0o600);
    try {
      const hash = createHash("sha256");
      let size = 0;
      try {
        for await (const chunk of source) {
          size += chunk.length;
          if (expected.size !== undefined && size > expected.size) {
            throw sizeError(expected, `more than ${expected.size}`);
          }
          hash.update(chunk);
          await file.writeFile(chunk);
        }
        if (expected.size !== undefined && size !== expected.size) throw sizeError(expected, size);
        const digest = `sha256:${hash.digest("hex")}`;
        if (expected.digest !== undefined && digest !== expected.digest) {
          throw new ClusterError(
            "DATA_LOSS",
            `content ${expected.digest} is damaged: its digest is ${digest}`,
          );
        }
        const hasIntactOutline = this.outlined.has(digest) && !this.damaged.blobs.has(digest);
        if (hasIntactOutline) return { digest, size };
        await file.datasync();
        await this.adopt(path, digest);
        return { digest, size };
      } finally {
        await file.close();
      }
    } finally {
      await rm(path, { force: true });
    }
  }

  /** Moves an already verified and fsynced file into the store. */
  async adopt(file: string, digest: string): Promise<void> {
    await renameDurably(file, this.#fullBlobPath(digest));
    await this.damaged.blobs.clear(digest);
  }

  /** Replaces a blob's full content with the outline in `file`. The unpacked layer must exist. */
  async useOutline(file: string, digest: string, size: number): Promise<void> {
    await this.#outlines.adopt(file, digest, size);
    await rm(this.#fullBlobPath(digest), { force: true });
    await this.damaged.blobs.clear(digest);
  }

  async writeBytes(bytes: Uint8Array, expected: ExpectedBlob = {}): Promise<string> {
    return (await this.write([bytes], expected)).digest;
  }

  /** Reads a blob of at most 8 MiB into memory. Throws NOT_FOUND. */
  async readBytes(digest: string): Promise<Buffer> {
    if (!(await this.has(digest)))
      throw new ClusterError(
        "NOT_FOUND",
        `content ${digest} of the image is missing; load a complete archive, or pull the image`,
      );
    if ((await this.size(digest)) > documentBytesMax) {
      throw new ClusterError(
        "DATA_LOSS",
        `document ${digest} is larger than ${documentBytesMax} bytes`,
      );
    }
    return await buffer(this.stream(digest));
  }

  /** Reads a blob from byte `start` on. Throws DATA_LOSS if it turns out damaged, and marks it. */
  stream(digest: string, start = 0): Readable {
    return Readable.from(this.#read(digest, start), { objectMode: false });
  }

  async remove(digest: string): Promise<void> {
    await this.#outlines.remove(digest);
    await rm(this.#fullBlobPath(digest), { force: true });
    await this.damaged.blobs.clear(digest);
  }

  // Try the full blob first instead of checking `outlined`, because an outline may replace it at any time.
  async *#read(digest: string, start: number): AsyncGenerator<Buffer, void, void> {
    const file = await open(this.#fullBlobPath(digest)).catch((error: unknown) => {
      if (errnoCode(error) !== "ENOENT" || !this.outlined.has(digest)) throw error;
    });
    try {
      const fullBlob = file?.createReadStream({ start, highWaterMark: streamChunkBytes });
      if (fullBlob === undefined) yield* this.#outlines.read(digest, start);
      else yield* start === 0 ? verifyDigest(fullBlob, digest) : fullBlob;
    } catch (error) {
      // Content that was removed during the read is not damaged.
      const isDamaged = isClusterError(error, "DATA_LOSS") || errnoCode(error) === "EIO";
      if (isDamaged && (await this.has(digest))) {
        // Without a full blob, the data came from the unpacked layer, so that is suspect too.
        if (file === undefined) await this.damaged.layers.add(digest);
        await this.damaged.blobs.add(digest);
      }
      throw error;
    }
  }

  #fullBlobPath(digest: string): string {
    return join(this.#blobs, digest.replace("sha256:", ""));
  }
}

// Withholds the last chunk until the digest is verified: a reader that knows the size may stop there and miss the
// error.
async function* verifyDigest(
  chunks: AsyncIterable<Buffer>,
  digest: string,
): AsyncGenerator<Buffer> {
  const hash = createHash("sha256");
  let last: Buffer | undefined;
  for await (const chunk of chunks) {
    if (last !== undefined) yield last;
    hash.update(chunk);
    last = chunk;
  }
  if (`sha256:${hash.digest("hex")}` !== digest) {
    const message = `content ${digest} is damaged on this node's disk; load, pull or build its image again`;
    throw new ClusterError("DATA_LOSS", message);
  }
  if (last !== undefined) yield last;
}

function sizeError(expected: ExpectedBlob, size: number | string): ClusterError {
  return new ClusterError(
    "DATA_LOSS",
    `content ${expected.digest ?? ""} has ${size} bytes, expected ${expected.size}`,
  );
}
