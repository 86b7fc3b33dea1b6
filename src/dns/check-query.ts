export const headerBytes = 12;
/** The byte offsets of the header's 16-bit fields (RFC 1035 §4.1.1). */
export const headerOffsets = {
  id: 0,
  flags: 2,
  questionCount: 4,
  answerCount: 6,
  authorityCount: 8,
  additionalCount: 10,
} as const;
/** Masks for the header's flags field. */
export const flagMasks = {
  response: 0x8000,
  authoritative: 0x0400,
  truncated: 0x0200,
  recursionDesired: 0x0100,
  recursionAvailable: 0x0080,
  authenticData: 0x0020,
  checkingDisabled: 0x0010,
  responseCode: 0x000f,
} as const;
/** The size of the type and class that follow a question's name. */
export const typeAndClassBytes = 4;
/** The length of an OPT record (RFC 6891) without options. */
export const bareOptBytes = 11;

const nameBytesMax = 255;
const labelBytesMax = 63;
const optType = 41;
/** Longer EDNS options are rejected as malformed, because they are held in memory while the query is forwarded. */
const optionBytesMax = 1_024;

/** The bytes of a query's sections. */
export interface QuerySections {
  /** Name, type and class. */
  readonly question: Buffer;
  /** The OPT record, with its options. */
  readonly opt?: Buffer;
}

/** Whether the packet has the header of a query. */
export function isQuery(packet: Buffer): boolean {
  return (
    packet.length >= headerBytes &&
    (packet.readUInt16BE(headerOffsets.flags) & flagMasks.response) === 0
  );
}

/**
 * Checks the counts, lengths and pointers before dns2 decodes them. The result is undefined unless the packet is a
 * well-formed query with one question.
 */
export function checkQuery(packet: Buffer): QuerySections | undefined {
  if (!isQuery(packet) || packet.readUInt16BE(headerOffsets.questionCount) !== 1) return undefined;
  const nameEnd = endOfName(packet);
  if (nameEnd === undefined) return undefined;
  const questionEnd = nameEnd + typeAndClassBytes;
  if (questionEnd > packet.length) return undefined;
  const question = packet.subarray(headerBytes, questionEnd);
  const hasOnlyAdditionals =
    packet.readUInt16BE(headerOffsets.answerCount) === 0 &&
    packet.readUInt16BE(headerOffsets.authorityCount) === 0 &&
    packet.readUInt16BE(headerOffsets.additionalCount) > 0;
  if (!hasOnlyAdditionals) return { question };
  const rest = packet.subarray(questionEnd);
  if (rest.length < bareOptBytes) return undefined;
  // An OPT record starts with an empty name and its type. Its fixed part ends with the length of its options.
  if (rest[0] !== 0 || rest.readUInt16BE(1) !== optType) return { question };
  const optionBytes = rest.readUInt16BE(bareOptBytes - 2);
  if (optionBytes > optionBytesMax || bareOptBytes + optionBytes > rest.length) return undefined;
  return { question, opt: rest.subarray(0, bareOptBytes + optionBytes) };
}

// The question's name is the first in the packet, so it cannot contain a compression pointer.
function endOfName(packet: Buffer): number | undefined {
  for (let offset = headerBytes; offset < headerBytes + nameBytesMax;) {
    const length = packet[offset];
    if (length === undefined || length > labelBytesMax) return undefined;
    offset += 1;
    if (length === 0) return offset;
    // A dot within a label could not be distinguished from the separator in the decoded name.
    if (packet.subarray(offset, offset + length).includes(0x2e)) return undefined;
    offset += length;
  }
  return undefined;
}
