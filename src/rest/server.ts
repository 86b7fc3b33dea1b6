import { once } from "node:events";
import { rmSync } from "node:fs";
import {
  createServer,
  type IncomingMessage,
  type Server,
  type ServerResponse,
  STATUS_CODES,
} from "node:http";
import type { AddressInfo } from "node:net";
import { type Duplex, Readable } from "node:stream";
import { linkPath, linkProtocol } from "../api/wire/link.ts";
import type { Clock } from "../base/clock.ts";
import { ClusterError, isClusterError } from "../base/errors.ts";
import { listenAt } from "../base/kernel/unix-listener.ts";
import type { Logger } from "../base/log.ts";
import type { Audit } from "./access/audit.ts";
import { Callers } from "./access/caller.ts";
import { commonHeaders, type RestApp } from "./app.ts";
import type { Reply, UpgradeReply } from "./http/reply.ts";
import { readUpgradeBody } from "./http/upgrade-body.ts";
import { writeReply, writeUpgrade } from "./http/write-reply.ts";
import { ProxyPolls } from "./proxy-polls.ts";
import { serveLink } from "./serve-link.ts";
import { type ApiTls, createTlsServer } from "./tls-server.ts";

/** An address that the server listens on. */
export type ListenAddress =
  | {
      readonly kind: "unix";
      readonly path: string;
      /** From `listenAt`, if the socket exists already. */
      readonly fd?: number | undefined;
      /** Marks the socket for ssh logins. Each connection must name an ssh key, and gets only that key's rights. */
      readonly isForKeys?: boolean;
    }
  | {
      readonly kind: "tcp";
      readonly host: string;
      readonly port: number;
      readonly tls?: ApiTls | undefined;
    };

export interface RestServerDeps {
  readonly app: RestApp;
  readonly clock: Clock;
  readonly log: Logger;
  readonly audit?: Audit | undefined;
}

/** Serves a RestApp over HTTP or HTTPS on unix sockets and TCP ports. */
export class RestServer {
  readonly #deps: RestServerDeps;
  readonly #servers: Server[] = [];
  readonly #socketFiles: string[] = [];
  /**
   * Connections that the HTTP servers may not track: upgraded connections, and TLS connections during the handshake.
   */
  readonly #rawSockets = new Set<Duplex>();
  readonly #callers = new Callers();
  /**
   * For each channel of a multiplexed connection (a link), the function that notifies its client of a new role or
   * managers.
   */
  readonly #announcers = new WeakMap<Duplex, () => void>();
  #channelServer: Server | undefined;
  readonly #polls: ProxyPolls;
  readonly #stopping = new AbortController();

  constructor(deps: RestServerDeps) {
    this.#deps = deps;
    this.#polls = new ProxyPolls(deps.clock);
  }

  /**
   * Starts to listen. It replaces a stale socket file; FAILED_PRECONDITION when another process listens
   * there. Resolves with the TCP port, or 0 for unix sockets.
   */
  async listen(address: ListenAddress): Promise<number> {
    const server = this.#configureServer(this.#createServer(address));
    if (address.kind === "unix" && address.isForKeys)
      server.prependListener("connection", (socket) => this.#callers.awaitKey(socket));
    if (address.kind === "unix")
      server.listen({ fd: address.fd ?? (await listenAt(address.path)) });
    else server.listen(address.port, address.host);
    await once(server, "listening");
    this.#servers.push(server);
    if (address.kind === "unix") {
      this.#socketFiles.push(address.path);
      return 0;
    }
    return (server.address() as AddressInfo).port;
  }

  /** Resolves when `stop` would not interrupt Traefik in the middle of its series of polling requests. */
  waitForPollGap(): Promise<void> {
    return this.#polls.waitForPollGap();
  }

  /** Refuses new connections, ends streams, and closes the remaining connections after `graceMs`. */
  async stop(graceMs = 2000): Promise<void> {
    this.#stopping.abort(new ClusterError("CANCELLED", "the daemon is stopping"));
    for (const path of this.#socketFiles.splice(0)) rmSync(path, { force: true });
    const closed = this.#servers.map(
      (server) => new Promise<void>((resolve) => server.close(() => resolve())),
    );
    for (const server of this.#servers) server.closeIdleConnections();
    const timer = this.#deps.clock.setTimer(graceMs, () => {
      for (const server of this.#servers) server.closeAllConnections();
      for (const socket of this.#rawSockets) socket.destroy();
    });
    await Promise.all(closed);
    timer.cancel();
    for (const socket of this.#rawSockets) socket.destroy();
    this.#servers.length = 0;
  }

  #configureServer(server: Server): Server {
    server.on("clientError", respondToMalformedRequest);
    server.on("request", (request, response) => void this.#onRequest(request, response));
    server.on("upgrade", (request, socket, head) => void this.#onUpgrade(request, socket, head));
    // Requests for logs, events and waits have no time limit.
    server.requestTimeout = 0;
    server.headersTimeout = 30_000;
    // Like dockerd. With a timeout, a client could reuse a connection at the moment the server closes it.
    server.keepAliveTimeout = 0;
    return server;
  }

  #serveLink({ socket }: IncomingMessage, head: Buffer, stopping: AbortSignal): void {
    const caller = this.#callers.of(socket);
    serveLink(socket, head, {
      clock: this.#deps.clock,
      stopping,
      linkStatus: () => this.#deps.app.linkStatus(caller),
      serve: (channel, announce) => {
        this.#callers.inherit(channel, caller);
        this.#announcers.set(channel, announce);
        this.#channelServer ??= this.#configureServer(
          createServer({ maxHeaderSize: headerBytesMax }),
        );
        this.#channelServer.emit("connection", channel);
      },
    });
  }

  #createServer(address: ListenAddress): Server {
    const options = { maxHeaderSize: headerBytesMax };
    if (address.kind === "unix" || address.tls === undefined) return createServer(options);
    return createTlsServer(address.tls, options, this.#deps).on("connection", (socket) => {
      this.#rawSockets.add(socket);
      socket.on("close", () => this.#rawSockets.delete(socket));
    });
  }

  async #onRequest(request: IncomingMessage, response: ServerResponse): Promise<void> {
    this.#polls.trackRequest(request, response);
    const disconnected = new AbortController();
    const onEnd = (): void => disconnected.abort(clientDisconnected());
    response.on("close", onEnd).on("error", onEnd);
    // A pipelined response has no socket until its turn, and Node does not close it if the client leaves before.
    if (response.socket === null) {
      const socket = request.socket.setMaxListeners(0).once("close", onEnd);
      response.once("close", () => socket.off("close", onEnd));
    }
    const signal = AbortSignal.any([disconnected.signal, this.#stopping.signal]);
    try {
      // A request that only selects the connection's user is answered here, without the app.
      const reply =
        this.#callers.handleAssumeUser(request) ?? (await this.#handle(request, request, signal));
      if (disconnected.signal.aborted) return;
      this.#announcers.get(request.socket)?.();
      await writeReply(reply, response, commonHeaders, signal, this.#deps.log);
    } catch (error) {
      this.#deps.log.warn({ err: error }, "response could not be written");
      response.destroy();
    } finally {
      this.#drainRequest(request);
    }
  }

  #handle(request: IncomingMessage, body: Readable, signal: AbortSignal): Promise<Reply> {
    const { method = "GET", url = "/", socket } = request;
    const [headers, caller] = [flatHeaders(request), this.#callers.of(socket)];
    return this.#deps.app.handle({ method, url, headers, body, caller, signal });
  }

  // Most clients read the response only after sending the whole request, so the rest is read and discarded, with a time
  // limit.
  #drainRequest(request: IncomingMessage): void {
    if (request.readableEnded || request.destroyed) return;
    const timer = this.#deps.clock.setTimer(discardMaxMs, () => request.destroy());
    request.once("close", () => timer.cancel());
    request.resume();
  }

  async #onUpgrade(request: IncomingMessage, socket: Duplex, head: Buffer): Promise<void> {
    this.#rawSockets.add(socket);
    const disconnected = new AbortController();
    socket.on("error", () => disconnected.abort(clientDisconnected()));
    socket.on("close", () => {
      this.#rawSockets.delete(socket);
      disconnected.abort(clientDisconnected());
    });
    const signal = AbortSignal.any([disconnected.signal, this.#stopping.signal]);
    try {
      const wantsLink = request.url === linkPath && request.headers.upgrade === linkProtocol;
      const isInsideLink = this.#announcers.has(request.socket);
      if (wantsLink && !isInsideLink) return this.#serveLink(request, head, signal);
      const body = await readUpgradeBody(request, socket, head);
      const reply = await this.#handle(
        request,
        Readable.from(body.length === 0 ? [] : [body]),
        signal,
      );
      if (reply.kind === "upgrade") await writeUpgrade(reply, socket, commonHeaders, signal);
      else writePlain(reply, socket);
    } catch (error) {
      this.#deps.log.debug({ err: error }, "upgraded connection failed");
      if (isClusterError(error, "INVALID_ARGUMENT")) {
        writePlain({ kind: "json", status: 413, body: { message: error.message } }, socket);
      } else socket.destroy();
    }
  }
}

/** Limit for the request line and headers, which contain filters and credentials. It is the same as dockerd's. */
const headerBytesMax = 1024 * 1024;
/** Time limit for reading the rest of a request after its response. */
const discardMaxMs = 60_000;

// Node's own response has no error message.
function respondToMalformedRequest(error: NodeJS.ErrnoException, socket: Duplex): void {
  if (!socket.writable || error.code === "ECONNRESET") {
    socket.destroy();
    return;
  }
  const [status, message] = describeClientError(error);
  const text = `${JSON.stringify({ message })}\n`;
  socket.end(
    `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nContent-Type: application/json\r\n` +
      `Content-Length: ${Buffer.byteLength(text)}\r\nConnection: close\r\n\r\n${text}`,
  );
}

function describeClientError(error: NodeJS.ErrnoException): [status: number, message: string] {
  if (error.code === "HPE_HEADER_OVERFLOW") {
    return [
      431,
      `the request line and headers are larger than ${headerBytesMax} bytes; send fewer or shorter parameters`,
    ];
  }
  if (error.code === "ERR_HTTP_REQUEST_TIMEOUT")
    return [408, "the headers of the request did not arrive in time"];
  return [400, `the HTTP request is malformed: ${error.message}`];
}

function clientDisconnected(): ClusterError {
  return new ClusterError("CANCELLED", "the client closed the connection");
}

function flatHeaders(request: IncomingMessage): Record<string, string | undefined> {
  return Object.fromEntries(
    Object.entries(request.headers).map(([name, value]) => [
      name,
      Array.isArray(value) ? value.join(", ") : value,
    ]),
  );
}

// Sends an ordinary response, such as an error, to a client that asked for an upgrade, and closes the connection.
function writePlain(reply: Exclude<Reply, UpgradeReply>, socket: Duplex): void {
  const text = reply.kind === "json" ? `${JSON.stringify(reply.body)}\n` : "";
  const status = reply.kind === "stream" ? 500 : reply.status;
  const lines = [
    `HTTP/1.1 ${status} ${status < 400 ? "OK" : "Error"}`,
    ...Object.entries(commonHeaders).map(([name, value]) => `${name}: ${value}`),
    "Content-Type: application/json",
    `Content-Length: ${Buffer.byteLength(text)}`,
    "Connection: close",
  ];
  socket.end(`${lines.join("\r\n")}\r\n\r\n${text}`);
}
