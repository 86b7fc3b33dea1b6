import { flagMasks, headerBytes, headerOffsets } from "./check-query.ts";
import { type Query, writeError } from "./wire.ts";

/** The byte offsets of a record's fields from the end of its name (RFC 1035 §4.1.3). */
const recordOffsets = { dataLength: 8, data: 10 };

/**
 * Shortens a response to `bytesMax`, and sets the truncation flag if it does. The answer records that fit are kept,
 * because clients without TCP, such as musl before 1.2.4, use them.
 */
export function truncate(response: Buffer, query: Query, bytesMax: number): Buffer {
  if (response.length <= bytesMax) return response;
  let end = headerBytes + query.question.length;
  const opt = writeError(query, 0).subarray(end);
  const endMax = bytesMax - opt.length;
  let count = 0;
  // Compression pointers lead backwards, so the first records are valid without the rest.
  for (; count < response.readUInt16BE(headerOffsets.answerCount); count += 1) {
    const recordEnd = endOfRecord(response, end);
    if (recordEnd === undefined || recordEnd > endMax) break;
    end = recordEnd;
  }
  const short = Buffer.concat([response.subarray(0, end), opt]);
  const flags = short.readUInt16BE(headerOffsets.flags);
  short.writeUInt16BE(flags | flagMasks.truncated, headerOffsets.flags);
  short.writeUInt16BE(count, headerOffsets.answerCount);
  short.writeUInt16BE(0, headerOffsets.authorityCount);
  short.writeUInt16BE(opt.length > 0 ? 1 : 0, headerOffsets.additionalCount);
  return short;
}

function endOfRecord(packet: Buffer, start: number): number | undefined {
  const nameEnd = skipName(packet, start);
  if (nameEnd === undefined || nameEnd + recordOffsets.data > packet.length) return undefined;
  return nameEnd + recordOffsets.data + packet.readUInt16BE(nameEnd + recordOffsets.dataLength);
}

// The position after a name, which may end with a pointer. Pointers are not followed.
function skipName(packet: Buffer, start: number): number | undefined {
  let offset = start;
  for (;;) {
    const length = packet[offset];
    if (length === undefined) return undefined;
    const isPointer = length >= 0xc0;
    if (isPointer) return offset + 2;
    offset += 1 + length;
    if (length === 0) return offset;
  }
}
