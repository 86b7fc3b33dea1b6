import { once } from "node:events";
import {
  connect,
  createServer,
  type IncomingHttpHeaders,
  type ServerHttp2Stream,
} from "node:http2";
import type { Socket } from "node:net";
import { ClientCall } from "../../../src/builder/buildkit/grpc/client-call.ts";
import { frame, grpcHeaders, unframe } from "../../../src/builder/buildkit/grpc/frames.ts";
import { messages } from "../../../src/builder/buildkit/messages.ts";
import type { FileEntryInput } from "../../../src/gen/skep/buildkit/FileEntry.ts";
import type { FilePacketInput } from "../../../src/gen/skep/buildkit/FilePacket.ts";
import type { JobRequestInput } from "../../../src/gen/skep/buildkit/JobRequest.ts";

/** An entry that the client lists. `content` is sent whatever size the entry claims. */
export interface OfferedFile extends Omit<FileEntryInput, "path"> {
  readonly path: string | Buffer;
  readonly content?: string;
}

/** Opens an upgraded connection to the API. Rejects with the response if it is refused. */
export async function upgrade(dial: () => Socket, path: string, sessionId = ""): Promise<Socket> {
  const socket = dial();
  const headers = ["Host: localhost", "Connection: Upgrade", "Upgrade: h2c"];
  socket.write(
    [
      `POST ${path} HTTP/1.1`,
      ...headers,
      `X-Docker-Expose-Session-Uuid: ${sessionId}`,
      "",
      "",
    ].join("\r\n"),
  );
  await once(socket, "readable");
  const bytes: Buffer = socket.read();
  if (!String(bytes).startsWith("HTTP/1.1 101")) {
    socket.destroy();
    throw new Error(String(bytes));
  }
  socket.unshift(bytes.subarray(bytes.indexOf("\r\n\r\n") + 4));
  return socket;
}

/** Builds as a minimal client of BuildKit, and returns the facts about the image. */
export async function buildKitBuild(
  dial: () => Socket,
  job: JobRequestInput,
  folders: Readonly<Record<string, readonly OfferedFile[]>>,
): Promise<Record<string, string>> {
  const id = crypto.randomUUID();
  const session = await upgrade(dial, "/session", id);
  createServer()
    .on(
      "stream",
      (stream: ServerHttp2Stream, headers) =>
        void sendFolder(stream, headers, folders).catch(() => {}),
    )
    .emit("connection", Object.assign(session, { alpnProtocol: "h2" }));
  const socket = await upgrade(dial, "/grpc");
  const control = connect("http://localhost", { createConnection: () => socket });
  try {
    const call = new ClientCall(control, "/moby.buildkit.v1.Control/Solve", {});
    call.send(messages.jobRequest.encode({ id, sessionId: id, frontend: "dockerfile.v0", ...job }));
    call.endSending();
    return messages.jobResult.decode((await call.receive()) ?? Buffer.alloc(0)).facts;
  } finally {
    control.destroy();
    session.destroy();
  }
}

async function sendFolder(
  stream: ServerHttp2Stream,
  headers: IncomingHttpHeaders,
  folders: Readonly<Record<string, readonly OfferedFile[]>>,
): Promise<void> {
  const files = folders[String(headers["dir-name"])] ?? [];
  const send = (packet: FilePacketInput) => stream.write(frame(messages.filePacket.encode(packet)));
  stream.on("error", () => {}).respond(grpcHeaders);
  for (const { path, content = "", ...entry } of files) {
    send({ entry: { mode: 0o644, sizeBytes: content.length, ...entry, path: Buffer.from(path) } });
  }
  send({});
  for await (const bytes of unframe(stream)) {
    const { index } = messages.filePacket.decode(bytes);
    const data = Buffer.from(files[index]?.content ?? "");
    if (data.length > 0) send({ kind: "CONTENT", index, data });
    send({ kind: "CONTENT", index });
  }
}
