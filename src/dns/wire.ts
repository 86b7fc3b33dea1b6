import dns2 from "dns2";
import { ipToBigInt } from "../base/cidr.ts";
import { bareOptBytes, type Edns, plainUdpBytes, readOpt, writeOpt } from "./edns.ts";

// The parts of DNS messages (RFC 1035 §4) that the resolver needs. docs/decisions/0010-dns-resolver.md explains why
// only the constants come from the package dns2.

const { TYPE, CLASS } = dns2.Packet;

/** Record types that are answered from a zone. */
export const recordTypes = {
  a: TYPE.A,
  ptr: TYPE.PTR,
  aaaa: TYPE.AAAA,
  any: TYPE.ANY,
} as const;
/** Response codes. */
export const responseCodes = {
  noError: 0,
  formatError: 1,
  serverFailure: 2,
  nameError: 3,
  notImplemented: 4,
  refused: 5,
  badVersion: 16,
} as const;

const headerBytes = 12;
const nameBytesMax = 255;
const internetClass = CLASS.IN;
/** "Recursion desired" and "checking disabled", which a response repeats (RFC 4035 §3.2.2). */
const repeatedFlags = 0x0110;
/** With "authentic data", by which a client asks whether the server has validated the answer (RFC 6840 §5.7). */
const forwardedFlags = repeatedFlags | 0x0020;

/** The parts of a query that the resolver needs. */
export interface Query {
  readonly id: number;
  readonly opcode: number;
  /** The second word of the header. */
  readonly flags: number;
  /** In the query's letter case, without the final dot. */
  readonly name: string;
  readonly type: number;
  readonly class: number;
  /** The packet's bytes for name, type and class. */
  readonly question: Buffer;
  /** The largest answer that the client accepts by UDP. */
  readonly udpBytes: number;
  readonly edns: Edns | undefined;
}

/** One answer record. */
export type AnswerRecord =
  | { readonly type: "A" | "AAAA"; readonly address: string }
  | { readonly type: "PTR"; readonly name: string };

export interface Answer {
  readonly code: number;
  readonly records: readonly AnswerRecord[];
  readonly ttlSeconds: number;
}

/** Reads a query with one question. The result is undefined for a response or a malformed packet. */
export function readQuery(packet: Buffer): Query | undefined {
  if (packet.length < headerBytes) return undefined;
  const flags = packet.readUInt16BE(2);
  const isResponse = (flags & 0x8000) !== 0;
  if (isResponse || packet.readUInt16BE(4) !== 1) return undefined;
  const name = readName(packet, headerBytes);
  if (name === undefined || name.end + 4 > packet.length) return undefined;
  const end = name.end + 4;
  const plain = packet.readUInt16BE(6) === 0 && packet.readUInt16BE(8) === 0;
  const edns = plain && packet.readUInt16BE(10) > 0 ? readOpt(packet, end) : undefined;
  if (edns === "malformed") return undefined;
  return {
    id: packet.readUInt16BE(0),
    opcode: (flags >> 11) & 15,
    flags,
    name: name.text,
    type: packet.readUInt16BE(name.end),
    class: packet.readUInt16BE(name.end + 2),
    question: packet.subarray(headerBytes, end),
    udpBytes: edns?.udpBytes ?? plainUdpBytes,
    edns,
  };
}

/** Whether `packet` is the response to the query with this id and this question, byte for byte. */
export function isResponseTo(packet: Buffer, id: number, question: Buffer): boolean {
  return (
    packet.length >= headerBytes + question.length &&
    packet.readUInt16BE(0) === id &&
    (packet.readUInt16BE(2) & 0x8000) !== 0 &&
    packet.readUInt16BE(4) === 1 &&
    packet.compare(question, 0, question.length, headerBytes, headerBytes + question.length) === 0
  );
}

/** Whether a response was truncated, so that the query must be repeated by TCP. */
export function isTruncated(packet: Buffer): boolean {
  return (packet.readUInt16BE(2) & 0x0200) !== 0;
}

/** The response code of a packet. */
export function responseCodeOf(packet: Buffer): number {
  return packet.readUInt16BE(2) & 15;
}

/** A copy of the packet with another id. */
export function withId(packet: Buffer, id: number): Buffer {
  const copy = Buffer.from(packet);
  copy.writeUInt16BE(id, 0);
  return copy;
}

/** Adds the length prefix that messages have over TCP. */
export function withLength(packet: Buffer): Buffer {
  const length = Buffer.alloc(2);
  length.writeUInt16BE(packet.length);
  return Buffer.concat([length, packet]);
}

/** A response to `query`. If it is longer than `bytesMax`, it has no records and the truncation flag is set. */
export function writeAnswer(query: Query, answer: Answer, bytesMax: number): Buffer {
  const whole = encode(query, answer, false);
  if (whole.length <= bytesMax) return whole;
  return encode(query, { ...answer, records: [] }, true);
}

/** Moves the first record of a packet of `writeAnswer` behind the others, in place. */
export function rotateAnswer(packet: Buffer, questionBytes: number): void {
  if (packet.readUInt16BE(6) < 2) return;
  const start = headerBytes + questionBytes;
  const end = packet.length - packet.readUInt16BE(10) * bareOptBytes;
  const first = Buffer.from(packet.subarray(start, start + 12 + packet.readUInt16BE(start + 10)));
  packet.copyWithin(start, start + first.length, end);
  packet.set(first, end - first.length);
}

/** A response with this code and no records. */
export function writeError(query: Query, code: number): Buffer {
  return encode(query, { code, records: [], ttlSeconds: 0 }, false);
}

/** The response to a malformed query; undefined for a packet that is no query. */
export function writeFormatError(packet: Buffer): Buffer | undefined {
  if (packet.length < headerBytes || (packet.readUInt16BE(2) & 0x8000) !== 0) return undefined;
  const header = Buffer.alloc(headerBytes);
  packet.copy(header, 0, 0, 2);
  header.writeUInt16BE(0x8080 | (packet.readUInt16BE(2) & 0x7900) | responseCodes.formatError, 2);
  return header;
}

/** The query for an outside server, with the client's flags, question and OPT record. Its id is 0. */
export function writeForwardQuery({ flags, question, edns }: Query): Buffer {
  return writeMessage(0, flags & forwardedFlags, question, [], edns?.record);
}

function encode(query: Query, { code, records, ttlSeconds }: Answer, truncated: boolean): Buffer {
  const flags = 0x8080 | (query.opcode << 11) | (query.flags & repeatedFlags) | (code & 15);
  return writeMessage(
    query.id,
    truncated ? flags | 0x0200 : flags,
    query.question,
    records.map((record) => writeRecord(record, ttlSeconds)),
    query.edns && writeOpt(query.edns, code),
  );
}

function writeMessage(
  id: number,
  flags: number,
  question: Buffer,
  answers: readonly Buffer[],
  opt: Buffer | undefined,
): Buffer {
  const additional = opt === undefined ? [] : [opt];
  const header = Buffer.alloc(headerBytes);
  header.writeUInt16BE(id, 0);
  header.writeUInt16BE(flags, 2);
  header.writeUInt16BE(1, 4);
  header.writeUInt16BE(answers.length, 6);
  header.writeUInt16BE(additional.length, 10);
  return Buffer.concat([header, question, ...answers, ...additional]);
}

function writeRecord(record: AnswerRecord, ttlSeconds: number): Buffer {
  const { type, data } = contentOf(record);
  const head = Buffer.alloc(12);
  // The record's name is a pointer to the question's name.
  head.writeUInt16BE(0xc000 | headerBytes, 0);
  head.writeUInt16BE(type, 2);
  head.writeUInt16BE(internetClass, 4);
  head.writeUInt32BE(ttlSeconds, 6);
  head.writeUInt16BE(data.length, 10);
  return Buffer.concat([head, data]);
}

function contentOf(record: AnswerRecord): { type: number; data: Buffer } {
  if (record.type === "PTR") return { type: recordTypes.ptr, data: writeName(record.name) };
  if (record.type === "A")
    return { type: recordTypes.a, data: Buffer.from(record.address.split(".").map(Number)) };
  const digits = ipToBigInt(record.address).toString(16).padStart(32, "0");
  return { type: recordTypes.aaaa, data: Buffer.from(digits, "hex") };
}

// These are names of services and containers, whose labels were checked to have at most 63 bytes.
function writeName(name: string): Buffer {
  const labels = name
    .split(".")
    .filter((label) => label !== "")
    .map((label) => Buffer.from(label, "latin1").subarray(0, 63));
  return Buffer.concat([
    ...labels.flatMap((label) => [Buffer.from([label.length]), label]),
    Buffer.from([0]),
  ]);
}

// Reads a name without pointers. The question has the first name of a packet, so a pointer in it would be invalid.
function readName(packet: Buffer, start: number): { text: string; end: number } | undefined {
  const labels: string[] = [];
  let offset = start;
  for (;;) {
    const length = packet[offset];
    if (length === undefined || length > 63 || offset + 1 + length - start > nameBytesMax) {
      return undefined;
    }
    offset += 1;
    if (length === 0) return { text: labels.join("."), end: offset };
    if (offset + length > packet.length) return undefined;
    const label = packet.toString("latin1", offset, offset + length);
    // A dot within a label could not be distinguished from the separator in the joined name.
    if (label.includes(".")) return undefined;
    labels.push(label);
    offset += length;
  }
}
