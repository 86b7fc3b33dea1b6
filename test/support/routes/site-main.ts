// A web application for the tests of routes. It runs in a container, and imports only what Node brings.
import { createHash } from "node:crypto";
import { appendFileSync } from "node:fs";
import { createServer } from "node:http";
import { createServer as createHttp2Server, type ServerHttp2Stream } from "node:http2";
import { hostname } from "node:os";

const { VERSION: version = "1", PORT: port = "8000", DELAY_MS: delayMs = "0" } = process.env;
const pauseMs = 10_000;
let isFailing = false;

const server = createServer(
  { keepAliveTimeout: 600_000, maxHeaderSize: 65_536 },
  (request, answer) => {
    const { method, url = "", headers } = request;
    if (url === "/echo") return void request.pipe(answer);
    if (url === "/sink") return void request.resume().on("end", () => answer.end());
    if (url === "/pause")
      return void answer.write("first", () => setTimeout(() => answer.end(", last"), pauseMs));
    if (method === "POST") appendFileSync("/shared/posts", `${url}\n`);
    if (url.startsWith("/crash")) return void request.socket.destroy();
    const seen = url.includes("headers") ? { headers } : {};
    if (isFailing) answer.statusCode = 500;
    answer.end(JSON.stringify({ version, task: hostname(), ...seen }));
  },
);

// After the handshake of a websocket, it returns all bytes as they are.
server.on("upgrade", ({ headers }, socket) => {
  const key = `${headers["sec-websocket-key"]}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`;
  const accept = createHash("sha1").update(key).digest("base64");
  socket.write(
    `HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: ${accept}\r\n\r\n`,
  );
  socket.on("error", () => {}).pipe(socket);
});

// Like a streaming method of gRPC, this returns each message at once, and ends with trailers.
const grpc = createHttp2Server().on("stream", (stream: ServerHttp2Stream) => {
  stream.respond({ "content-type": "application/grpc" }, { waitForTrailers: true });
  stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
  stream.on("error", () => {}).pipe(stream);
});

setTimeout(() => {
  server.listen(Number(port));
  grpc.listen(9000);
}, Number(delayMs));

// Each of these signals begins or ends a fault.
process.on("SIGUSR2", () => {
  isFailing = !isFailing;
});
process.on("SIGHUP", () => {
  if (server.listening) server.close().closeAllConnections();
  else server.listen(Number(port));
});

// Many programs end at once, whatever they are doing.
process.on("SIGTERM", () => process.exit(0));
