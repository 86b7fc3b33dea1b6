import { decodePath } from "./file-names.ts";
/** The size of a header, and the unit to which content is padded. */
export const blockBytes = 512;

const types = {
  "\0": "file",
  "0": "file",
  "1": "link",
  "2": "symlink",
  "3": "character-device",
  "4": "block-device",
  "5": "directory",
  "6": "fifo",
  "7": "file",
  x: "pax",
  g: "global-pax",
  K: "long-linkname",
  L: "long-name",
} as const;

/** The header of an entry in a tar archive (POSIX.1-2001, pax; with the long names and numbers of GNU tar). */
export interface TarHeader {
  readonly type: (typeof types)[keyof typeof types] | "unknown";
  /** Pass `name` and `linkname` through `encodePath` before using them in a system call. */
  readonly name: string;
  readonly linkname: string;
  readonly size: number;
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  readonly mtimeMs: number;
  readonly devmajor: number;
  readonly devminor: number;
  /** The entry's PAX records. Their values may be binary. */
  readonly pax: ReadonlyMap<string, Buffer>;
}

/** Where the fields of a ustar header begin. */
export const headerOffsets = {
  name: 0,
  mode: 100,
  uid: 108,
  gid: 116,
  size: 124,
  mtime: 136,
  checksum: 148,
  type: 156,
  linkname: 157,
  magic: 257,
  devmajor: 329,
  devminor: 337,
  prefix: 345,
} as const;

const magicEnd = headerOffsets.magic + "ustar".length;
const [asciiSpace, asciiZero] = [0x20, 0x30];
const checksumAt = headerOffsets.checksum;
const checksumBytes = 8;
const noRecords: ReadonlyMap<string, Buffer> = new Map();

/** Whether the bytes begin with the header of a tar entry. */
export function isTarHeader(bytes: Buffer): boolean {
  if (bytes.length < blockBytes) return false;
  if (bytes.toString("latin1", headerOffsets.magic, magicEnd) !== "ustar") return false;
  // The checksum counts its own field as spaces.
  return sumOf(bytes) + checksumBytes * asciiSpace === numberAt(bytes, checksumAt, checksumBytes);
}

/** Decodes a header block. Returns undefined for a zero block, as at the end of an archive. Throws if it is invalid. */
export function decodeHeader(block: Buffer): TarHeader | undefined {
  if (!isTarHeader(block)) {
    if (sumOf(block) === 0) return undefined;
    throw new Error("a tar header is invalid");
  }
  // Only POSIX headers (magic "ustar" plus NUL) have a name prefix. GNU tar uses those bytes for other fields.
  const prefix = block[magicEnd] === 0 ? textAt(block, headerOffsets.prefix, 155) : "";
  const name = textAt(block, headerOffsets.name, 100);
  const flag = String.fromCharCode(block[headerOffsets.type] ?? 0);
  return {
    type: flag in types ? types[flag as keyof typeof types] : "unknown",
    name: prefix === "" ? name : `${prefix}/${name}`,
    linkname: textAt(block, headerOffsets.linkname, 100),
    size: numberAt(block, headerOffsets.size, 12),
    mode: numberAt(block, headerOffsets.mode, 8),
    uid: numberAt(block, headerOffsets.uid, 8),
    gid: numberAt(block, headerOffsets.gid, 8),
    mtimeMs: numberAt(block, headerOffsets.mtime, 12) * 1000,
    devmajor: numberAt(block, headerOffsets.devmajor, 8),
    devminor: numberAt(block, headerOffsets.devminor, 8),
    pax: noRecords,
  };
}

/** Applies PAX records, which hold what does not fit into a header. */
export function withRecords(header: TarHeader, pax: ReadonlyMap<string, Buffer>): TarHeader {
  const text = (key: string): string => decodePath(pax.get(key) ?? Buffer.alloc(0));
  return {
    ...header,
    name: text("path") || header.name,
    linkname: text("linkpath") || header.linkname,
    size: Number(text("size") || header.size),
    uid: Number(text("uid") || header.uid),
    gid: Number(text("gid") || header.gid),
    mtimeMs: text("mtime") === "" ? header.mtimeMs : Number(text("mtime")) * 1000,
    pax,
  };
}

/** Decodes PAX records up to the first malformed one. Each is "LENGTH KEY=VALUE\n", and the length counts all of it. */
export function decodeRecords(bytes: Buffer): Map<string, Buffer> {
  const records = new Map<string, Buffer>();
  for (let rest = bytes; ;) {
    const [prefix, digits] = /^(\d+) /.exec(rest.toString("latin1", 0, 10)) ?? [];
    const length = Number(digits);
    if (prefix === undefined || length <= prefix.length) return records;
    const record = rest.subarray(prefix.length, length - 1);
    const equals = record.indexOf("=");
    if (equals < 0) return records;
    records.set(record.toString("utf8", 0, equals), record.subarray(equals + 1));
    rest = rest.subarray(length);
  }
}

/** The text of a field, which ends at its first NUL. */
export function textAt(bytes: Buffer, start: number, length: number): string {
  let end = start;
  while (end < start + length && bytes[end] !== 0) end += 1;
  return end === start ? "" : decodePath(bytes.subarray(start, end));
}

// Numbers are octal text, or binary in two's complement if the first bit is set.
function numberAt(block: Buffer, start: number, length: number): number {
  const end = start + length;
  const first = block[start] ?? 0;
  let value = 0;
  if (first >= 0x80) {
    value = first === 0xff ? -1 : first - 0x80;
    for (let offset = start + 1; offset < end; offset += 1)
      value = value * 256 + (block[offset] ?? 0);
    return value;
  }
  let offset = start;
  while (offset < end && isPadding(block[offset])) offset += 1;
  for (; offset < end && !isPadding(block[offset]); offset += 1) {
    const digit = (block[offset] ?? 0) - asciiZero;
    value = digit >= 0 && digit < 8 ? value * 8 + digit : Number.NaN;
  }
  return value;
}

function isPadding(byte: number | undefined): boolean {
  return byte === asciiSpace || byte === 0;
}

/** The sum of a header's bytes, without its checksum field. */
function sumOf(block: Buffer): number {
  let sum = 0;
  for (let offset = 0; offset < checksumAt; offset += 1) sum += block[offset] ?? 0;
  for (let offset = checksumAt + checksumBytes; offset < blockBytes; offset += 1)
    sum += block[offset] ?? 0;
  return sum;
}
