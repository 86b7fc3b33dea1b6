import { createHash, randomBytes } from "node:crypto";
import { join } from "node:path";
import { type Entry, entryLine } from "../../api/syntax/project-files/archive.ts";
import { cipherOf, saltBytes } from "../../api/syntax/project-files/cipher.ts";
import { ClusterError, errorMessage } from "../../base/errors.ts";
import type { Disk } from "./disk.ts";
import type { Source } from "./sources.ts";

/** An archive up to this size is the data of its secret. A larger one stays out of Raft. */
const inlineBytesMax = 64 * 1024;
const sentChunkBytes = 64 * 1024;

export interface Packed {
  /** That of the secret: the archive, or else its digest, which is the key to it. */
  readonly data: Buffer;
  readonly encrypted?: { readonly bytes: number; readonly chunks: () => Iterable<Buffer> };
}

/** Reads all files for their hashes. Throws INVALID_ARGUMENT if one cannot be read, or changes meanwhile. */
export function pack(
  source: Pick<Source, "path" | "shown">,
  listed: readonly Entry[],
  disk: Pick<Disk, "read">,
): Packed {
  const entries = withHashes(source, listed, disk);
  function* archive(): Generator<Buffer> {
    for (const entry of entries) {
      yield entryLine(entry);
      if (entry.type === "file") yield* contentOf(source, entry, disk);
    }
  }
  const digest = createHash("sha256");
  let bytes = 0;
  for (const entry of entries) {
    const line = entryLine(entry);
    digest.update(line);
    bytes += line.length + entry.size;
  }
  if (bytes <= inlineBytesMax) return { data: Buffer.concat([...archive()]) };
  const data = digest.digest();
  return {
    data,
    encrypted: { bytes: saltBytes + bytes, chunks: () => encrypted(archive(), data) },
  };
}

/** Reads the files that have no hash yet. It throws like `pack`. */
export function withHashes(
  source: Pick<Source, "path" | "shown">,
  listed: readonly Entry[],
  disk: Pick<Disk, "read">,
): Entry[] {
  return listed.map((entry) =>
    entry.type === "file" && entry.content === ""
      ? { ...entry, content: resultOf(contentOf(source, entry, disk)) }
      : entry,
  );
}

function* contentOf(
  source: Pick<Source, "path" | "shown">,
  { path, size, content }: Entry,
  disk: Pick<Disk, "read">,
): Generator<Buffer, string> {
  const hash = createHash("sha256");
  let left = size;
  try {
    for (const chunk of size === 0 ? [] : disk.read(join(source.path, path))) {
      left -= chunk.length;
      if (left < 0) break;
      hash.update(chunk);
      yield chunk;
    }
    const digest = hash.digest("hex");
    if (left === 0 && (content || digest) === digest) return digest;
    throw new Error(`${path || "it"} has changed while it was read; try again`);
  } catch (cause) {
    throw new ClusterError("INVALID_ARGUMENT", `mount ${source.shown}: ${errorMessage(cause)}`, {
      cause,
    });
  }
}

function* encrypted(archive: Iterable<Buffer>, key: Buffer): Generator<Buffer> {
  const salt = randomBytes(saltBytes);
  const cipher = cipherOf(key, salt);
  const pending: Buffer[] = [salt];
  let bytes = 0;
  for (const chunk of archive) {
    if (bytes >= sentChunkBytes) {
      yield Buffer.concat(pending.splice(0));
      bytes = 0;
    }
    pending.push(cipher.update(chunk));
    bytes += chunk.length;
  }
  yield Buffer.concat(pending);
}

function resultOf<T>(steps: Generator<unknown, T>): T {
  for (;;) {
    const { done, value } = steps.next();
    if (done) return value;
  }
}
