import type { IncomingMessage } from "node:http";
import type { Duplex, Readable, Writable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { buildSessionPath } from "../../api/wire/build-session.ts";
import { decodeWarnings, warningHeader } from "../../api/wire/warning-header.ts";
import { Api, type Ref } from "../routes/api.ts";
import { type Query, type RequestExtras, type RequestParts, withQuery } from "../routes/caller.ts";
import { type ClientEnvironment, Connector } from "./connector.ts";
import { DaemonVersions } from "./daemon-version.ts";
import type { Endpoint, TlsSettings } from "./endpoint.ts";
import type { ResponseCache } from "./response-cache.ts";
import { apiError } from "./response-error.ts";
import type { Transport } from "./transport.ts";
import { connectionError } from "./unreachable.ts";

export type CallOptions = RequestParts<Readable>;
export type CommandStreams = { readonly input: NodeJS.WritableStream; readonly output: Readable };

/** A client of the Docker Engine API, over a unix socket, TCP, TLS or ssh. */
export class ApiClient extends Api<Promise<IncomingMessage>, Readable> {
  /** If set, GET responses are briefly cached. */
  responseCache: ResponseCache | undefined;
  #connector: Connector;
  /** Set for the client of a command. */
  #versions: DaemonVersions | undefined;

  /**
   * Creates a client for a single daemon, without failover. `transport` overrides the default. Throws INVALID_ARGUMENT
   * for a malformed `host`.
   */
  constructor(host: string, tls?: TlsSettings, transport?: Transport) {
    super();
    this.#connector = new Connector({ host, tls }, { transport });
  }

  /**
   * Creates the client of a CLI command, which discovers the swarm's managers and fails over between them. For a stored
   * context, use `ApiClient.of({ ...context, context: name })`.
   */
  static of(endpoint: Endpoint, environment: ClientEnvironment = {}): ApiClient {
    const client = new ApiClient(endpoint.host);
    client.#connector = new Connector(endpoint, {
      ...environment,
      apiOf: ({ host, transport }) => new ApiClient(host, undefined, transport),
    });
    client.#versions = new DaemonVersions();
    return client;
  }

  /**
   * The endpoint, including what has been discovered. If it has a `cluster`, no other swarm may be created under its
   * context.
   */
  get endpoint(): Endpoint {
    return this.#connector.endpoint;
  }

  /** The address of the daemon that is in use. */
  get host(): string {
    return this.#connector.host;
  }

  /** A client of the same daemon for long-lived streams, so that they do not block this client's requests. */
  forStreaming(): ApiClient {
    return this.#connector.isMultiplexed ? this : new ApiClient(this.host, this.endpoint.tls);
  }

  async get<T>(path: string, query: Query = {}, extras: RequestExtras = {}): Promise<T> {
    const request = () => this.#json("GET", path, { ...extras, query });
    // The cache is keyed by URL alone, and stores no warnings.
    const cache = extras.headers || extras.onWarning ? undefined : this.responseCache;
    return (await (cache?.get(withQuery(path, query), request) ?? request())) as T;
  }

  async post<T>(path: string, options: CallOptions = {}): Promise<T> {
    return (await this.#json("POST", path, options)) as T;
  }

  async delete<T>(path: string, query: Query = {}, extras: RequestExtras = {}): Promise<T> {
    return (await this.#json("DELETE", path, { ...extras, query })) as T;
  }

  /** Returns the response as a stream. Aborting the signal ends it. */
  async stream(method: string, path: string, options: CallOptions = {}): Promise<IncomingMessage> {
    return await this.#call(method, path, options, async (response) => response);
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
  build(
    query: URLSearchParams,
    options: RequestExtras & { upload: Readable },
  ): Promise<IncomingMessage> {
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
    const target = await this.#connector.directTarget();
    const connection = target.transport.dial();
    try {
      await new Promise((resolve, reject) => {
        signal.addEventListener("abort", resolve, { once: true });
        connection
          .on("end", resolve)
          .on("error", (error) => reject(connectionError(target, error)));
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
    const { exchange, upgrade } = await import("./exchange.ts");
    return await this.#connector.run({
      kind: "write",
      signal,
      send: async (target) => {
        await this.#versions?.check(target.host, () =>
          exchange(target, "GET", "/version", { signal }),
        );
        return await upgrade(target, path, protocol, text, signal);
      },
    });
  }

  async #json(method: string, path: string, options: CallOptions): Promise<unknown> {
    const read = async (response: IncomingMessage) => ({ response, bytes: await buffer(response) });
    const { response, bytes } = await this.#call(method, path, options, read);
    const encodedWarnings = response.headers[warningHeader];
    if (typeof encodedWarnings === "string")
      for (const warning of decodeWarnings(encodedWarnings)) options.onWarning?.(warning);
    const text = bytes.toString();
    if (text === "") return undefined;
    try {
      return JSON.parse(text);
    } catch {
      return text;
    }
  }

  async #call<T>(
    method: string,
    path: string,
    options: CallOptions,
    read: (response: IncomingMessage) => Promise<T>,
  ): Promise<T> {
    // Loading this module late keeps `--help` and usage errors fast.
    const { exchange } = await import("./exchange.ts");
    // Headers may carry credentials. Only a "plain-read" may be sent before the daemon's swarm is verified.
    const readKind = options.headers ? "read" : "plain-read";
    return await this.#connector.run({
      kind: method === "GET" ? readKind : "write",
      signal: options.signal,
      send: async (target) => {
        const ask = () => exchange(target, "GET", "/version", { signal: options.signal });
        if (method !== "GET") await this.#versions?.check(target.host, ask);
        const response = await exchange(target, method, path, options);
        if (method === "GET")
          await this.#versions
            ?.checkRead(target.host, path, response, ask)
            .catch((error: unknown) => {
              response.destroy();
              throw error;
            });
        if ((response.statusCode ?? 500) >= 400) throw apiError(response, await buffer(response));
        return await read(response);
      },
    });
  }
}
