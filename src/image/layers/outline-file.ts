import { isUtf8 } from "node:buffer";
import {
  closeSync,
  constants,
  openSync,
  readSync,
  rmSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { ClusterError } from "../../base/errors.ts";

// An outline is a tar archive in which the content of each unpacked file is replaced by its path, like tar-split
// (decision 0071). Format: the archive's size, then records of (length, file size, `length` bytes), with big-endian
// numbers. If the file size is 0, the bytes are literal archive data; otherwise they are a file's path in the layer.
// All I/O here is synchronous, so use it only in the layer worker thread.

/** The byte width of a size field. */
export const sizeBytes = 6;
const lengthBytes = 4;
const recordHeadBytes = lengthBytes + sizeBytes;
const batchBytes = 64 * 1024;

/** An outline, and the folder with its files. */
export interface OutlinePaths {
  readonly outline: string;
  readonly root: string;
}

/** An archive offset: `skip` bytes into the data of the record that starts at `position` in the outline. */
export interface OutlineCursor {
  readonly position: number;
  readonly skip: number;
}

/** Writes the outline of an archive while that is unpacked. */
export class OutlineWriter {
  readonly #paths: OutlinePaths;
  #fd: number;
  /** Unwritten data. It starts with a placeholder for the archive's size, which `finish` overwrites. */
  #batch: Buffer[] = [Buffer.alloc(sizeBytes)];
  #batchedBytes = 0;
  #archiveBytes = 0;
  /** The bytes of a referenced file that `add` has yet to receive, and will not store. */
  #bytesToSkip = 0;
  #isInlined = false;

  constructor(paths: OutlinePaths) {
    this.#paths = paths;
    this.#fd = openSync(paths.outline, "wx+", 0o600);
  }

  /** Appends the next archive bytes. A call must not mix file content with headers or padding. */
  add(bytes: Buffer): void {
    this.#archiveBytes += bytes.length;
    if (this.#bytesToSkip > 0) this.#bytesToSkip -= bytes.length;
    else this.#record(bytes, 0);
  }

  /** Records that the next `size` archive bytes are the content of the file at `path`, and need not be stored. */
  addFileReference(path: Buffer, size: number): void {
    // Paths are stored as text, so the content of a file with a non-UTF-8 name stays inline.
    if (this.#isInlined || size === 0 || !isUtf8(path)) return;
    this.#record(path, size);
    this.#bytesToSkip = size;
  }

  /** Inlines all file content, past and future. Call before a later entry overwrites a referenced file. */
  inlineAllContent(): void {
    if (this.#isInlined) return;
    this.#isInlined = true;
    this.#flush();
    const { outline, root } = this.#paths;
    const previousFd = this.#fd;
    rmSync(outline);
    this.#fd = openSync(outline, "wx+", 0o600);
    this.#batch = [Buffer.alloc(sizeBytes)];
    try {
      const buffer = Buffer.allocUnsafe(batchBytes);
      for (let cursor = { position: sizeBytes, skip: 0 }; ;) {
        const { length, next } = fill(previousFd, root, cursor, buffer);
        if (length === 0) return;
        this.#record(buffer.subarray(0, length), 0);
        cursor = next;
      }
    } finally {
      closeSync(previousFd);
    }
  }

  finish(): void {
    this.#flush();
    const size = Buffer.alloc(sizeBytes);
    size.writeUIntBE(this.#archiveBytes, 0, sizeBytes);
    writeSync(this.#fd, size, 0, sizeBytes, 0);
  }

  close(): void {
    closeSync(this.#fd);
  }

  #record(bytes: Buffer, fileSize: number): void {
    const record = Buffer.allocUnsafe(recordHeadBytes + bytes.length);
    record.writeUInt32BE(bytes.length);
    record.writeUIntBE(fileSize, lengthBytes, sizeBytes);
    this.#batch.push(record.fill(bytes, recordHeadBytes));
    this.#batchedBytes += record.length;
    if (this.#batchedBytes >= batchBytes) this.#flush();
  }

  #flush(): void {
    writeFileSync(this.#fd, Buffer.concat(this.#batch));
    [this.#batch, this.#batchedBytes] = [[], 0];
  }
}

/** Fills `buffer` with the archive from `cursor` on. The length is 0 at its end. */
export function readOutline(
  { outline, root }: OutlinePaths,
  cursor: OutlineCursor,
  buffer: Buffer,
): ReturnType<typeof fill> {
  const fd = openSync(outline, "r");
  try {
    return fill(fd, root, cursor, buffer);
  } finally {
    closeSync(fd);
  }
}

function fill(
  fd: number,
  root: string,
  { position, skip }: OutlineCursor,
  buffer: Buffer,
): { length: number; next: OutlineCursor } {
  const head = Buffer.allocUnsafe(recordHeadBytes);
  let length = 0;
  while (length < buffer.length && readSync(fd, head, 0, head.length, position) === head.length) {
    const bodyBytes = head.readUInt32BE();
    const fileSize = head.readUIntBE(lengthBytes, sizeBytes);
    const isLiteral = fileSize === 0;
    const dataBytes = isLiteral ? bodyBytes : fileSize;
    const bodyAt = position + recordHeadBytes;
    if (skip < dataBytes) {
      const part = buffer.subarray(length, length + dataBytes - skip);
      if (isLiteral) readFully(fd, part, bodyAt + skip);
      else {
        const path = readFully(fd, Buffer.allocUnsafe(bodyBytes), bodyAt);
        readFile(`${root}/${path}`, part, skip);
      }
      length += part.length;
      skip += part.length;
    }
    if (skip >= dataBytes) {
      // Advance to the next record.
      position = bodyAt + bodyBytes;
      skip -= dataBytes;
    }
  }
  return { length, next: { position, skip } };
}

function readFile(path: string, part: Buffer, position: number): void {
  const fd = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  try {
    readFully(fd, part, position);
  } finally {
    closeSync(fd);
  }
}

function readFully(fd: number, part: Buffer, position: number): Buffer {
  if (readSync(fd, part, 0, part.length, position) === part.length) return part;
  throw new ClusterError("DATA_LOSS", "a file is shorter than it was");
}
