import type { FileHandle } from "node:fs/promises";
import { crc32 } from "node:zlib";
import { ClusterError } from "../../base/errors.ts";
import { replaceManager } from "../core/replace-manager.ts";
import type { Cipher } from "./cipher.ts";
import { cipherOverheadBytes } from "./data-keys.ts";
import { WriteBack } from "./write-back.ts";

// Format 2: magic, then frames of length u32 and encrypted bytes. The highest bit of the length marks the last frame,
// which is empty. The first frame contains the metadata. A frame's context is the file's name, the frame's number and
// whether it is the last. Format 1, which is only read: frames of length u32, crc32 u32 and unencrypted bytes. The last
// frame is empty, and its crc covers all bytes after the metadata.
const magic = Buffer.from("SKSNAP02");
const plainMagic = Buffer.from("SKSNAP01");
const lastBit = 0x8000_0000;
const frameBytesMax = 64 * 1024 * 1024;
const readBytes = 1024 * 1024;

/** Writes a snapshot file frame by frame. */
export class SnapshotFileWriter {
  readonly #file: FileHandle;
  readonly #name: string;
  readonly #cipher: Cipher;
  readonly #writeBack: WriteBack;
  #count = 0;

  constructor(file: FileHandle, name: string, cipher: Cipher) {
    this.#file = file;
    this.#writeBack = new WriteBack(file);
    this.#name = name;
    this.#cipher = cipher;
  }

  async start(metadata: Uint8Array): Promise<void> {
    await writeAll(this.#file, [magic]);
    await this.write(metadata);
  }

  async write(bytes: Uint8Array): Promise<void> {
    await this.#frame(bytes, false);
  }

  async end(): Promise<void> {
    await this.#frame(Buffer.alloc(0), true);
  }

  async #frame(bytes: Uint8Array, isLast: boolean): Promise<void> {
    const encrypted = this.#cipher.encrypt(bytes, contextOf(this.#name, this.#count, isLast));
    this.#count += 1;
    const header = Buffer.alloc(4);
    header.writeUInt32BE(encrypted.length + (isLast ? lastBit : 0));
    await writeAll(this.#file, [header, encrypted]);
    await this.#writeBack.grew(header.length + encrypted.length);
  }
}

/** Reads a snapshot file of either format frame by frame. All methods throw DATA_LOSS when the file is damaged. */
export class SnapshotFileReader {
  readonly #file: FileHandle;
  readonly #name: string;
  readonly #cipher: Cipher;
  /** A buffer that is reused, because new buffers would be freed only by a full garbage collection. */
  #memory: Buffer = Buffer.alloc(0);
  /** The range of `#memory` that was read from the file but not returned yet. */
  #start = 0;
  #end = 0;
  /** The offset in the file up to which it was read. */
  #offset = 0;
  #count = 0;
  #isPlain = false;
  #isCurrent = true;
  /** For format 1: the checksum of all bytes after the metadata. */
  #total = 0;

  constructor(file: FileHandle, name: string, cipher: Cipher) {
    this.#file = file;
    this.#name = name;
    this.#cipher = cipher;
  }

  /** Whether everything that was read is encrypted with the newest key. */
  get isCurrent(): boolean {
    return !this.#isPlain && this.#isCurrent;
  }

  /** Reads the metadata. Throws FAILED_PRECONDITION when a newer version of the program wrote the file. */
  async start(): Promise<Buffer> {
    const found = await this.#take(magic.length);
    this.#isPlain = found.equals(plainMagic);
    if (!this.#isPlain && !found.equals(magic)) {
      const isLater = /^SKSNAP\d\d$/.test(found.toString("latin1"));
      throw isLater ? laterFile(this.#name) : damagedFile(this.#name);
    }
    const metadata = await this.next();
    if (metadata === undefined) throw damagedFile(this.#name);
    return metadata;
  }

  /** Reads the next frame. Returns undefined after the last. */
  async next(): Promise<Buffer | undefined> {
    return this.#isPlain ? await this.#nextPlain() : await this.#nextEncrypted();
  }

  /** Returns the total size of the remaining frames without reading their content. */
  async restBytes(): Promise<number> {
    const { size } = await this.#file.stat();
    let position = this.#offset - (this.#end - this.#start);
    let sum = 0;
    const header = Buffer.alloc(this.#isPlain ? 8 : 4);
    for (let isLast = false; !isLast;) {
      const { bytesRead } = await this.#file.read(header, 0, header.length, position);
      if (bytesRead < header.length) throw damagedFile(this.#name);
      const word = header.readUInt32BE(0);
      isLast = this.#isPlain ? word === 0 : word >= lastBit;
      const length = word % lastBit;
      position += header.length + length;
      if (!isLast) sum += length - (this.#isPlain ? 0 : cipherOverheadBytes);
    }
    if (position !== size) throw damagedFile(this.#name);
    return sum;
  }

  async #nextEncrypted(): Promise<Buffer | undefined> {
    const word = (await this.#take(4)).readUInt32BE(0);
    const isLast = word >= lastBit;
    const length = word % lastBit;
    if (length > frameBytesMax) throw damagedFile(this.#name);
    const encrypted = await this.#take(length);
    const context = contextOf(this.#name, this.#count, isLast);
    this.#count += 1;
    this.#isCurrent &&= this.#cipher.isCurrent(encrypted);
    try {
      const bytes = this.#cipher.open(encrypted, context);
      return isLast ? undefined : bytes;
    } catch (error) {
      throw damagedFile(this.#name, error);
    }
  }

  async #nextPlain(): Promise<Buffer | undefined> {
    const header = await this.#take(8);
    const length = header.readUInt32BE(0);
    const crc = header.readUInt32BE(4);
    if (length > frameBytesMax) throw damagedFile(this.#name);
    if (length === 0) {
      if (crc !== this.#total) throw damagedFile(this.#name);
      return undefined;
    }
    const bytes = Buffer.from(await this.#take(length));
    if (crc32(bytes) !== crc) throw damagedFile(this.#name);
    if (this.#count > 0) this.#total = crc32(bytes, this.#total);
    this.#count += 1;
    return bytes;
  }

  /** Returns the next bytes. They are valid until the next call. */
  async #take(count: number): Promise<Buffer> {
    while (this.#end - this.#start < count) {
      this.#makeRoom(count);
      const room = this.#memory.length - this.#end;
      const { bytesRead } = await this.#file.read(this.#memory, this.#end, room, this.#offset);
      if (bytesRead === 0) throw damagedFile(this.#name);
      this.#offset += bytesRead;
      this.#end += bytesRead;
    }
    const part = this.#memory.subarray(this.#start, this.#start + count);
    this.#start += count;
    return part;
  }

  #makeRoom(count: number): void {
    const rest = this.#memory.subarray(this.#start, this.#end);
    const memory =
      count <= this.#memory.length ? this.#memory : Buffer.allocUnsafe(Math.max(readBytes, count));
    memory.set(rest); // This also works when the two overlap.
    this.#memory = memory;
    this.#end = rest.length;
    this.#start = 0;
  }
}

/** Creates the DATA_LOSS error for a damaged snapshot, with instructions. */
export function damagedFile(name: string, cause?: unknown): ClusterError {
  const why = cause instanceof ClusterError ? ` (${cause.message})` : "";
  return new ClusterError("DATA_LOSS", `snapshot ${name} is damaged${why}; ${replaceManager}`, {
    cause,
  });
}

function laterFile(name: string): ClusterError {
  return new ClusterError(
    "FAILED_PRECONDITION",
    `snapshot ${name} was written by a newer version of this program; start that version, or a later one`,
  );
}

function contextOf(name: string, count: number, isLast: boolean): Buffer {
  return Buffer.from(`${name}\n${count}\n${isLast ? "last" : "more"}`);
}

// On a full disk, writev may write only a part.
async function writeAll(file: FileHandle, pieces: readonly Buffer[]): Promise<void> {
  let rest = [...pieces];
  while (rest.length > 0) {
    const { bytesWritten } = await file.writev(rest);
    rest = after(rest, bytesWritten);
  }
}

function after(pieces: readonly Buffer[], count: number): Buffer[] {
  let over = count;
  const rest: Buffer[] = [];
  for (const piece of pieces) {
    if (over < piece.length) rest.push(piece.subarray(over));
    over = Math.max(0, over - piece.length);
  }
  return rest;
}
