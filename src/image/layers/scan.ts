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
import { hasXattrs, opaqueXattr, readXattrs } from "./linux-files.ts";
import { type OutlinePaths, OutlineWriter } from "./outline-file.ts";
import { blockBytes } from "./tar-header.ts";
import { encodeHeader, type NewEntry, paddingOf } from "./write-header.ts";

/** Noting the time of the access would be a write for each file. */
const readFlags = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NOATIME;
const noXattrs: ReadonlyMap<string, Buffer> = new Map();
/** No other node would unpack a layer beyond these. */
const limits = { depth: 255, entries: 1_000_000, bytes: 64 * 2 ** 30 };
const bufferBytes = 1024 * 1024;
const zeros = Buffer.alloc(2 * blockBytes);
const notAscii = /[\x80-\xff]/;

/** What the files of a layer are as an archive. */
export interface ScannedLayer {
  readonly digest: string;
  readonly size: number;
  readonly fileBytes: number;
  /** The blocks that the files take on the disk. */
  readonly diskBytes: number;
  readonly entries: number;
}

/**
 * Reads the upper folder of an overlay mount once, to compute the digest of its archive and to write the outline. It
 * removes what an archive cannot hold. No process may write to the folder any more. The calls block, so the daemon
 * runs this in its `LayerThread`.
 */
export async function scanLayer(
  paths: OutlinePaths,
  isStopped: () => boolean,
): Promise<ScannedLayer> {
  const outline = new OutlineWriter(paths);
  try {
    const scanner = new Scanner(paths.root, outline);
    // Other layers get their turn in this thread after each buffer.
    for (const _ of scanner.addBelow("", 1)) {
      if (isStopped()) throw new ClusterError("CANCELLED", "the build has ended");
      await setImmediate();
    }
    return scanner.finish();
  } finally {
    outline.close();
  }
}

// Names have one character for each byte.
class Scanner {
  readonly #root: string;
  readonly #outline: OutlineWriter;
  readonly #hash = createHash("sha256");
  readonly #buffer = Buffer.allocUnsafe(bufferBytes);
  /** The first name of each file with several hard links, by inode. */
  readonly #linked = new Map<number, string>();
  readonly #totals = { size: 0, fileBytes: 0, diskBytes: 0, entries: 0 };
  #length = 0;

  constructor(root: string, outline: OutlineWriter) {
    this.#root = Buffer.from(root).toString("latin1");
    this.#outline = outline;
  }

  *addBelow(prefix: string, depth: number): Generator<void, void, void> {
    const found = readdirSync(this.#path(prefix), "latin1").sort();
    if (depth > limits.depth && found.length > 0)
      throw refusal(`it is more than ${limits.depth} folders deep`);
    for (const base of found) {
      if (this.#isHalfFull) yield this.#flush();
      const name = prefix + base;
      const path = this.#path(name);
      const stats = lstatSync(path);
      // In an archive, such a name would mark another file as removed.
      if (stats.isSocket() || base.startsWith(".wh.")) rmSync(path, { recursive: true });
      else if (stats.isCharacterDevice() && stats.rdev === 0)
        this.#addEntry({ type: "file", name: `${prefix}.wh.${base}` });
      else if (stats.isDirectory()) {
        const fd = openSync(path, readFlags);
        const xattrs = xattrsOf(fd);
        closeSync(fd);
        this.#addEntry(entryOf("directory", `${name}/`, stats, xattrs), stats);
        if (xattrs.get(opaqueXattr)?.toString() === "y")
          this.#addEntry({ type: "file", name: `${name}/.wh..wh..opq` });
        yield* this.addBelow(`${name}/`, depth + 1);
      } else yield* this.#addFile(name, stats);
    }
  }

  finish(): ScannedLayer {
    this.#add(zeros);
    this.#flush();
    this.#outline.finish();
    return { ...this.#totals, digest: `sha256:${this.#hash.digest("hex")}` };
  }

  get #isHalfFull(): boolean {
    return this.#length > bufferBytes / 2;
  }

  *#addFile(name: string, stats: Stats): Generator<void, void, void> {
    const first = stats.nlink > 1 ? this.#linked.get(stats.ino) : undefined;
    if (stats.nlink > 1 && first === undefined) this.#linked.set(stats.ino, name);
    if (first !== undefined) this.#addEntry({ ...entryOf("link", name, stats), linkname: first });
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
    this.#outline.refer(Buffer.from(name, "latin1"), size);
    for (let rest = size; rest > 0; ) {
      if (this.#isHalfFull) yield this.#flush();
      const room = Math.min(rest, bufferBytes - this.#length);
      const count = readSync(fd, this.#buffer, this.#length, room, null);
      if (count === 0) throw refusal("a file shrank while it was read");
      this.#outline.add(this.#buffer.subarray(this.#length, this.#length + count));
      this.#length += count;
      rest -= count;
    }
    if (paddingOf(size) > 0) this.#add(zeros.subarray(0, paddingOf(size)));
  }

  #addEntry(entry: NewEntry, stats?: Stats): void {
    const totals = this.#totals;
    totals.entries += 1;
    totals.fileBytes += stats === undefined || stats.isDirectory() ? 0 : stats.size;
    totals.diskBytes += (stats?.blocks ?? 0) * 512;
    if (totals.entries > limits.entries || totals.fileBytes > limits.bytes)
      throw refusal(`it has more than ${limits.entries} files or ${limits.bytes} bytes`);
    this.#add(encodeHeader(entry));
  }

  #add(bytes: Buffer): void {
    this.#outline.add(bytes);
    for (let at = 0; at < bytes.length; ) {
      if (this.#length === bufferBytes) this.#flush();
      const count = bytes.copy(this.#buffer, this.#length, at);
      this.#length += count;
      at += count;
    }
  }

  #flush(): void {
    this.#hash.update(this.#buffer.subarray(0, this.#length));
    this.#totals.size += this.#length;
    this.#length = 0;
  }

  #path(name: string): string | Buffer {
    const path = `${this.#root}/${name}`;
    return notAscii.test(path) ? Buffer.from(path, "latin1") : path;
  }
}

/** Of the extended attributes, an archive has the capabilities and those of users. */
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

function refusal(reason: string): ClusterError {
  return new ClusterError("RESOURCE_EXHAUSTED", `cannot store the layer: ${reason}`);
}
