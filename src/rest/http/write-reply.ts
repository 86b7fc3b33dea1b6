import type { ServerResponse } from "node:http";
import { type Duplex, PassThrough, Readable, type Writable } from "node:stream";
import { duplexOf } from "../../base/duplex-of.ts";
import type { Logger } from "../../base/log.ts";
import type { Reply, StreamReply, UpgradeReply } from "./reply.ts";

/** Sends a reply over HTTP. Resolves when everything is written or the client has disconnected. */
export async function writeReply(
  reply: Reply,
  response: ServerResponse,
  headers: Readonly<Record<string, string>>,
  signal: AbortSignal,
  log: Logger,
): Promise<void> {
  switch (reply.kind) {
    case "json": {
      const text = `${JSON.stringify(reply.body)}\n`;
      response.writeHead(reply.status, {
        ...headers,
        ...reply.headers,
        "Content-Type": "application/json",
        "Content-Length": Buffer.byteLength(text),
      });
      response.end(text);
      return;
    }
    case "text":
      response.writeHead(reply.status, {
        ...headers,
        "Content-Type": "text/plain; charset=utf-8",
        "Content-Length": Buffer.byteLength(reply.text),
        ...reply.headers,
      });
      response.end(reply.text);
      return;
    case "empty":
      response.writeHead(reply.status, {
        ...headers,
        ...(reply.status === 204 || reply.status === 304 ? {} : { "Content-Length": 0 }),
        ...reply.headers,
      });
      response.end();
      return;
    case "stream":
      await writeStream(reply, response, headers, log);
      return;
    case "upgrade":
      await writeOneWay(reply, response, headers, signal);
  }
}

/** Writes the response 101 to the socket, and then serves the raw stream. */
export async function writeUpgrade(
  reply: UpgradeReply,
  socket: Duplex,
  headers: Readonly<Record<string, string>>,
  signal: AbortSignal,
): Promise<void> {
  const lines = [
    "HTTP/1.1 101 UPGRADED",
    `Content-Type: ${reply.contentType}`,
    "Connection: Upgrade",
    `Upgrade: ${reply.protocol ?? "tcp"}`,
    ...Object.entries(headers).map(([name, value]) => `${name}: ${value}`),
  ];
  socket.write(`${lines.join("\r\n")}\r\n\r\n`);
  await reply.serve(socket, signal);
  socket.end();
}

/** Writes a chunk and waits while the buffer of the target is full. Resolves with false when the target is closed. */
export async function writeChunk(target: Writable, chunk: Uint8Array | string): Promise<boolean> {
  if (target.destroyed) return false;
  if (target.write(chunk)) return true;
  await new Promise<void>((resolve) => {
    const done = () => {
      target.off("drain", done).off("close", done).off("error", done);
      resolve();
    };
    target.on("drain", done).on("close", done).on("error", done);
  });
  return !target.destroyed;
}

async function writeStream(
  reply: StreamReply,
  response: ServerResponse,
  headers: Readonly<Record<string, string>>,
  log: Logger,
): Promise<void> {
  response.writeHead(reply.status, {
    ...headers,
    "Content-Type": reply.contentType,
    ...reply.headers,
  });
  response.flushHeaders();
  try {
    for await (const chunk of reply.chunks) {
      if (!(await writeChunk(response, chunk))) return;
    }
    response.end();
  } catch (error) {
    // The status is already sent, so only a broken connection can tell the client that the body is incomplete.
    log.debug({ err: error }, "response stream failed");
    response.destroy();
  }
}

// A client that did not ask for an upgrade gets the output, but cannot send input.
async function writeOneWay(
  reply: UpgradeReply,
  response: ServerResponse,
  headers: Readonly<Record<string, string>>,
  signal: AbortSignal,
): Promise<void> {
  response.writeHead(200, { ...headers, "Content-Type": reply.contentType });
  response.flushHeaders();
  const output = new PassThrough();
  output.pipe(response);
  // The input side is empty.
  const pipe = duplexOf(Readable.from([]), output);
  await reply.serve(pipe, signal);
  pipe.end();
}
