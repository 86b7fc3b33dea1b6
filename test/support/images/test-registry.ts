import { once } from "node:events";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import {
  createServer,
  type IncomingMessage,
  type RequestListener,
  request,
  type Server,
  type ServerResponse,
} from "node:http";
import { createServer as createTlsServer, type ServerOptions } from "node:https";
import type { AddressInfo, Socket } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { TLSSocket } from "node:tls";
import { runCommand } from "../../../src/base/command.ts";
import { inNetworkNamespace } from "../../../src/base/kernel/linux.ts";
import type { TestHost } from "../cluster/test-hosts.ts";
import { until } from "../until.ts";

/** Debian's docker-registry on a unix socket, and the servers that a test puts in front of it. */
export class TestRegistry {
  readonly #host: TestHost;
  readonly #side: "host" | "test";
  readonly #servers: Server[] = [];
  readonly #sockets: Socket[] = [];

  private constructor(host: TestHost, side: "host" | "test") {
    this.#host = host;
    this.#side = side;
  }

  /** The registry ends with the host. `side` tells whether servers listen on the host, or on this process's loopback. */
  static async start(host: TestHost, side: "host" | "test"): Promise<TestRegistry> {
    const file = join(host.stateDir, "registry.yml");
    const addr = join(host.stateDir, "registry.sock");
    const storage = { filesystem: { rootdirectory: join(host.stateDir, "registry") } };
    writeFileSync(file, JSON.stringify({ version: 0.1, storage, http: { net: "unix", addr } }));
    host.spawn("docker-registry", ["serve", file], { stdio: "ignore" });
    await until("the registry's socket", 30_000, async () => existsSync(addr));
    return new TestRegistry(host, side);
  }

  /** Lets the registry answer a request. */
  readonly forward = (incoming: IncomingMessage, answer: ServerResponse): void => {
    const headers = {
      ...incoming.headers,
      "x-forwarded-proto": incoming.socket instanceof TLSSocket ? "https" : "http",
    };
    const socketPath = join(this.#host.stateDir, "registry.sock");
    const outgoing = request(
      { socketPath, method: incoming.method, path: incoming.url, headers, agent: false },
      (response) => {
        // Headers that the test has set take precedence.
        answer.writeHead(response.statusCode ?? 502, {
          ...response.headers,
          ...answer.getHeaders(),
        });
        pipeline(response, answer, () => {});
      },
    );
    outgoing.on("error", () => answer.destroy());
    pipeline(incoming, outgoing, () => {});
  };

  /** Starts a server, by default one that forwards everything. */
  async serve(
    listener: RequestListener = this.forward,
    tls?: ServerOptions,
  ): Promise<{ address: string; port: number; server: Server }> {
    const server = tls === undefined ? createServer(listener) : createTlsServer(tls, listener);
    this.#servers.push(server);
    server.on("connection", (socket: Socket) => this.#sockets.push(socket));
    // Without an address, `listen` creates its socket before it returns.
    if (this.#side === "host")
      inNetworkNamespace(join("/run/netns", this.#host.name), () => server.listen(0));
    else server.listen(0, "127.0.0.1");
    await once(server, "listening");
    const { port } = server.address() as AddressInfo;
    return { address: `127.0.0.1:${port}`, port, server };
  }

  /** Makes a self-signed certificate for servers and clients. `names` is like "DNS:a.test,IP:10.0.0.1". */
  async certificate(names: string): Promise<{ cert: string; key: string }> {
    const [cert, key] = [
      join(this.#host.stateDir, "cert.pem"),
      join(this.#host.stateDir, "key.pem"),
    ];
    const args =
      "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test".split(" ");
    await runCommand("openssl", [
      ...args,
      "-addext",
      `subjectAltName=${names}`,
      "-out",
      cert,
      "-keyout",
      key,
    ]);
    return { cert: readFileSync(cert, "utf8"), key: readFileSync(key, "utf8") };
  }

  /** Writes a file to the certs.d in the host's folder. */
  addToCertsFolder(registry: string, name: string, pem: string): void {
    const folder = join(this.#host.stateDir, "certs.d", registry);
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, name), pem);
  }

  close(): void {
    for (const server of this.#servers) server.close();
    for (const socket of this.#sockets) socket.destroy();
  }
}

/** The Authorization header for "user:password". */
export function basic(login: string): string {
  return `Basic ${Buffer.from(login).toString("base64")}`;
}
