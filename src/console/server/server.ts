import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import type { Duplex } from "node:stream";
import { type WebSocket, WebSocketServer } from "ws";
import { reasonHeader } from "../../api/syntax/reasons/kinds.ts";
import type { ApiClient } from "../../client/connection/client.ts";
import { ApiError } from "../../client/routes/api-error.ts";
import { LoginKeys, originProblem } from "./access.ts";
import type { Asset } from "./assets.ts";
import { ClusterFeed } from "./cluster-feed.ts";
import { readJson, sendJson } from "./json-body.ts";
import { forwardToApi } from "./proxy.ts";
import { type RequestSession, requestSession } from "./request-session.ts";
import { errorResponseOf } from "./route.ts";
import { jsonRoutes, socketRoutes } from "./routes.ts";

/** Larger bodies and WebSocket messages are refused. */
const bodyBytesMax = 4 * 1024 * 1024;
const keyBytesMax = 1024;
/** Further connections are closed at once. */
const connectionsMax = 512;

const securityHeaders = {
  // xterm.js creates style elements. They can load nothing, because all other sources are restricted.
  "Content-Security-Policy":
    "default-src 'none'; script-src 'self'; style-src 'self' 'unsafe-inline'; img-src 'self'; " +
    "font-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  "Cross-Origin-Opener-Policy": "same-origin",
  "Cross-Origin-Resource-Policy": "same-origin",
  "X-Content-Type-Options": "nosniff",
  "Referrer-Policy": "same-origin",
  "Cache-Control": "no-store",
};

/** Serves the console's page on loopback, and connects it to one daemon. */
export class ConsoleServer {
  readonly #client: ApiClient;
  readonly #assets: ReadonlyMap<string, Asset>;
  readonly #feed: ClusterFeed;
  readonly #keys = new LoginKeys();
  readonly #http = createServer();
  readonly #sockets = new WebSocketServer({ noServer: true, maxPayload: bodyBytesMax });

  constructor(client: ApiClient, assets: ReadonlyMap<string, Asset>) {
    this.#client = client;
    this.#assets = assets;
    this.#feed = new ClusterFeed(client);
    this.#http.maxConnections = connectionsMax;
    this.#http.on("upgrade", (request, socket, head) => this.#upgrade(request, socket, head));
    this.#http.on("request", (request, response) => {
      const disconnected = new AbortController();
      response.on("close", () => {
        if (!response.writableFinished) disconnected.abort();
      });
      const session = requestSession(client, disconnected.signal);
      this.#handleRequest(request, response, session).catch((error: unknown) =>
        sendError(response, error, session),
      );
    });
  }

  /** Port 0 selects a free port. */
  async listen(port: number): Promise<void> {
    await once(this.#http.listen(port, "127.0.0.1"), "listening");
  }

  get port(): number {
    return (this.#http.address() as AddressInfo).port;
  }

  /** A single-use login URL. The key is in the fragment, which browsers never send to servers or proxies. */
  newAddress(): string {
    return `http://127.0.0.1:${this.port}/#key=${this.#keys.issue()}`;
  }

  close(): void {
    this.#feed.close();
    for (const socket of this.#sockets.clients) socket.terminate();
    this.#http.close().closeAllConnections();
  }

  async #handleRequest(
    request: IncomingMessage,
    response: ServerResponse,
    session: RequestSession,
  ): Promise<void> {
    const { headers, url = "/" } = request;
    for (const [name, value] of Object.entries(securityHeaders)) response.setHeader(name, value);
    const problem = originProblem(headers);
    if (problem !== undefined) throw new ApiError(403, problem);
    const asset = this.#assets.get(url.replace(/\?.*/, ""));
    if (asset !== undefined) return sendAsset(request, response, asset);
    if (url === "/console/login") {
      const key = await readJson(request, keyBytesMax);
      const token = typeof key === "string" ? this.#keys.redeem(key) : undefined;
      if (token === undefined) throw new ApiError(401, "This key is wrong or has been used.");
      return sendJson(response, 200, token);
    }
    if (!this.#keys.accepts(headers.authorization?.replace(/^Bearer /, "") ?? "")) {
      throw new ApiError(401, 'Open the address that "skep dashboard" has printed.');
    }
    await this.#handleAuthenticated(request, response, session);
  }

  async #handleAuthenticated(
    request: IncomingMessage,
    response: ServerResponse,
    session: RequestSession,
  ): Promise<void> {
    const { method, url = "/" } = request;
    // Lets the page check that its token is still valid.
    if (url === "/console/session") return sendJson(response, 200, {});
    const body = await readJson(request, bodyBytesMax);
    const call = { client: this.#client, session, body, signal: session.interrupted };
    const route = method === "POST" ? jsonRoutes[url] : undefined;
    if (route !== undefined) sendJson(response, 200, withMessages(await route(call), session));
    else if (url.startsWith("/api/"))
      await forwardToApi(method, url.slice("/api".length), call, response);
    else throw new ApiError(404, `The console has no ${method} ${url}.`);
    if (method !== "GET") this.#feed.refresh();
  }

  #upgrade(request: IncomingMessage, connection: Duplex, head: Buffer): void {
    connection.on("error", () => connection.destroy());
    // The list of subprotocols is the only header that a page can set for a WebSocket.
    const token = request.headers["sec-websocket-protocol"]?.replace(/^skep, */, "") ?? "";
    if (originProblem(request.headers) !== undefined || !this.#keys.accepts(token)) {
      connection.end("HTTP/1.1 403 Forbidden\r\n\r\n", () => connection.destroy());
      return;
    }
    this.#sockets.handleUpgrade(request, connection, head, (socket) => {
      void this.#serveSocket(socket, request.url ?? "/");
    });
  }

  async #serveSocket(socket: WebSocket, url: string): Promise<void> {
    const closed = new AbortController();
    socket.on("close", () => closed.abort()).on("error", () => socket.terminate());
    const session = requestSession(this.#client, closed.signal);
    try {
      const { pathname, searchParams: query } = new URL(url, "http://localhost");
      const call = { client: this.#client, session, query, socket, signal: closed.signal };
      const route = socketRoutes[pathname];
      if (route !== undefined) await route(call);
      else if (pathname === "/console/cluster") await this.#feed.serve(call);
      else throw new ApiError(404, `The console has no WebSocket ${pathname}.`);
    } catch (error) {
      socket.send(JSON.stringify(errorResponseOf(error, session)));
    }
    socket.close(1000); // Normal closure.
  }
}

function sendError(response: ServerResponse, error: unknown, session: RequestSession): void {
  if (response.headersSent) return void response.destroy();
  const { status, ...body } = errorResponseOf(error, session);
  if (error instanceof ApiError && error.reason) response.setHeader(reasonHeader, error.reason);
  sendJson(response, status, withMessages(body, session));
}

function withMessages(result: unknown = {}, session: RequestSession): unknown {
  const Messages = session.messages();
  const isObject = typeof result === "object" && !Array.isArray(result);
  return isObject && Messages.length > 0 ? { ...result, Messages } : result;
}

function sendAsset({ headers }: IncomingMessage, response: ServerResponse, asset: Asset): void {
  const gzip = headers["accept-encoding"]?.includes("gzip") === true;
  if (gzip) response.setHeader("Content-Encoding", "gzip");
  response.setHeader("Content-Type", asset.type).end(gzip ? asset.gzipped : asset.bytes);
}
