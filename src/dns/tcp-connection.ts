import type { Duplex } from "node:stream";
import { withLength } from "./wire.ts";

/** A longer query closes the connection. */
const queryBytesMax = 4_096;

/**
 * Answers the queries on a TCP connection in order, even after the client half-closes it. Two queries are handled at a
 * time, because glibc sends A and AAAA together. A third waits until the first response is flushed, so a client that
 * does not read cannot exhaust the resolver's memory. Closes the connection if `answer` returns undefined. Never rejects.
 */
export async function serveConnection(
  connection: Duplex,
  answer: (query: Buffer) => Promise<Buffer | undefined>,
): Promise<void> {
  const send = async (response: Buffer | undefined) => {
    if (response === undefined) connection.destroy();
    else await new Promise((resolve) => connection.write(withLength(response), resolve));
  };
  let allSent = Promise.resolve();
  try {
    const chunks = connection.iterator({ destroyOnReturn: false });
    for await (const query of messagesOf(chunks, queryBytesMax)) {
      const earlierSent = allSent;
      const response = answer(query).catch(() => undefined);
      allSent = earlierSent.then(() => response).then(send);
      await earlierSent;
      if (connection.destroyed) return;
    }
    await allSent;
  } catch {
    // The client has reset the connection, or it was idle for too long.
  } finally {
    connection.destroy();
  }
}

/** Splits the stream into messages, each of which has a two-byte length prefix. Stops at a message that is too long. */
export async function* messagesOf(
  connection: AsyncIterable<Buffer>,
  bytesMax: number,
): AsyncGenerator<Buffer> {
  let received = Buffer.alloc(0);
  for await (const chunk of connection) {
    received = Buffer.concat([received, chunk]);
    while (received.length >= 2) {
      const length = received.readUInt16BE(0);
      if (length > bytesMax) return;
      if (received.length < 2 + length) break;
      yield received.subarray(2, 2 + length);
      received = received.subarray(2 + length);
    }
  }
}
