import { crc32 } from "node:zlib";

/** A change of one record in the log's database. */
export type Operation =
  | { readonly type: "put"; readonly key: Buffer; readonly value: Buffer }
  | { readonly type: "del"; readonly key: Buffer };

/** The changes of one write of the log. Sequence numbers have no gaps. */
export interface SegmentRecord {
  readonly sequence: number;
  readonly operations: readonly Operation[];
}

// Format, big-endian: checksum of everything that follows, including the padding, u32; length of the body u32; sequence
// u64; body. The body contains for each operation its kind u8, length of the key u8, for a put also length of the value
// u32, key, value. Values are already encrypted.
const headerBytes = 16;
const kinds = { put: 1, del: 0 } as const;
/** Records start at multiples of this, so that intact ones can be found after a damaged one. */
const alignment = 8;

/** Encodes a record with its padding. */
export function encodeRecord({ sequence, operations }: SegmentRecord): Buffer {
  let length = 0;
  for (const operation of operations) length += operationBytes(operation);
  const bytes = Buffer.allocUnsafe(aligned(headerBytes + length));
  bytes.writeUInt32BE(length, 4);
  bytes.writeBigUInt64BE(BigInt(sequence), 8);
  let offset = headerBytes;
  for (const { type, key, ...rest } of operations) {
    bytes[offset] = kinds[type];
    bytes[offset + 1] = key.length;
    offset += 2;
    if ("value" in rest) offset = bytes.writeUInt32BE(rest.value.length, offset);
    bytes.set(key, offset);
    offset += key.length;
    if (!("value" in rest)) continue;
    bytes.set(rest.value, offset);
    offset += rest.value.length;
  }
  bytes.fill(0, offset);
  bytes.writeUInt32BE(crc32(bytes.subarray(4)), 0);
  return bytes;
}

/** Decodes the operations of a record. They share its memory. */
export function operationsOf(record: Buffer): Operation[] {
  return operationsIn(record.subarray(headerBytes, headerBytes + record.readUInt32BE(4)));
}

/** Reads the intact records with consecutive numbers at the beginning of a segment. `end` is the offset after them. */
export function readRun(bytes: Buffer): { records: SegmentRecord[]; end: number } {
  const records: SegmentRecord[] = [];
  let offset = 0;
  for (;;) {
    const sequence = sequenceAt(bytes, offset);
    const last = records.at(-1)?.sequence ?? sequence - 1;
    if (sequence !== last + 1 || !isWholeAt(bytes, offset)) return { records, end: offset };
    const end = aligned(offset + headerBytes + bytes.readUInt32BE(offset + 4));
    records.push({ sequence, operations: operationsOf(bytes.subarray(offset, end)) });
    offset = end;
  }
}

/** Searches from offset `from` for an intact record with a number above `sequence`. Returns its number. */
export function findLaterRecord(bytes: Buffer, from: number, sequence: number): number | undefined {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  for (let offset = from; offset + headerBytes <= bytes.length; offset += alignment) {
    // The unused megabytes of a segment are zeros, which a DataView skips much faster than the methods of Buffer.
    if (view.getInt32(offset + 8) === 0 && view.getInt32(offset + 12) === 0) continue;
    const found = sequenceAt(bytes, offset);
    if (found > sequence && isWholeAt(bytes, offset)) return found;
  }
  return undefined;
}

function operationsIn(body: Buffer): Operation[] {
  const operations: Operation[] = [];
  let offset = 0;
  while (offset < body.length) {
    const isPut = body[offset] === kinds.put;
    const keyAt = offset + (isPut ? 6 : 2);
    const keyEnd = keyAt + (body[offset + 1] ?? 0);
    const key = body.subarray(keyAt, keyEnd);
    offset = keyEnd + (isPut ? body.readUInt32BE(keyAt - 4) : 0);
    operations.push(
      isPut ? { type: "put", key, value: body.subarray(keyEnd, offset) } : { type: "del", key },
    );
  }
  return operations;
}

/** Returns 0 where no record can start. */
function sequenceAt(bytes: Buffer, offset: number): number {
  if (offset + headerBytes > bytes.length) return 0;
  return bytes.readUInt32BE(offset + 8) * 2 ** 32 + bytes.readUInt32BE(offset + 12);
}

function isWholeAt(bytes: Buffer, offset: number): boolean {
  if (sequenceAt(bytes, offset) === 0) return false;
  const end = aligned(offset + headerBytes + bytes.readUInt32BE(offset + 4));
  if (end > bytes.length) return false;
  return crc32(bytes.subarray(offset + 4, end)) === bytes.readUInt32BE(offset);
}

function operationBytes(operation: Operation): number {
  const { length } = operation.key;
  return operation.type === "put" ? 6 + length + operation.value.length : 2 + length;
}

function aligned(length: number): number {
  return Math.ceil(length / alignment) * alignment;
}
