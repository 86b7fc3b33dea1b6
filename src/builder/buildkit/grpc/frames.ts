import { type ClusterError, invalidArgument } from "../../../base/errors.ts";

/** A call with a larger message fails. Clients send archives in parts of up to 3 MiB. */
const messageBytesMax = 4 * 1024 * 1024;
/** One byte says whether the message is compressed, and four give its length. */
const headBytes = 5;

export const grpcHeaders = { "content-type": "application/grpc" };

/** A message as gRPC writes it to a stream of HTTP/2. */
export function frame(message: Uint8Array): Buffer {
  const head = Buffer.alloc(headBytes);
  head.writeUInt32BE(message.length, 1);
  return Buffer.concat([head, message]);
}

/** The messages of such a stream. Throws INVALID_ARGUMENT for one that is too large, compressed or incomplete. */
export async function* unframe(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer, void> {
  let parts: Buffer[] = [];
  let size = 0;
  let wanted = headBytes;
  for await (const chunk of chunks) {
    parts.push(chunk);
    size += chunk.length;
    if (size < wanted) continue;
    let rest = Buffer.concat(parts);
    for (wanted = frameBytes(rest); rest.length >= wanted; wanted = frameBytes(rest)) {
      yield rest.subarray(headBytes, wanted);
      rest = rest.subarray(wanted);
    }
    parts = [rest];
    size = rest.length;
  }
  if (size > 0) throw refused("is incomplete");
}

/** The size of the first frame, or of its head while that is incomplete. */
function frameBytes(bytes: Buffer): number {
  if (bytes.length < headBytes) return headBytes;
  if (bytes[0] !== 0) throw refused("is compressed, which this daemon does not support");
  const length = bytes.readUInt32BE(1);
  if (length > messageBytesMax) throw refused(`is larger than ${messageBytesMax} bytes`);
  return headBytes + length;
}

function refused(problem: string): ClusterError {
  return invalidArgument(`a message of the client ${problem}`);
}
