import { blockBytes, headerOffsets } from "./tar-header.ts";

const typeFlags = {
  file: "0",
  link: "1",
  symlink: "2",
  "character-device": "3",
  "block-device": "4",
  directory: "5",
  fifo: "6",
  pax: "x",
} as const;

/** A tar entry. Strings are latin1, one character per byte, since names need not be UTF-8. */
export interface NewEntry {
  readonly type: keyof typeof typeFlags;
  readonly name: string;
  readonly linkname?: string;
  readonly size?: number;
  readonly mode?: number;
  readonly uid?: number;
  readonly gid?: number;
  readonly mtimeSeconds?: number;
  readonly devmajor?: number;
  readonly devminor?: number;
  readonly xattrs?: readonly (readonly [name: string, value: string])[];
}

const nameBytesMax = 100;

/** The number of zeros that follow content of this size. */
export function paddingOf(size: number): number {
  return (blockBytes - (size % blockBytes)) % blockBytes;
}

/** Encodes a ustar header, preceded by PAX records for any values that do not fit. */
export function encodeHeader(entry: NewEntry): Buffer {
  const block = Buffer.allocUnsafe(blockBytes).fill(0);
  let records = "";
  const writeText = (key: string, value: string, offset: number): void => {
    if (value.length > nameBytesMax) records += paxRecord(key, value);
    block.write(value, offset, nameBytesMax, "latin1");
  };
  const writeNumber = (key: string, value: number, offset: number, digits: number): void => {
    const fits = value >= 0 && value < 8 ** digits;
    if (!fits) records += paxRecord(key, String(value));
    writeOctal(block, fits ? value : 0, offset, digits);
  };
  writeText("path", entry.name, headerOffsets.name);
  writeOctal(block, (entry.mode ?? 0) & 0o7777, headerOffsets.mode, 7);
  writeNumber("uid", entry.uid ?? 0, headerOffsets.uid, 7);
  writeNumber("gid", entry.gid ?? 0, headerOffsets.gid, 7);
  writeNumber("size", entry.size ?? 0, headerOffsets.size, 11);
  writeNumber("mtime", entry.mtimeSeconds ?? 0, headerOffsets.mtime, 11);
  // The checksum counts its own field as eight spaces. The type flag directly follows that field.
  block.write(`        ${typeFlags[entry.type]}`, headerOffsets.checksum, "latin1");
  if (entry.linkname !== undefined) writeText("linkpath", entry.linkname, headerOffsets.linkname);
  block.write("ustar\x0000", headerOffsets.magic, "latin1"); // "ustar", NUL, and the version "00"
  writeOctal(block, entry.devmajor ?? 0, headerOffsets.devmajor, 7);
  writeOctal(block, entry.devminor ?? 0, headerOffsets.devminor, 7);
  // From the prefix field on, the block is all zeros. The checksum is written as six digits and a NUL.
  let sum = 0;
  for (let offset = 0; offset < headerOffsets.prefix; offset += 1) sum += block[offset] ?? 0;
  writeOctal(block, sum, headerOffsets.checksum, 6);
  block[headerOffsets.checksum + 6] = 0;
  for (const [name, value] of entry.xattrs ?? [])
    records += paxRecord(`SCHILY.xattr.${name}`, value);
  if (records === "") return block;
  return Buffer.concat([
    encodeHeader({ type: "pax", name: "PaxHeader", size: records.length }),
    Buffer.from(records, "latin1"),
    Buffer.alloc(paddingOf(records.length)),
    block,
  ]);
}

function writeOctal(block: Buffer, value: number, offset: number, digits: number): void {
  for (let index = digits - 1, rest = value; index >= 0; index -= 1) {
    block[offset + index] = 0x30 + (rest % 8);
    rest = Math.floor(rest / 8);
  }
}

// The length at the beginning of a record counts its own digits too.
function paxRecord(key: string, value: string): string {
  const rest = ` ${key}=${value}\n`;
  const digits = String(rest.length + String(rest.length).length).length;
  return `${rest.length + digits}${rest}`;
}
