import { once } from "node:events";
import { connect, createServer, type Http2Server, type ServerHttp2Stream } from "node:http2";
import { Duplex } from "node:stream";
import protobuf from "protobufjs";

const grpcHeaders = { "content-type": "application/grpc" };
const chunkBytes = 32 * 1024;

/**
 * A server with as much of BuildKit's gRPC interface as `buildx build --load` needs. It builds nothing: it answers one
 * build by sending `archive` to the client, and all other calls with an empty message.
 */
export function standInBuildKit(archive: Buffer): Http2Server {
  const server = createServer();
  const exported = once(server, "exported");
  return server.on("stream", async (stream: ServerHttp2Stream, headers) => {
    const method = headers[":path"] ?? "";
    stream.on("error", () => {});
    stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
    stream.respond(grpcHeaders, { waitForTrailers: true });
    if (method.endsWith("Control/Session")) {
      stream.on("end", () => stream.end());
      const session = connect("http://localhost", { createConnection: () => tunnel(stream) });
      session.on("error", () => {});
      if (!String(headers["x-docker-expose-session-grpc-method"]).includes("FileSend")) return;
      const copy = session.request({
        ...grpcHeaders,
        ":method": "POST",
        ":path": "/moby.filesync.v1.FileSend/DiffCopy",
      });
      for (let start = 0; start < archive.length; start += chunkBytes) {
        copy.write(bytesMessage(archive.subarray(start, start + chunkBytes)));
      }
      await once(copy.end().resume(), "close");
      server.emit("exported");
      return;
    }
    let request = "";
    await once(
      stream.on("data", (bytes) => {
        request += bytes;
      }),
      "end",
    );
    // Only the build names the exporter "docker". An earlier call of Solve asks for features.
    if (method.endsWith("Control/Solve") && request.includes("docker")) await exported;
    stream.end(Buffer.alloc(5));
  });
}

/** The connection that a session carries in its messages, on which the client is the server. */
function tunnel(stream: ServerHttp2Stream): Duplex {
  const inner = new Duplex({
    read() {},
    write: (bytes: Buffer, _, done) => stream.write(bytesMessage(bytes), done),
  });
  let pending = Buffer.alloc(0);
  stream.on("data", (bytes: Buffer) => {
    pending = Buffer.concat([pending, bytes]);
    while (pending.length >= 5 && pending.length >= 5 + pending.readUInt32BE(1)) {
      const end = 5 + pending.readUInt32BE(1);
      inner.push(protobuf.Reader.create(pending.subarray(6, end)).bytes());
      pending = pending.subarray(end);
    }
  });
  return inner;
}

/** The gRPC frame of a message whose field 1 has these bytes. */
function bytesMessage(bytes: Buffer): Buffer {
  const message = protobuf.Writer.create().uint32(0x0a).bytes(bytes).finish();
  const head = Buffer.alloc(5);
  head.writeUInt32BE(message.length, 1);
  return Buffer.concat([head, message]);
}
