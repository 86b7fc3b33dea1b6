import type { IncomingMessage } from "node:http";
import type { Duplex } from "node:stream";
import { invalidArgument } from "../../base/errors.ts";

const bytesMax = 1024 * 1024;

/** Reads the body of a request for an upgrade, and leaves what follows on `socket`. Throws INVALID_ARGUMENT if it is too large. */
export async function readUpgradeBody(
  request: IncomingMessage,
  socket: Duplex,
  head: Buffer,
): Promise<Buffer> {
  checkSize(Number(request.headers["content-length"] ?? 0));
  if (head.length > 0) socket.unshift(head);
  let received = Buffer.alloc(0);
  // Node does not end the request if its client leaves.
  request.socket.once("close", () => request.destroy());
  for await (const chunk of request.iterator({ destroyOnReturn: false })) {
    received = Buffer.concat([received, chunk]);
    checkSize(received.length);
  }
  return received;
}

function checkSize(length: number): void {
  if (length <= bytesMax) return;
  const message = `request body is larger than ${bytesMax} bytes, which is the limit for requests with an upgrade`;
  throw invalidArgument(message);
}
