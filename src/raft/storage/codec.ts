import { crc32 } from "node:zlib";
import { must } from "../../base/assert.ts";
import { ClusterError, errorMessage } from "../../base/errors.ts";
import { replaceManager } from "../core/replace-manager.ts";
import type { Entry, EntryType, HardState } from "../core/types.ts";
import type { Cipher } from "./cipher.ts";

// Format 2. Each value is version u8 = 2 and encrypted and authenticated bytes; the context of the cipher is the
// record's key. Numbers are big-endian. The entries of one write form one record, because encrypting costs microseconds
// regardless of the length: checksum of the log before them u32, count u32, and for each entry 1 u8, type u8, term u48,
// length u32, data. Checksums cover the unencrypted bytes, as in format 1. So the log can be encrypted again with another
// key, and the chain of checksums continues over entries of format 1.
const version = 2;
const batchHeaderBytes = 8;
const stateBytes = 6 * 6 + 4;
const metaBytes = 2 * 6 + 4;
/** The part of an entry's header that its checksum covers. */
export const entryHeaderBytes = 8;

const entryTypes: readonly EntryType[] = ["normal", "conf-change"];

/** Keys of the log database. Batches are sorted by index. */
export const hardStateKey: Buffer = Buffer.from("h");
export const metaKey: Buffer = Buffer.from("m");

/** The key of a batch: 'b' and the index of its first entry. */
export function batchKey(index: number): Buffer {
  const key = Buffer.allocUnsafe(9);
  key[0] = 0x62;
  key.writeBigUInt64BE(BigInt(index), 1);
  return key;
}

/** The index in the key of a batch, or of an entry of format 1. */
export function indexOfKey(key: Buffer): number {
  return Number(key.readBigUInt64BE(1));
}

/** Whether a value has format 1. Throws DATA_LOSS for an unknown format. */
export function isPlain(value: Buffer): boolean {
  if (value[0] === 1) return true;
  if (value[0] === version) return false;
  throw damaged("a record has an unknown format");
}

/** Encodes entries as one record. Also returns the checksum of the log up to each entry. */
export function encodeBatch(
  entries: readonly Entry[],
  chain: number,
  cipher: Cipher,
): { value: Buffer; chains: number[] } {
  const first = must(entries[0], "the first entry").index;
  let bytes = batchHeaderBytes;
  for (const { data } of entries) bytes += entryHeaderBytes + 4 + data.length;
  const plain = Buffer.allocUnsafe(bytes);
  plain.writeUInt32BE(chain, 0);
  plain.writeUInt32BE(entries.length, 4);
  const chains: number[] = [];
  let last = chain;
  let offset = batchHeaderBytes;
  for (const entry of entries) {
    plain[offset] = 1;
    plain[offset + 1] = entryTypes.indexOf(entry.type);
    plain.writeUIntBE(entry.term, offset + 2, 6);
    plain.writeUInt32BE(entry.data.length, offset + 8);
    plain.set(entry.data, offset + 12);
    last = chainOf(
      plain.subarray(offset, offset + entryHeaderBytes),
      entry.data,
      entry.index,
      last,
    );
    chains.push(last);
    offset += 12 + entry.data.length;
  }
  return { value: encryptRecord(plain, batchKey(first), cipher), chains };
}

/** Decodes a batch. `chain` in the result is the checksum of the log before it. Throws DATA_LOSS. */
export function decodeBatch(
  first: number,
  value: Buffer,
  cipher: Cipher,
): { entries: Entry[]; chain: number; chains: number[] } {
  const plain = openRecord(`the record of entry ${first}`, value, batchKey(first), cipher);
  const chain = plain.readUInt32BE(0);
  const count = plain.readUInt32BE(4);
  const entries: Entry[] = [];
  const chains: number[] = [];
  let last = chain;
  let offset = batchHeaderBytes;
  for (let index = first; index < first + count; index += 1) {
    const length = plain.readUInt32BE(offset + 8);
    const type = must(entryTypeAt(plain, offset), "an entry's type");
    const data = plain.subarray(offset + 12, offset + 12 + length);
    last = chainOf(plain.subarray(offset, offset + entryHeaderBytes), data, index, last);
    entries.push({ index, term: plain.readUIntBE(offset + 2, 6), type, data });
    chains.push(last);
    offset += 12 + length;
  }
  return { entries, chain, chains };
}

/** The hard state, the number of the write that stored it, and the end of the log at that time. */
export interface StateRecord {
  readonly hardState: HardState;
  readonly sequence: number;
  /** Undefined in format 1. */
  readonly end?: { readonly index: number; readonly chain: number };
}

export function encodeHardState(
  record: StateRecord & { readonly end: { readonly index: number; readonly chain: number } },
  cipher: Cipher,
): Buffer {
  const { hardState, sequence, end } = record;
  const plain = Buffer.alloc(stateBytes);
  plain.writeUIntBE(hardState.term, 0, 6);
  plain.writeUIntBE(hardState.vote, 6, 6);
  plain.writeUIntBE(hardState.commit, 12, 6);
  plain.writeUIntBE(sequence, 18, 6);
  plain.writeUIntBE(end.index, 24, 6);
  plain.writeUInt32BE(end.chain, 30);
  return encryptRecord(plain, hardStateKey, cipher);
}

/** Throws DATA_LOSS for damaged bytes. */
export function decodeHardState(value: Buffer, cipher: Cipher): StateRecord {
  const plain = openRecord("the hard state", value, hardStateKey, cipher);
  return {
    hardState: {
      term: plain.readUIntBE(0, 6),
      vote: plain.readUIntBE(6, 6),
      commit: plain.readUIntBE(12, 6),
    },
    sequence: plain.readUIntBE(18, 6),
    end: { index: plain.readUIntBE(24, 6), chain: plain.readUInt32BE(30) },
  };
}

/** The beginning of the log: the last compacted entry, and the checksum of the log up to it. */
export interface LogMeta {
  readonly truncatedIndex: number;
  readonly truncatedTerm: number;
  readonly chain: number;
}

export function encodeMeta(meta: LogMeta, cipher: Cipher): Buffer {
  const plain = Buffer.alloc(metaBytes);
  plain.writeUIntBE(meta.truncatedIndex, 0, 6);
  plain.writeUIntBE(meta.truncatedTerm, 6, 6);
  plain.writeUInt32BE(meta.chain, 12);
  return encryptRecord(plain, metaKey, cipher);
}

/** Throws DATA_LOSS for damaged bytes. */
export function decodeMeta(value: Buffer, cipher: Cipher): LogMeta {
  const plain = openRecord("the log's start record", value, metaKey, cipher);
  return {
    truncatedIndex: plain.readUIntBE(0, 6),
    truncatedTerm: plain.readUIntBE(6, 6),
    chain: plain.readUInt32BE(12),
  };
}

/** Whether the record is encrypted with the newest key. */
export function isCurrent(value: Buffer, cipher: Cipher): boolean {
  return value[0] === version && cipher.isCurrent(value.subarray(1));
}

/** The type of the entry whose header starts at `offset`. */
export function entryTypeAt(bytes: Buffer, offset: number): EntryType | undefined {
  return entryTypes[bytes[offset + 1] ?? -1];
}

/** Calculates the checksum of the log up to an entry from the checksum of the log before it. */
export function chainOf(header: Buffer, data: Uint8Array, index: number, chain: number): number {
  const seed = Buffer.allocUnsafe(8);
  seed.writeBigUInt64BE(BigInt(index));
  const before = crc32(header, crc32(seed, chain));
  // For an empty array without memory, zlib ignores the given checksum and returns 0.
  return data.length === 0 ? before : crc32(data, before);
}

/** Creates the DATA_LOSS error for a damaged log, with instructions. */
export function damaged(problem: string, cause?: unknown): ClusterError {
  return new ClusterError(
    "DATA_LOSS",
    `the raft log of this manager is damaged: ${problem}; ${replaceManager}`,
    { cause },
  );
}

function encryptRecord(plain: Buffer, context: Buffer, cipher: Cipher): Buffer {
  return Buffer.concat([versionByte, cipher.encrypt(plain, context)]);
}

function openRecord(name: string, value: Buffer, context: Buffer, cipher: Cipher): Buffer {
  if (value[0] !== version) throw damaged(`${name} has an unknown format`);
  try {
    return cipher.open(value.subarray(1), context);
  } catch (error) {
    throw damaged(`${name} cannot be decrypted: ${errorMessage(error)}`, error);
  }
}

const versionByte = Buffer.from([version]);
