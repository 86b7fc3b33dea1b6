import { isIPv4, isIPv6 } from "node:net";
import {
  type CallOptions,
  Client,
  Metadata,
  type MethodDefinition,
  type ServiceError,
} from "@grpc/grpc-js";
import { must } from "../base/assert.ts";
import { type Clock, systemClock } from "../base/clock.ts";
import { ClusterError } from "../base/errors.ts";
import { splitHostPort } from "../base/ip.ts";
import type { Logger } from "../base/log.ts";
import { bulkSink, type MessageSink } from "./call.ts";
import {
  channelCredentials,
  dialManager,
  type IdentitySource,
  tlsServerName,
} from "./credentials.ts";
import { Exchange } from "./exchange.ts";
import { callerOptions, workerPings } from "./limits.ts";
import { Link, type LinkEvents } from "./link/link.ts";
import { serviceDefinition } from "./load-proto.ts";
import type { NodeRoleName } from "./roles.ts";
import { fromGrpcError } from "./status.ts";

export interface ChannelPoolDeps {
  readonly identity: IdentitySource;
  readonly log: Logger;
  /** Must show the system's time, because grpc-js compares deadlines with that. */
  readonly clock?: Clock;
  /** Maps an address to the one to connect to, since a node may not reach itself at its advertised address. */
  readonly route?: (address: string) => string;
  /** "worker" lets calls go to any node of the cluster. The default is "manager". */
  readonly serverRole?: NodeRoleName;
}

export interface UnaryOptions {
  /** The default is 10,000. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
}

export interface StreamOptions {
  readonly signal?: AbortSignal;
  /** The default is no limit. */
  readonly timeoutMs?: number;
  /**
   * Called when the server has accepted the call, which may be long before the first message. Older servers
   * send both together.
   */
  readonly onAccepted?: () => void;
}

/** A call with many requests and one response. */
export interface UploadCall<Request, Response> extends MessageSink<Request> {
  end(): void;
  readonly response: Promise<Response>;
  cancel(): void;
}

/** A connection and the number of its active calls. */
interface PooledClient {
  readonly client: Client;
  calls: number;
}

/** The part of a grpc-js call that reports its end. */
interface CallEnd {
  once(event: "status", listener: () => void): unknown;
}

/** The maximum number of connections that stay open only for their active calls. */
const retiredMax = 64;
/** The maximum number of connected managers. Beyond it, the least recently used connection is closed. */
const channelsMax = 256;
const defaultTimeoutMs = 10_000;
const channelOptions = {
  ...callerOptions,
  "grpc.initial_reconnect_backoff_ms": 100,
  "grpc.min_reconnect_backoff_ms": 100,
  "grpc.max_reconnect_backoff_ms": 1_000,
  "grpc.enable_http_proxy": 0,
  "grpc.service_config_disable_resolution": 1,
  // Keeps a new channel from sharing the connection of one with an old certificate.
  "grpc.use_local_subchannel_pool": 1,
  "grpc.ssl_target_name_override": tlsServerName,
} as const;

/**
 * Shared connections to managers, by "host:port". A connection is opened by the first call. After the node's
 * certificate has changed, new calls use new connections, and active calls finish on the old ones.
 */
export class ChannelPool {
  readonly #identity: IdentitySource;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #route: (address: string) => string;
  readonly #serverRole: NodeRoleName;
  readonly #clients = new Map<string, PooledClient>();
  /** Connections with an old certificate that still have active calls; oldest first. */
  readonly #retired = new Set<PooledClient>();
  readonly #links = new Set<Link>();
  readonly #unsubscribe: () => void;
  #stopped = false;

  constructor({ identity, log, clock, route, serverRole = "manager" }: ChannelPoolDeps) {
    this.#serverRole = serverRole;
    this.#identity = identity;
    this.#clock = clock ?? systemClock;
    this.#log = log.child({ module: "channel-pool" });
    this.#route = route ?? ((address) => address);
    this.#unsubscribe = identity.onChange(() => {
      this.#log.debug(
        { channels: this.#clients.size },
        "certificate changed; new calls use new connections",
      );
      this.#retireAll();
    });
  }

  /** Calls a unary method. Rejects with the ClusterError of the server or of the connection. */
  async unary<Request, Response>(
    address: string,
    service: string,
    method: string,
    request: Request,
    options: UnaryOptions = {},
  ): Promise<Response> {
    options.signal?.throwIfAborted();
    const pooled = this.#client(address);
    const { path, requestSerialize, responseDeserialize } = methodOf(service, method);
    let onAbort: (() => void) | undefined;
    try {
      return await new Promise<Response>((resolve, reject) => {
        const call = pooled.client.makeUnaryRequest(
          path,
          requestSerialize as (value: Request) => Buffer,
          responseDeserialize as (bytes: Buffer) => Response,
          request,
          new Metadata(),
          this.#callOptions(options.timeoutMs ?? defaultTimeoutMs),
          (error: ServiceError | null, response?: Response) => {
            if (error !== null) reject(error);
            else resolve(response as Response);
          },
        );
        this.#track(pooled, call);
        onAbort = () => call.cancel();
        options.signal?.addEventListener("abort", onAbort);
      });
    } catch (error) {
      throw fromGrpcError(error, address);
    } finally {
      if (onAbort !== undefined) options.signal?.removeEventListener("abort", onAbort);
    }
  }

  /** Calls a method that streams its responses. The call starts and ends with the iteration. */
  async *serverStream<Request, Response>(
    address: string,
    service: string,
    method: string,
    request: Request,
    options: StreamOptions = {},
  ): AsyncGenerator<Response, void, void> {
    options.signal?.throwIfAborted();
    const { path, requestSerialize, responseDeserialize } = methodOf(service, method);
    const pooled = this.#client(address);
    const call = pooled.client.makeServerStreamRequest<Request, Response>(
      path,
      requestSerialize as (value: Request) => Buffer,
      responseDeserialize as (bytes: Buffer) => Response,
      request,
      new Metadata(),
      this.#callOptions(options.timeoutMs),
    );
    this.#track(pooled, call);
    if (options.onAccepted !== undefined) call.once("metadata", options.onAccepted);
    const release = cancelOn(options.signal, call);
    try {
      for await (const message of call) yield message as Response;
    } catch (error) {
      throw fromGrpcError(error, address);
    } finally {
      release();
      call.cancel();
    }
  }

  /** Opens a link to the manager at `address`, for a protocol that its server supports. */
  link(address: string, protocol: string, events: LinkEvents): Link {
    if (this.#stopped) throw stopping();
    const socket = dialManager(address, protocol, this.#identity.current());
    const link = new Link({ socket, address, sendsPings: true, clock: this.#clock }, events);
    this.#links.add(link);
    socket.once("close", () => this.#links.delete(link));
    return link;
  }

  /** Calls a method that takes a stream of requests. */
  upload<Request, Response>(
    address: string,
    service: string,
    method: string,
    options: StreamOptions = {},
  ): UploadCall<Request, Response> {
    options.signal?.throwIfAborted();
    const { path, requestSerialize, responseDeserialize } = methodOf(service, method);
    const { promise, resolve, reject } = withResolvers<Response>();
    const ended = new AbortController();
    const pooled = this.#client(address);
    const call = pooled.client.makeClientStreamRequest<Request, Response>(
      path,
      requestSerialize as (value: Request) => Buffer,
      responseDeserialize as (bytes: Buffer) => Response,
      new Metadata(),
      this.#callOptions(options.timeoutMs),
      (error: ServiceError | null, response?: Response) => {
        release();
        ended.abort();
        if (error !== null) reject(fromGrpcError(error, address));
        else resolve(response as Response);
      },
    );
    this.#track(pooled, call);
    const release = cancelOn(options.signal, call);
    call.on("error", () => {}); // `response` rejects with it
    promise.catch(() => {}); // a caller whose `write` has failed may ignore `response`
    return {
      write: bulkSink<Request>(call, ended.signal).write,
      end: () => call.end(),
      response: promise,
      cancel: () => call.cancel(),
    };
  }

  /** Calls a method that answers each request of a stream, until `signal` is aborted. */
  exchange<Request, Response>(
    address: string,
    service: string,
    method: string,
    signal: AbortSignal,
  ): Pick<Exchange<Request, Response>, "ask"> {
    const { path, requestSerialize, responseDeserialize } = methodOf(service, method);
    const open = () => {
      const pooled = this.#client(address);
      const call = pooled.client.makeBidiStreamRequest<Request, Response>(
        path,
        requestSerialize as (value: Request) => Buffer,
        responseDeserialize as (bytes: Buffer) => Response,
      );
      return this.#track(pooled, call);
    };
    return new Exchange({ open, address, signal, clock: this.#clock });
  }

  /** Removes the connection to `address` from the pool. Active calls finish on it. */
  close(address: string): void {
    this.#clients.get(address)?.client.close();
    this.#clients.delete(address);
  }

  /** Closes all connections. Later calls fail with CANCELLED. */
  stop(): void {
    this.#stopped = true;
    this.#unsubscribe();
    this.#closeAll();
  }

  #closeAll(): void {
    for (const { client } of [...this.#clients.values(), ...this.#retired]) client.close();
    this.#clients.clear();
    this.#retired.clear();
    for (const link of this.#links) link.close();
  }

  // Keeps connections with active calls open: a closing connection does not answer the next keepalive, which
  // ends its streams.
  #retireAll(): void {
    for (const pooled of this.#clients.values()) {
      if (pooled.calls === 0) pooled.client.close();
      else this.#retired.add(pooled);
    }
    this.#clients.clear();
    for (const pooled of this.#retired) {
      if (this.#retired.size <= retiredMax) break;
      this.#retired.delete(pooled);
      pooled.client.close();
    }
  }

  /** Counts a call as active until it ends. */
  #track<C extends CallEnd>(pooled: PooledClient, call: C): C {
    pooled.calls += 1;
    call.once("status", () => {
      pooled.calls -= 1;
      if (pooled.calls === 0 && this.#retired.delete(pooled)) pooled.client.close();
    });
    return call;
  }

  #client(address: string): PooledClient {
    if (this.#stopped) throw stopping();
    const existing = this.#clients.get(address);
    if (existing !== undefined) {
      this.#clients.delete(address); // keeps the map in order of last use
      this.#clients.set(address, existing);
      return existing;
    }
    const [oldest] = this.#clients.keys();
    if (this.#clients.size >= channelsMax && oldest !== undefined) this.close(oldest);
    const identity = this.#identity.current();
    const credentials = channelCredentials(identity, this.#serverRole);
    const isWorkerToManager = identity.role === "worker" && this.#serverRole === "manager";
    const options = isWorkerToManager ? { ...channelOptions, ...workerPings } : channelOptions;
    const client = new Client(targetOf(this.#route(address)), credentials, options);
    const pooled = { client, calls: 0 };
    this.#clients.set(address, pooled);
    return pooled;
  }

  #callOptions(timeoutMs: number | undefined): CallOptions {
    return timeoutMs === undefined ? {} : { deadline: this.#clock.now() + timeoutMs };
  }
}

function stopping(): ClusterError {
  return new ClusterError("CANCELLED", "this node is stopping");
}

/** The target name of grpc-js for "host:port". IP addresses need no resolver. */
export function targetOf(address: string): string {
  const { host, port } = splitHostPort(address, 0);
  if (port === 0) throw new ClusterError("INVALID_ARGUMENT", `address ${address} has no port`);
  if (isIPv4(host)) return `ipv4:${host}:${port}`;
  return isIPv6(host) ? `ipv6:[${host}]:${port}` : `dns:${host}:${port}`;
}

function methodOf(service: string, method: string): MethodDefinition<unknown, unknown> {
  return must(serviceDefinition(service)[method], `method ${service}.${method}`);
}

function cancelOn(signal: AbortSignal | undefined, call: { cancel(): void }): () => void {
  const onAbort = (): void => call.cancel();
  signal?.addEventListener("abort", onAbort);
  return () => signal?.removeEventListener("abort", onAbort);
}

function withResolvers<T>(): {
  promise: Promise<T>;
  resolve: (value: T) => void;
  reject: (error: unknown) => void;
} {
  let resolve: (value: T) => void = () => {};
  let reject: (error: unknown) => void = () => {};
  const promise = new Promise<T>((onResolve, onReject) => {
    resolve = onResolve;
    reject = onReject;
  });
  return { promise, resolve, reject };
}
