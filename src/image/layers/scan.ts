import { createHash } from "node:crypto";
import {
  closeSync,
  constants,
  lstatSync,
  openSync,
  readdirSync,
  readlinkSync,
  readSync,
  rmSync,
  type Stats,
} from "node:fs";
import { setImmediate } from "node:timers/promises";
import { ClusterError } from "../../base/errors.ts";
import { deviceNumbers } from "../../base/kernel/device-numbers.ts";
import { blockBytes } from "../../base/tar/tar-header.ts";
import { encodeHeader, type NewEntry, paddingOf } from "../../base/tar/write-header.ts";
import { hasXattrs, opaqueXattr, readXattrs } from "./linux-files.ts";
import { type OutlinePaths, OutlineWriter } from "./outline-file.ts";

/** O_NOATIME avoids a metadata write for each file read. */
const readFlags = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NOATIME;
const noXattrs: ReadonlyMap<string, Buffer> = new Map();
/** The same limits as for unpacking. Other nodes would reject a larger layer. */
const limits = { depth: 255, entries: 1_000_000, bytes: 64 * 2 ** 30 };
const bufferBytes = 1024 * 1024;
const zeros = Buffer.alloc(2 * blockBytes);
const notAscii = /[\x80-\xff]/;

/** The digest and sizes of a layer folder's tar representation. */
export interface ScannedLayer {
  readonly digest: string;
  readonly size: number;
  readonly fileBytes: number;
  /** The blocks that the files take on the disk. */
  readonly diskBytes: number;
  readonly entries: number;
}

/**
 * Walks the upper folder of an overlay mount once, computing the digest of its tar stream and writing the outline (that
 * stream without file contents). Deletes files that a layer cannot represent. Nothing else may write to the folder. The
 * I/O is synchronous, so the daemon runs this in its `LayerThread`.
 */
export async function scanLayer(
  paths: OutlinePaths,
  isStopped: () => boolean,
): Promise<ScannedLayer> {
  const outline = new OutlineWriter(paths);
  try {
    const scanner = new Scanner(paths.root, outline);
    // Yield after each buffer, so that work on other layers can proceed in this thread.
    for (const _ of scanner.addBelow("", 1)) {
      if (isStopped()) throw new ClusterError("CANCELLED", "the build has ended");
      await setImmediate();
    }
    return scanner.finish();
  } finally {
    outline.close();
  }
}

// File names are latin1 strings, one character per byte, because they need not be UTF-8.
class Scanner {
  readonly #root: string;
  readonly #outline: OutlineWriter;
  readonly #hash = createHash("sha256");
  readonly #buffer = Buffer.allocUnsafe(bufferBytes);
  /** The first name of each file with several hard links, by inode. */
  readonly #linked = new Map<number, string>();
  readonly #totals = { size: 0, fileBytes: 0, diskBytes: 0, entries: 0 };
  #bufferedBytes = 0;

  constructor(root: string, outline: OutlineWriter) {
    this.#root = Buffer.from(root).toString("latin1");
    this.#outline = outline;
  }

  *addBelow(prefix: string, depth: number): Generator<void, void, void> {
    const found = readdirSync(this.#path(prefix), "latin1").sort();
    if (depth > limits.depth && found.length > 0)
      throw scanError(`it is more than ${limits.depth} folders deep`);
    for (const base of found) {
      if (this.#isHalfFull) yield this.#flush();
      const name = prefix + base;
      const path = this.#path(name);
      const stats = lstatSync(path);
      // tar cannot hold sockets, and a ".wh." name would be misread as a whiteout.
      if (stats.isSocket() || base.startsWith(".wh.")) rmSync(path, { recursive: true });
      else if (stats.isCharacterDevice() && stats.rdev === 0) {
        // overlayfs marks a removed file with the device 0:0.
        this.#addEntry({ type: "file", name: `${prefix}.wh.${base}` });
      } else if (stats.isDirectory()) {
        const fd = openSync(path, readFlags);
        const xattrs = xattrsOf(fd);
        closeSync(fd);
        this.#addEntry(entryOf("directory", `${name}/`, stats, xattrs), stats);
        // An opaque folder hides its content in the lower layers.
        if (xattrs.get(opaqueXattr)?.toString() === "y")
          this.#addEntry({ type: "file", name: `${name}/.wh..wh..opq` });
        yield* this.addBelow(`${name}/`, depth + 1);
      } else yield* this.#addFile(name, stats);
    }
  }

  finish(): ScannedLayer {
    this.#add(zeros); // Two empty blocks end a tar archive.
    this.#flush();
    this.#outline.finish();
    return { ...this.#totals, digest: `sha256:${this.#hash.digest("hex")}` };
  }

  get #isHalfFull(): boolean {
    return this.#bufferedBytes > bufferBytes / 2;
  }

  *#addFile(name: string, stats: Stats): Generator<void, void, void> {
    const firstName = stats.nlink > 1 ? this.#linked.get(stats.ino) : undefined;
    if (stats.nlink > 1 && firstName === undefined) this.#linked.set(stats.ino, name);
    if (firstName !== undefined)
      this.#addEntry({ ...entryOf("link", name, stats), linkname: firstName });
    else if (stats.isFile()) {
      const fd = openSync(this.#path(name), readFlags);
      try {
        this.#addEntry(entryOf("file", name, stats, xattrsOf(fd)), stats);
        if (stats.size > 0) yield* this.#addContent(fd, name, stats.size);
      } finally {
        closeSync(fd);
      }
    } else if (stats.isSymbolicLink()) {
      const linkname = readlinkSync(this.#path(name), "latin1");
      this.#addEntry({ ...entryOf("symlink", name, stats), linkname }, stats);
    } else {
      const device = stats.isBlockDevice() ? "block-device" : "character-device";
      const { major: devmajor, minor: devminor } = deviceNumbers(stats.rdev);
      const entry = entryOf(stats.isFIFO() ? "fifo" : device, name, stats);
      this.#addEntry({ ...entry, devmajor, devminor });
    }
  }

  *#addContent(fd: number, name: string, size: number): Generator<void, void, void> {
    this.#outline.addFileReference(Buffer.from(name, "latin1"), size);
    for (let rest = size; rest > 0;) {
      if (this.#isHalfFull) yield this.#flush();
      const readBytes = Math.min(rest, bufferBytes - this.#bufferedBytes);
      const count = readSync(fd, this.#buffer, this.#bufferedBytes, readBytes, null);
      if (count === 0) throw scanError("a file shrank while it was read");
      this.#outline.add(this.#buffer.subarray(this.#bufferedBytes, this.#bufferedBytes + count));
      this.#bufferedBytes += count;
      rest -= count;
    }
    if (paddingOf(size) > 0) this.#add(zeros.subarray(0, paddingOf(size)));
  }

  /** Without `stats`, the entry counts as taking no space. */
  #addEntry(entry: NewEntry, stats?: Stats): void {
    const totals = this.#totals;
    totals.entries += 1;
    totals.fileBytes += stats === undefined || stats.isDirectory() ? 0 : stats.size;
    totals.diskBytes += (stats?.blocks ?? 0) * 512;
    if (totals.entries > limits.entries || totals.fileBytes > limits.bytes)
      throw scanError(`it has more than ${limits.entries} files or ${limits.bytes} bytes`);
    this.#add(encodeHeader(entry));
  }

  #add(bytes: Buffer): void {
    this.#outline.add(bytes);
    for (let offset = 0; offset < bytes.length;) {
      if (this.#bufferedBytes === bufferBytes) this.#flush();
      const count = bytes.copy(this.#buffer, this.#bufferedBytes, offset);
      this.#bufferedBytes += count;
      offset += count;
    }
  }

  #flush(): void {
    this.#hash.update(this.#buffer.subarray(0, this.#bufferedBytes));
    this.#totals.size += this.#bufferedBytes;
    this.#bufferedBytes = 0;
  }

  #path(name: string): string | Buffer {
    const path = `${this.#root}/${name}`;
    return notAscii.test(path) ? Buffer.from(path, "latin1") : path;
  }
}

/** Only the `security.capability` and `user.*` extended attributes are included. */
function entryOf(
  type: NewEntry["type"],
  name: string,
  { mode, uid, gid, mtimeMs, size }: Stats,
  found = noXattrs,
): NewEntry {
  const xattrs: [string, string][] = [];
  for (const [key, value] of found) {
    if (/^(user\.[^=]+|security\.capability)$/.test(key))
      xattrs.push([Buffer.from(key).toString("latin1"), value.toString("latin1")]);
  }
  const mtimeSeconds = Math.floor(mtimeMs / 1000);
  return { type, name, size: type === "file" ? size : 0, mode, uid, gid, mtimeSeconds, xattrs };
}

function xattrsOf(fd: number): ReadonlyMap<string, Buffer> {
  return hasXattrs(fd) ? readXattrs(fd) : noXattrs;
}

function scanError(reason: string): ClusterError {
  return new ClusterError("RESOURCE_EXHAUSTED", `cannot store the layer: ${reason}`);
}
