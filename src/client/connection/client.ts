import type { ClientRequest, IncomingMessage } from "node:http";
import type { Duplex, Readable, Writable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { reasonHeader } from "../../api/syntax/reasons/kinds.ts";
import { buildSessionPath } from "../../api/wire/build-session.ts";
import { decodeWarnings, warningHeader } from "../../api/wire/warning-header.ts";
import { ClusterError, errnoCode } from "../../base/errors.ts";
import { Api, type Ref } from "../routes/api.ts";
import { ApiError } from "../routes/api-error.ts";
import { type Extras, type Query, type RequestParts, withQuery } from "../routes/caller.ts";
import { type Address, type Endpoint, parseAddress, type TlsSettings } from "./endpoint.ts";
import { openTransport } from "./open-transport.ts";
import { permissionDeniedText } from "./permission-denied.ts";
import type { Transport } from "./transport.ts";

export type CallOptions = RequestParts<Readable>;
export type CommandStreams = { readonly input: NodeJS.WritableStream; readonly output: Readable };

/** A client of the Docker Engine API, over a unix socket, TCP, TLS or ssh. */
export class ApiClient extends Api<Promise<IncomingMessage>, Readable> {
  readonly #host: string;
  readonly #address: Address;
  readonly #tls: TlsSettings | undefined;
  #transport: Transport | undefined;
  #endpoint: Endpoint | undefined;

  /** Takes the parts of an Endpoint, and a transport if not the usual one. Throws INVALID_ARGUMENT for a malformed `host`. */
  constructor(host: string, tls?: TlsSettings, transport?: Transport) {
    super();
    this.#transport = transport;
    this.#address = parseAddress(host);
    this.#tls = tls;
    this.#host = host;
  }

  /** The client of a command. That of a stored context is `ApiClient.of({ ...context, context: name })`. */
  static of(endpoint: Endpoint): ApiClient {
    const client = new ApiClient(endpoint.host, endpoint.tls);
    client.#endpoint = endpoint;
    return client;
  }

  /** Where this client leads. If it has a `cluster`, no other swarm may be founded under its context. */
  get endpoint(): Endpoint {
    return this.#endpoint ?? { host: this.#host, tls: this.#tls };
  }

  get host(): string {
    return this.#host;
  }

  /** A client of the same daemon that shares no connections with this one. */
  separate(): ApiClient {
    return new ApiClient(this.#host, this.#tls);
  }

  async get<T>(path: string, query: Query = {}, extras: Extras = {}): Promise<T> {
    return (await this.#json("GET", path, { ...extras, query })) as T;
  }

  async post<T>(path: string, options: CallOptions = {}): Promise<T> {
    return (await this.#json("POST", path, options)) as T;
  }

  async delete<T>(path: string, query: Query = {}, extras: Extras = {}): Promise<T> {
    return (await this.#json("DELETE", path, { ...extras, query })) as T;
  }

  /** Returns the response as a stream. Aborting the signal ends it. */
  async stream(method: string, path: string, options: CallOptions = {}): Promise<IncomingMessage> {
    const answer = await this.#send(method, path, options);
    if ((answer.statusCode ?? 500) >= 400) throw apiError(answer, await buffer(answer));
    return answer;
  }

  /** Starts the command of an exec or a run, and connects to its standard streams. */
  attach(
    { kind, id }: Ref<"execs" | "runs">,
    body: { Detach?: false; Tty?: boolean } = {},
  ): Promise<CommandStreams> {
    return this.hijack(kind === "execs" ? `/exec/${id}/start` : `/runs/${id}/start`, body);
  }

  /** Upgrades a request to a raw two-way connection. */
  async hijack(path: string, body: unknown): Promise<CommandStreams> {
    const socket = await this.#upgrade(path, "tcp", JSON.stringify(body));
    return { input: socket, output: socket };
  }

  /** Builds an image from an uploaded archive. */
  build(query: URLSearchParams, options: Extras & { upload: Readable }): Promise<IncomingMessage> {
    return this.stream("POST", `/build?${query}`, options);
  }

  /** Starts a build whose files the daemon fetches over HTTP/2. Aborting `signal` ends the wait for the connection. */
  async buildSession(query: URLSearchParams, signal: AbortSignal): Promise<Duplex> {
    const socket = await this.#upgrade(`${buildSessionPath}?${query}`, "h2c", "", signal);
    // Node aborts the process if HTTP/2 takes over a socket whose last write is not yet complete.
    await new Promise((resolve) => socket.on("error", resolve).write("", resolve));
    return socket;
  }

  /** After `prepare`, connects two streams to the daemon until it closes the connection or `signal` is aborted. */
  async relay(
    input: Readable,
    output: Writable,
    signal: AbortSignal,
    prepare: (connection: Duplex) => Promise<void>,
  ): Promise<void> {
    const connection = (await this.#open()).dial();
    try {
      await new Promise((resolve, reject) => {
        signal.addEventListener("abort", resolve, { once: true });
        connection.on("end", resolve).on("error", (error) => reject(this.#unreachable(error)));
        prepare(connection).then(() => input.pipe(connection).pipe(output), reject);
      });
    } finally {
      input.destroy();
      connection.destroy();
    }
  }

  async #upgrade(
    path: string,
    protocol: string,
    text: string,
    signal?: AbortSignal,
  ): Promise<Duplex> {
    const request = await this.#requester();
    return await new Promise((resolve, reject) => {
      const call = request("POST", path, {
        Connection: "Upgrade",
        Upgrade: protocol,
        "Content-Type": "application/json",
        "Content-Length": String(Buffer.byteLength(text)),
      });
      const onAbort = (): void => void call.destroy();
      signal?.addEventListener("abort", onAbort, { once: true });
      call.on("error", (error) =>
        reject(signal?.aborted ? new Error("interrupted") : this.#unreachable(error)),
      );
      call.on("upgrade", (_answer, socket, head) => {
        signal?.removeEventListener("abort", onAbort);
        if (head.length > 0) socket.unshift(head);
        resolve(socket);
      });
      call.on("response", (answer) => {
        buffer(answer).then((bytes) => reject(apiError(answer, bytes)), reject);
      });
      call.end(text);
    });
  }

  async #json(method: string, path: string, options: CallOptions): Promise<unknown> {
    const answer = await this.#send(method, path, options);
    const bytes = await buffer(answer);
    if ((answer.statusCode ?? 500) >= 400) throw apiError(answer, bytes);
    const added = answer.headers[warningHeader];
    if (typeof added === "string")
      for (const one of decodeWarnings(added)) options.onWarning?.(one);
    const text = bytes.toString();
    if (text === "") return undefined;
    try {
      return JSON.parse(text);
    } catch {
      return text;
    }
  }

  async #send(
    method: string,
    path: string,
    { query, body, upload, headers, signal }: CallOptions,
  ): Promise<IncomingMessage> {
    const request = await this.#requester();
    return await new Promise((resolve, reject) => {
      const call = request(method, withQuery(path, query), {
        ...(body === undefined ? {} : { "Content-Type": "application/json" }),
        ...headers,
      });
      if (signal?.aborted === true) call.destroy();
      signal?.addEventListener("abort", () => void call.destroy(), { once: true });
      call.on("error", (error) => reject(this.#unreachable(error)));
      call.on("response", (answer) => {
        // Without this, Node keeps the rest of a refused upload until the daemon closes the idle connection.
        answer.on("close", () => {
          if (upload === undefined || call.writableFinished) return;
          upload.destroy();
          call.destroy();
        });
        // Node only says "aborted". The reader of the response gets this same error.
        answer.on("error", (error) => {
          if (signal?.aborted === true) error.message = "interrupted";
          else if (errnoCode(error) === "ECONNRESET")
            error.message = `the connection to the Skep daemon at ${this.#host} ended before its answer was complete`;
        });
        resolve(answer);
      });
      upload?.on("error", (error) => call.destroy(error));
      if (upload !== undefined) upload.pipe(call);
      else call.end(body === undefined ? undefined : JSON.stringify(body));
    });
  }

  async #open(): Promise<Transport> {
    const opened = this.#transport ?? (await openTransport(this.#address, this.#tls));
    this.#transport ??= opened; // Concurrent calls share the first one.
    return this.#transport;
  }

  async #requester(): Promise<
    (method: string, path: string, headers: Record<string, string>) => ClientRequest
  > {
    // Loading this module late keeps `--help` and usage errors fast.
    const http = await import("node:http");
    const { options } = await this.#open();
    return (method, path, headers) => http.request({ ...options, method, path, headers });
  }

  #unreachable(error: Error): Error {
    if (errnoCode(error) === "EACCES" && this.#host.startsWith("unix://")) {
      return new ClusterError("PERMISSION_DENIED", permissionDeniedText(this.#host), {
        cause: error,
      });
    }
    const advice = this.#transport?.advice?.(error) ?? "Is skepd running?";
    return new ClusterError(
      "UNAVAILABLE",
      `Cannot connect to the Skep daemon at ${this.#host}. ${advice} (${error.message.trim()})`,
      { cause: error },
    );
  }
}

function apiError(answer: IncomingMessage, bytes: Buffer): ApiError {
  // skepd always sends a message, so an empty body comes from another server.
  const text =
    bytes.toString().trim() ||
    `${answer.statusCode} ${answer.statusMessage} without a message; check that skepd is listening at this address`;
  let message = text;
  try {
    message = (JSON.parse(text) as { message?: string }).message ?? text;
  } catch {
    // The body is not JSON, so it is shown unchanged.
  }
  const reason = answer.headers[reasonHeader]?.toString();
  return new ApiError(answer.statusCode ?? 500, withOwnCommands(message), reason);
}

/** Pure: replaces "docker" by "skep" in the commands that error messages suggest. The API sends Docker's own texts. */
export function withOwnCommands(message: string): string {
  return message.replaceAll(/"docker (?=(?:swarm|node|service|info)\b)/g, '"skep ');
}
