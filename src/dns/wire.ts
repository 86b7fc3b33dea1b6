import dns2 from "dns2";
import { BitWriter } from "./bit-writer.ts";
import {
  bareOptBytes,
  checkQuery,
  flagMasks,
  headerBytes,
  headerOffsets,
  isQuery,
  typeAndClassBytes,
} from "./check-query.ts";

// DNS messages (RFC 1035 §4). dns2 decodes and encodes them. Cached and forwarded ones are handled as bytes.

const { Packet } = dns2;
const { TYPE, CLASS } = Packet;

/** Record types that are answered from a zone. */
export const recordTypes = {
  a: TYPE.A,
  ptr: TYPE.PTR,
  mx: TYPE.MX,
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
  /** Too large for the header's 4 bits. dns2 puts the upper bits in the OPT record (RFC 6891 §6.1.3). */
  badVersion: 16,
} as const;

const failureCodes: readonly number[] = [
  responseCodes.serverFailure,
  responseCodes.notImplemented,
  responseCodes.refused,
];
const rejectionCodes = [...failureCodes, responseCodes.formatError];

/** The largest answer by UDP for a client without EDNS. */
const plainUdpBytes = 512;
/** Longer answers are truncated, whatever size the client accepts. */
const udpBytesMax = 4_096;

// The type declarations of dns2 lack these fields and parameters.
type Header = dns2.Packet.Header & { readonly ad: number; readonly cd: number };
const encodePacket: (this: dns2.Packet, writer: BitWriter) => Buffer = Packet.prototype.toBuffer;

/** The parts of a query that the resolver needs. */
export interface Query {
  readonly id: number;
  readonly opcode: number;
  /** "Recursion desired", "authentic data" and "checking disabled". */
  readonly flags: Pick<Header, "rd" | "ad" | "cd">;
  /** In the query's letter case, without the final dot. */
  readonly name: string;
  readonly type: number;
  readonly class: number;
  /** The packet's bytes for name, type and class. */
  readonly question: Buffer;
  /** The largest answer that the client accepts by UDP. */
  readonly udpBytes: number;
  readonly edns: dns2.Packet.Resource | undefined;
  /** The packet's bytes for the OPT record, with its options. */
  readonly opt: Buffer | undefined;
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
  const sections = checkQuery(packet);
  if (sections === undefined) return undefined;
  const { question, opt } = sections;
  const reader = new Packet.Reader(packet);
  const { id, opcode, rd, ad, cd } = Packet.Header.parse(reader) as Header;
  const { name, type, class: queryClass } = Packet.Question.parse(reader);
  const edns = opt && decodeOpt(opt);
  // An OPT record's class field holds the client's UDP payload size.
  const udpBytes = Math.min(Math.max(edns?.class ?? 0, plainUdpBytes), udpBytesMax);
  return {
    id,
    opcode,
    flags: { rd, ad, cd },
    name,
    type,
    class: queryClass,
    question,
    udpBytes,
    edns,
    opt,
  };
}

/** Whether `packet` is the response to the query with this id and this question, in any letter case. */
export function isResponseTo(packet: Buffer, id: number, question: Buffer): boolean {
  if (packet.length < headerBytes || isQuery(packet)) return false;
  if (packet.readUInt16BE(headerOffsets.id) !== id) return false;
  const questionCount = packet.readUInt16BE(headerOffsets.questionCount);
  // A server that rejects a query may send only a header.
  if (questionCount === 0)
    return packet.length === headerBytes && rejectionCodes.includes(responseCodeOf(packet));
  const nameBytes = question.length - typeAndClassBytes;
  const isSame = (byte: number, index: number) => {
    const other = packet[headerBytes + index] ?? -1;
    return byte === other || (index < nameBytes && lowerCase(byte) === lowerCase(other));
  };
  return questionCount === 1 && question.every(isSame);
}

/** A copy of an upstream server's response, with the client's id and letter case. */
export function asResponseTo({ id, question }: Query, response: Buffer): Buffer {
  const copy = withId(response, id);
  if (copy.length > headerBytes) copy.set(question, headerBytes);
  return copy;
}

/** Whether glibc would ask the next server after this response. */
export function isServerFailure(packet: Buffer): boolean {
  const code = responseCodeOf(packet);
  if (code !== responseCodes.noError) return failureCodes.includes(code);
  // A lame server neither has the zone nor recurses.
  const { authoritative, recursionAvailable, truncated } = flagMasks;
  const flags = packet.readUInt16BE(headerOffsets.flags);
  return (
    (flags & (authoritative | recursionAvailable | truncated)) === 0 &&
    packet.readUInt16BE(headerOffsets.answerCount) === 0 &&
    packet.readUInt16BE(headerOffsets.additionalCount) === 0
  );
}

/** Turns NXDOMAIN for the question's own name into an empty answer. Returns any other response unchanged. */
export function withoutNameError(packet: Buffer): Buffer {
  const hasAnswers = packet.readUInt16BE(headerOffsets.answerCount) > 0;
  if (hasAnswers || responseCodeOf(packet) !== responseCodes.nameError) return packet;
  const copy = Buffer.from(packet);
  const flags = packet.readUInt16BE(headerOffsets.flags);
  copy.writeUInt16BE(flags & ~flagMasks.responseCode, headerOffsets.flags);
  return copy;
}

/** Whether a response was truncated, so that the query must be repeated by TCP. */
export function isTruncated(packet: Buffer): boolean {
  return (packet.readUInt16BE(headerOffsets.flags) & flagMasks.truncated) !== 0;
}

export function hasAnswers(packet: Buffer): boolean {
  return packet.readUInt16BE(headerOffsets.answerCount) > 0;
}

/** The addresses in a response's answers of this type. Throws if the response is malformed. */
export function addressesIn(packet: Buffer, type: number): string[] {
  const answers = Packet.parse(packet).answers.filter((answer) => answer.type === type);
  return answers.flatMap(({ address }) => address ?? []);
}

/** The same query for another record type. */
export function withType(query: Query, type: number): Query {
  const question = Buffer.from(query.question);
  question.writeUInt16BE(type, question.length - typeAndClassBytes);
  return { ...query, type, question };
}

/** The response code of a packet. */
export function responseCodeOf(packet: Buffer): number {
  return packet.readUInt16BE(headerOffsets.flags) & flagMasks.responseCode;
}

/** A copy of the packet with another id. */
export function withId(packet: Buffer, id: number): Buffer {
  const copy = Buffer.from(packet);
  copy.writeUInt16BE(id, headerOffsets.id);
  return copy;
}

/** Adds the length prefix that messages have over TCP. */
export function withLength(packet: Buffer): Buffer {
  const length = Buffer.alloc(2);
  length.writeUInt16BE(packet.length);
  return Buffer.concat([length, packet]);
}

/** A response to `query`, of any length. */
export function writeAnswer(query: Query, { code, records, ttlSeconds }: Answer): Buffer {
  const { id, opcode, name, edns } = query;
  // A response repeats these two flags (RFC 4035 §3.2.2).
  const { rd, cd } = query.flags;
  const header: Partial<Header> = {
    id,
    opcode,
    rd,
    cd,
    qr: 1,
    ra: 1,
    rcode: code,
  };
  const packet = new Packet(new Packet.Header(header));
  // The constructor would replace a type or class of 0.
  packet.questions = [
    Object.assign(new Packet.Question(name), { type: query.type, class: query.class }),
  ];
  packet.answers = records.map(
    (record) =>
      new Packet.Resource({
        name,
        type: TYPE[record.type],
        class: CLASS.IN,
        ttl: ttlSeconds,
        ...contentOf(record),
      }),
  );
  if (edns !== undefined)
    packet.additionals = [
      Packet.Resource.EDNS([], { doFlag: edns.doFlag === true, udpPayloadSize: udpBytesMax }),
    ];
  return encodePacket.call(packet, new BitWriter());
}

/** Round-robin: moves the first record of a `writeAnswer` packet to the end, in place. */
export function rotateAnswer(packet: Buffer, questionBytes: number): void {
  if (packet.readUInt16BE(headerOffsets.answerCount) < 2) return;
  const start = headerBytes + questionBytes;
  // Only an OPT record without options can follow the answers, and only if the query used EDNS.
  const optBytes = packet.readUInt16BE(headerOffsets.additionalCount) * bareOptBytes;
  const end = packet.length - optBytes;
  // A record starts with 12 bytes: a name pointer, the type, class and TTL, and last the 2-byte length of its data.
  const dataStart = start + 12;
  const dataBytes = packet.readUInt16BE(dataStart - 2);
  const first = Buffer.from(packet.subarray(start, dataStart + dataBytes));
  packet.copyWithin(start, start + first.length, end);
  packet.set(first, end - first.length);
}

/** A response with this code and no records. */
export function writeError(query: Query, code: number): Buffer {
  return writeAnswer(query, { code, records: [], ttlSeconds: 0 });
}

/** The response to a malformed query, or undefined if the packet is not a query at all. */
export function writeFormatError(packet: Buffer): Buffer | undefined {
  if (!isQuery(packet)) return undefined;
  const { id, opcode, rd } = Packet.Header.parse(packet);
  return encodeHeader({ id, opcode, rd, qr: 1, ra: 1, rcode: responseCodes.formatError });
}

/** The query for an outside server, with the client's flags, question and OPT record. Its id is 0. */
export function writeForwardQuery({ flags, question, opt }: Query): Buffer {
  const header = Buffer.allocUnsafe(headerBytes).fill(0);
  const { recursionDesired, authenticData, checkingDisabled } = flagMasks;
  const bits = flags.rd * recursionDesired + flags.ad * authenticData + flags.cd * checkingDisabled;
  header.writeUInt16BE(bits, headerOffsets.flags);
  header.writeUInt16BE(1, headerOffsets.questionCount);
  if (opt === undefined) return Buffer.concat([header, question]);
  header.writeUInt16BE(1, headerOffsets.additionalCount);
  return Buffer.concat([header, question, opt]);
}

// Strips the options first. They are only passed on, and dns2 throws at a malformed one.
function decodeOpt(opt: Buffer): dns2.Packet.Resource {
  // Padding with zeros sets the last field, the length of the options, to 0.
  const bare = Buffer.concat([opt.subarray(0, bareOptBytes - 2)], bareOptBytes);
  return Packet.Resource.parse(bare);
}

function encodeHeader(fields: Partial<Header>): Buffer {
  return new Packet.Header(fields).toBuffer(new BitWriter() as BitWriter & dns2.Packet.Writer);
}

function lowerCase(byte: number): number {
  return byte >= 0x41 && byte <= 0x5a ? byte + 0x20 : byte;
}

function contentOf(record: AnswerRecord): Partial<dns2.Packet.Resource> {
  if (record.type !== "PTR") return { address: record.address };
  // Truncate labels to the DNS limit of 63 bytes, which a container name may exceed.
  return { domain: record.name.replace(/([^.]{63})[^.]+/g, "$1") };
}
