import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { createServer as createHttp2Server } from "node:http2";
import type { Server, Socket } from "node:net";
import { bindInNamespace } from "../../../../src/base/kernel/namespace-socket.ts";
import type { TestHost } from "../../../support/cluster/test-hosts.ts";

/** An application that fails as the path says. It has HTTP/1.1 on the ports 8000 and 8001, and HTTP/2 on 9000. */
export class FaultyTask {
  /** How many requests with another method than GET have arrived. */
  runs = 0;
  /** How many requests wait for an end that never comes. */
  waiting = 0;
  /** How many requests have met the end of a keep-alive. */
  dropped = 0;
  readonly connections = new Set<Socket>();
  readonly #used = new WeakSet<Socket>();
  readonly #servers: Server[] = [];

  constructor(host: TestHost) {
    const options = { keepAliveTimeout: 600_000, maxHeaderSize: 2 ** 20 };
    for (const port of [8000, 8001]) {
      this.#listen(
        host,
        port,
        createServer(options, (request, answer) => this.#answer(request, answer)),
      );
    }
    const http2 = createHttp2Server((request, answer) => {
      if (request.method === "GET") return void answer.end();
      this.runs += 1;
      if (request.url === "/refuse")
        return void request.stream.respond({ "grpc-status": "5" }, { endStream: true });
      if (request.url !== "/close") return void request.pipe(answer);
      for (const socket of this.connections) socket.destroy();
    });
    this.#listen(host, 9000, http2);
  }

  close(): void {
    for (const server of this.#servers) server.close();
    for (const socket of this.connections) socket.destroy();
  }

  #listen(host: TestHost, port: number, server: Server): void {
    server.on("connection", (socket) => {
      this.connections.add(socket.on("close", () => this.connections.delete(socket)));
    });
    const fd = bindInNamespace(`/run/netns/${host.name}`, "tcp", "127.0.0.1", port);
    this.#servers.push(server.listen({ fd }));
  }

  #answer(request: IncomingMessage, answer: ServerResponse): void {
    const { url = "", method, socket, headers } = request;
    // This is what a request meets that arrives just as the keep-alive ends.
    if (url === "/expired" && this.#used.has(socket)) {
      this.dropped += 1;
      socket.destroy();
      return;
    }
    this.#used.add(socket);
    if (method !== "GET") this.runs += 1;
    if (url === "/echo") request.pipe(answer);
    else if (url === "/unread") socket.destroy();
    else
      request.resume().on("end", () => {
        if (url === "/close") socket.destroy();
        else if (url === "/reset") socket.resetAndDestroy();
        else if (url === "/break") answer.write("half", () => socket.end());
        else if (url === "/hang" || url === "/pause") {
          if (url === "/pause") answer.write("first");
          this.waiting += 1;
          answer.on("close", () => {
            this.waiting -= 1;
          });
        } else answer.setHeader("content-type", "text/plain").end(JSON.stringify(headers));
      });
  }
}
