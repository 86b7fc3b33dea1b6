import { once } from "node:events";
import { createServer, type IncomingHttpHeaders, type ServerHttp2Stream } from "node:http2";
import type { Duplex } from "node:stream";
import {
  ClusterError,
  errorMessage,
  invalidArgument,
  isClusterError,
} from "../../../base/errors.ts";
import { toGrpcError } from "../../../rpc/status.ts";
import { frame, grpcHeaders, unframe } from "./frames.ts";

/** A call with one request. */
export interface Call {
  readonly request: Buffer;
  readonly headers: IncomingHttpHeaders;
  /** Aborted when the call has ended or the client has cancelled it. */
  readonly signal: AbortSignal;
}

/** Answers a call with one message, or with a stream of them. */
export type Method = (call: Call) => Promise<Uint8Array> | AsyncIterable<Uint8Array>;

/** The limit of concurrent calls per connection. A build uses three, and Compose starts all its builds at once. */
const callsMax = 1024;
/** Longer error messages are truncated, because they are sent in a header. */
const errorLengthMax = 4000;

/** Serves gRPC on a connection, with the methods by their paths. Resolves when the connection has closed. */
export async function serveCalls(
  socket: Duplex,
  methods: ReadonlyMap<string, Method>,
): Promise<void> {
  if (socket.destroyed) return;
  const server = createServer({ settings: { maxConcurrentStreams: callsMax } });
  server.on(
    "stream",
    (stream: ServerHttp2Stream, headers) => void handleCall(stream, headers, methods),
  );
  const closed = new Promise((resolve) => socket.once("close", resolve));
  // The API's sockets allow half-open connections, so turn that off. Claim ALPN "h2", because Node rejects a TLS socket
  // that did not negotiate HTTP/2.
  server.emit("connection", Object.assign(socket, { allowHalfOpen: false, alpnProtocol: "h2" }));
  await closed;
}

async function handleCall(
  stream: ServerHttp2Stream,
  headers: IncomingHttpHeaders,
  methods: ReadonlyMap<string, Method>,
): Promise<void> {
  const ended = new AbortController();
  const { signal } = ended;
  const onEnd = (): void => ended.abort(new ClusterError("CANCELLED", "the client has left"));
  stream.on("error", onEnd).on("aborted", onEnd).on("close", onEnd);
  let trailers: Record<string, string | number> = { "grpc-status": 0 };
  stream.once("wantTrailers", () => {
    if (!stream.destroyed) stream.sendTrailers(trailers);
  });
  try {
    stream.respond(grpcHeaders, { waitForTrailers: true });
    const path = headers[":path"] ?? "";
    const method = methods.get(path);
    if (method === undefined) {
      throw new ClusterError("UNIMPLEMENTED", `Skep does not have BuildKit's method ${path}`);
    }
    const result = method({ request: await readRequest(stream), headers, signal });
    for await (const message of result instanceof Promise ? [await result] : result) {
      signal.throwIfAborted();
      if (!stream.write(frame(message))) await once(stream, "drain", { signal });
    }
  } catch (error) {
    // Use code 2 (UNKNOWN), because clients prefix the error message with the name of any other code.
    const code = isClusterError(error, "UNIMPLEMENTED") ? toGrpcError(error).code : 2;
    // The round trip through a Buffer replaces a surrogate pair cut in half, on which `encodeURIComponent` would throw.
    const text = String(Buffer.from(errorMessage(error).slice(0, errorLengthMax)));
    trailers = { "grpc-status": code, "grpc-message": encodeURIComponent(text) };
  }
  stream.resume().end();
}

async function readRequest(stream: ServerHttp2Stream): Promise<Buffer> {
  for await (const message of unframe(stream.iterator({ destroyOnReturn: false }))) return message;
  throw invalidArgument("the call has no request");
}
