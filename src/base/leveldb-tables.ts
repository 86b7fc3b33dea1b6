import { readdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { crc32c } from "./crc32c.ts";
import { errorMessage } from "./errors.ts";

// Formats: LevelDB's doc/table_format.md, doc/log_format.md and db/version_edit.cc.

const footerBytes = 48;
const trailerBytes = 5; // of a block: type u8, masked checksum u32
const magic = 0xdb4775248b80fb57n;
const logBlockBytes = 32_768;
const logHeaderBytes = 7; // of a record: checksum u32, length u16, type u8
/** The tags of a version edit's fields, from db/version_edit.cc. */
const editTags = { comparator: 1, compactPointer: 5, deletedFile: 6, newFile: 7 };

/** The position of a block in a table file. */
interface BlockHandle {
  readonly offset: number;
  readonly size: number;
}

/**
 * Checks the checksums of a LevelDB database's table files. Returns a description of the first damaged one, or
 * undefined. LevelDB itself does not verify them when it reads, and its native code may abort the process for a damaged
 * block. Only tables in the database's manifest are checked, because a crash can leave incomplete ones. LevelDB reports
 * other damage itself.
 */
export async function findDamagedTable(folder: string): Promise<string | undefined> {
  const needed = await tablesInUse(folder);
  if (needed === undefined) return undefined;
  for (const name of await readdir(folder)) {
    const number = /^(\d+)\.(ldb|sst)$/.exec(name)?.[1];
    if (number === undefined || !needed.has(Number(number))) continue;
    const problem = await readFile(join(folder, name)).then(checkTable).catch(errorMessage);
    if (problem !== undefined) return `${join(folder, name)}: ${problem}`;
  }
  return undefined;
}

/**
 * Resets a database whose creation was interrupted, so that LevelDB creates it again. LevelDB points CURRENT at its
 * first manifest without an fsync, and replaces that manifest before accepting writes, so such a database holds no
 * data.
 */
export async function resetUnfinishedDatabase(folder: string): Promise<void> {
  const first = "MANIFEST-000001";
  const current = await readFile(join(folder, "CURRENT"), "utf8").catch(() => "");
  if (current === `${first}\n` && (await readdir(folder)).includes(first))
    await rm(join(folder, "CURRENT"));
}

/**
 * Throws an Error that describes the damage of a table file. Does not check the blocks of a compressed index, which
 * Skep does not write.
 */
export function checkTable(file: Buffer): void {
  if (file.length < footerBytes) throw new Error("it is cut off");
  const footer = file.subarray(file.length - footerBytes);
  if (footer.readBigUInt64LE(footerBytes - 8) !== magic) throw new Error("its end is damaged");
  const reader = new Reader(footer);
  const handles = [reader.handle(), reader.handle()]; // the metaindex, and the index of the data blocks
  for (const handle of handles) {
    const block = verifyBlock(file, handle);
    if (block !== undefined) for (const inner of handlesIn(block)) verifyBlock(file, inner);
  }
}

/** Verifies a block and returns its content; undefined when it is compressed. */
function verifyBlock(file: Buffer, { offset, size }: BlockHandle): Buffer | undefined {
  const end = offset + size + trailerBytes;
  if (end > file.length - footerBytes)
    throw new Error("one of its blocks is beyond the end of the file");
  const crc = crc32c(file.subarray(offset, offset + size + 1)); // includes the type byte
  // LevelDB stores checksums masked: rotated, plus a constant.
  const masked = (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0;
  if (file.readUInt32LE(end - 4) !== masked) throw new Error(`its block at ${offset} is damaged`);
  const isCompressed = file[offset + size] !== 0;
  return isCompressed ? undefined : file.subarray(offset, offset + size);
}

/** The blocks that an index refers to. */
function* handlesIn(block: Buffer): Generator<BlockHandle, void, void> {
  // A block ends with the offsets of its restart points and their count, each a u32.
  const restarts = block.readUInt32LE(block.length - 4);
  const reader = new Reader(block.subarray(0, block.length - 4 * (restarts + 1)));
  while (!reader.isAtEnd) {
    reader.varint(); // length of the prefix shared with the previous key
    const keyBytes = reader.varint();
    const valueBytes = reader.varint();
    reader.skip(keyBytes);
    yield new Reader(reader.bytes(valueBytes)).handle();
  }
}

/**
 * The numbers of the tables in the current manifest. Undefined when that cannot be read, which LevelDB reports itself.
 */
async function tablesInUse(folder: string): Promise<ReadonlySet<number> | undefined> {
  try {
    const current = (await readFile(join(folder, "CURRENT"), "utf8")).trim();
    if (!/^MANIFEST-\d+$/.test(current)) return undefined;
    const tables = new Set<number>();
    for (const record of recordsOf(await readFile(join(folder, current)))) {
      applyEdit(record, tables);
    }
    return tables;
  } catch {
    return undefined;
  }
}

/** Reassembles the records of a log file, which are split into fragments at block boundaries. */
function* recordsOf(log: Buffer): Generator<Buffer, void, void> {
  let parts: Buffer[] = [];
  for (let offset = 0; offset + logHeaderBytes <= log.length;) {
    const blockRest = logBlockBytes - (offset % logBlockBytes);
    if (blockRest < logHeaderBytes) {
      offset += blockRest; // padding
      continue;
    }
    const length = log.readUInt16LE(offset + 4);
    const type = log[offset + 6]; // 1 = full, 2 = first, 3 = middle, 4 = last
    offset += logHeaderBytes + length;
    if (offset > log.length) return; // incomplete because of a crash
    parts.push(log.subarray(offset - length, offset));
    if (type !== 1 && type !== 4) continue;
    yield Buffer.concat(parts);
    parts = [];
  }
}

/** Applies a manifest record (a version edit) to the set of live tables. */
function applyEdit(record: Buffer, tables: Set<number>): void {
  const reader = new Reader(record);
  while (!reader.isAtEnd) {
    const tag = reader.varint();
    if (tag === editTags.comparator) {
      reader.skip(reader.varint()); // name
    } else if (tag === editTags.compactPointer) {
      reader.varint(); // level
      reader.skip(reader.varint()); // key
    } else if (tag === editTags.deletedFile) {
      reader.varint(); // level
      tables.delete(reader.varint());
    } else if (tag === editTags.newFile) {
      reader.varint(); // level
      tables.add(reader.varint());
      reader.varint(); // file size
      reader.skip(reader.varint()); // smallest key
      reader.skip(reader.varint()); // largest key
    } else reader.varint(); // log number, next file number or last sequence number
  }
}

/** Reads LevelDB's encoded numbers. Throws at the end of the data. */
class Reader {
  readonly #bytes: Buffer;
  #offset = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.#offset >= this.#bytes.length;
  }

  varint(): number {
    let value = 0;
    for (let factor = 1; ; factor *= 128) {
      const byte = this.#bytes[this.#offset];
      if (byte === undefined || factor > 2 ** 63) throw new Error("a number in it is cut off");
      this.#offset += 1;
      value += (byte & 127) * factor;
      if (byte < 128) return value;
    }
  }

  handle(): BlockHandle {
    return { offset: this.varint(), size: this.varint() };
  }

  bytes(count: number): Buffer {
    this.skip(count);
    return this.#bytes.subarray(this.#offset - count, this.#offset);
  }

  skip(count: number): void {
    this.#offset += count;
    if (this.#offset > this.#bytes.length) throw new Error("a part of it is cut off");
  }
}
