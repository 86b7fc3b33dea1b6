import * as fs from "node:fs";
import { join, posix } from "node:path";
import { decodePath, encodePath } from "../../base/tar/file-names.ts";
import { blockBytes } from "../../base/tar/tar-header.ts";
import { encodeHeader, paddingOf } from "../../base/tar/write-header.ts";
import { countGarbage, streamChunkBytes } from "../../base/young-garbage.ts";
import type { Progress } from "./copy-progress.ts";

// The calls block, because a round trip through Node's thread pool costs several times as much as most of them.

/** The size of all files at and below a path. Throws if one cannot be read, before anything is sent. */
export function sizeOfPath(root: string): number {
  let bytes = 0;
  for (const { path, stats } of walk(root, "", fs.statSync(root))) {
    if (!stats.isFile()) continue;
    fs.accessSync(path, fs.constants.R_OK);
    bytes += stats.size;
  }
  return bytes;
}

/**
 * Packs the file or folder at `root` into a tar archive, under the name `rootName`. Symlinks inside it are not
 * followed.
 */
export function* packPath(root: string, rootName: string, progress: Progress): Generator<Buffer> {
  let [batch, batchBytes] = [[] as Buffer[], 0];
  for (const piece of archivePieces(root, rootName, progress)) {
    if (batchBytes + piece.length > streamChunkBytes) {
      yield joined(batch);
      [batch, batchBytes] = [[], 0];
    }
    batch.push(piece);
    batchBytes += piece.length;
  }
  yield joined(batch);
}

function joined(pieces: readonly Buffer[]): Buffer {
  return pieces.length === 1 && pieces[0] ? pieces[0] : Buffer.concat(pieces);
}

function* archivePieces(root: string, rootName: string, progress: Progress): Generator<Buffer> {
  const zeros = Buffer.alloc(2 * blockBytes);
  for (const { path, name, stats } of walk(root, rootName, fs.statSync(root))) {
    const header = {
      name: encodePath(name).toString("latin1"),
      mode: stats.mode & 0o1777, // without the setuid and setgid bits
      mtimeSeconds: Math.floor(stats.mtimeMs / 1000),
    };
    if (stats.isDirectory()) yield encodeHeader({ ...header, type: "directory" });
    else if (stats.isSymbolicLink())
      yield encodeHeader({ ...header, type: "symlink", linkname: fs.readlinkSync(path, "latin1") });
    else if (stats.isFile()) {
      yield encodeHeader({ ...header, type: "file", size: stats.size });
      yield* readExactly(path, stats.size, progress);
      yield zeros.subarray(0, paddingOf(stats.size));
    } else progress.warnSkipped(path.toString());
  }
  yield zeros;
}

// If the file grows meanwhile, only its original size is read.
function* readExactly(path: Buffer, sizeBytes: number, progress: Progress): Generator<Buffer> {
  const fd = fs.openSync(path, "r");
  try {
    for (let rest = sizeBytes; rest > 0;) {
      const chunk = Buffer.allocUnsafe(Math.min(rest, streamChunkBytes));
      const length = fs.readSync(fd, chunk);
      if (length === 0) throw new Error(`${path} shrank while it was read; copy it again`);
      yield chunk.subarray(0, length);
      progress.add(length);
      countGarbage(length);
      rest -= length;
    }
  } finally {
    fs.closeSync(fd);
  }
}

function* walk(
  path: string,
  name: string,
  stats: fs.Stats,
): Generator<{ path: Buffer; name: string; stats: fs.Stats }> {
  yield { path: encodePath(path), name, stats };
  if (!stats.isDirectory()) return;
  for (const child of fs.readdirSync(encodePath(path), "buffer").map(decodePath)) {
    const childPath = join(path, child);
    yield* walk(childPath, posix.join(name, child), fs.lstatSync(encodePath(childPath)));
  }
}
