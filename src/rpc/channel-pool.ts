import type { Duplex } from "node:stream";
import {
  type CallOptions,
  Metadata,
  type MethodDefinition,
  type ServiceError,
} from "@grpc/grpc-js";
import { must } from "../base/assert.ts";
import { type Clock, systemClock } from "../base/clock.ts";
import { bulkSink, type MessageSink } from "./call.ts";
import { Connections, type ConnectionsDeps } from "./connections.ts";
import { Exchange } from "./exchange.ts";
import type { Link, LinkEvents } from "./link/link.ts";
import { serviceDefinition } from "./load-proto.ts";
import type { ReleaseVerdict } from "./release-probe.ts";
import type { MethodName, RequestOf, ResponseOf, ServiceName } from "./services.ts";
import { fromGrpcError } from "./status.ts";

export interface UnaryOptions {
  /** The default is 10,000. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
}

export interface StreamOptions {
  readonly signal?: AbortSignal;
  /** The default is no limit. */
  readonly timeoutMs?: number;
  /** Called when the server has accepted the call, which may be long before the first message. */
  readonly onAccepted?: () => void;
}

/** A call with many requests and one response. */
export interface UploadCall<Request, Response> extends MessageSink<Request> {
  end(): void;
  readonly response: Promise<Response>;
  cancel(): void;
}

const defaultTimeoutMs = 10_000;

/** Calls the methods of managers, by "host:port", on shared connections. */
export class ChannelPool {
  /** Tracks the managers that are reachable only through a relay node. */
  readonly detours: ConnectionsDeps["detours"];
  readonly #connections: Connections;
  readonly #clock: Clock;

  constructor(deps: ConnectionsDeps) {
    this.detours = deps.detours;
    this.#clock = deps.clock ?? systemClock;
    this.#connections = new Connections(deps, this.#clock);
  }

  /** Calls a unary method. Rejects with the ClusterError of the server or of the connection. */
  async unary<S extends ServiceName, M extends MethodName<S>>(
    address: string,
    service: S,
    method: M,
    request: RequestOf<S, M>,
    options: UnaryOptions = {},
  ): Promise<ResponseOf<S, M>> {
    options.signal?.throwIfAborted();
    const pooled = this.#connections.connectionTo(address);
    const { path, requestSerialize, responseDeserialize } = methodOf(service, method);
    let release: (() => void) | undefined;
    try {
      return await new Promise<ResponseOf<S, M>>((resolve, reject) => {
        const call = pooled.client.makeUnaryRequest(
          path,
          requestSerialize,
          responseDeserialize,
          request,
          new Metadata(),
          this.#callOptions(options.timeoutMs ?? defaultTimeoutMs),
          (error: ServiceError | null, response?: ResponseOf<S, M>) => {
            if (error !== null) reject(error);
            else resolve(response as ResponseOf<S, M>);
          },
        );
        this.#connections.track(pooled, call);
        release = cancelOn(options.signal, call);
      });
    } catch (error) {
      throw fromGrpcError(error, address);
    } finally {
      release?.();
    }
  }

  /** Calls a method that streams its responses. The call starts and ends with the iteration. */
  async *serverStream<S extends ServiceName, M extends MethodName<S>>(
    address: string,
    service: S,
    method: M,
    request: RequestOf<S, M>,
    options: StreamOptions = {},
  ): AsyncGenerator<ResponseOf<S, M>, void, void> {
    options.signal?.throwIfAborted();
    const { path, requestSerialize, responseDeserialize } = methodOf(service, method);
    const pooled = this.#connections.connectionTo(address);
    const call = pooled.client.makeServerStreamRequest(
      path,
      requestSerialize,
      responseDeserialize,
      request,
      new Metadata(),
      this.#callOptions(options.timeoutMs),
    );
    this.#connections.track(pooled, call);
    if (options.onAccepted !== undefined) call.once("metadata", options.onAccepted);
    const release = cancelOn(options.signal, call);
    try {
      for await (const message of call) yield message as ResponseOf<S, M>;
    } catch (error) {
      throw fromGrpcError(error, address);
    } finally {
      release();
      call.cancel();
    }
  }

  /** Opens a link, a lightweight message channel over TLS without gRPC. `protocol` is its ALPN name. */
  link(address: string, protocol: string, events: LinkEvents): Link {
    return this.#connections.link(address, protocol, events);
  }

  /** Opens a raw TLS connection, which the caller must close. `protocol` is its ALPN name. */
  dial(address: string, protocol: string): Duplex {
    return this.#connections.dial(address, protocol).setNoDelay();
  }

  /** Finds out whether the manager's release may run beside this one. Never rejects. */
  probeRelease(address: string, signal: AbortSignal): Promise<ReleaseVerdict> {
    return this.#connections.probeRelease(address, signal);
  }

  /** Calls a method that takes a stream of requests. */
  upload<S extends ServiceName, M extends MethodName<S>>(
    address: string,
    service: S,
    method: M,
    options: StreamOptions = {},
  ): UploadCall<RequestOf<S, M>, ResponseOf<S, M>> {
    options.signal?.throwIfAborted();
    const { path, requestSerialize, responseDeserialize } = methodOf(service, method);
    const { promise, resolve, reject } = Promise.withResolvers<ResponseOf<S, M>>();
    const ended = new AbortController();
    const pooled = this.#connections.connectionTo(address);
    const call = pooled.client.makeClientStreamRequest(
      path,
      requestSerialize,
      responseDeserialize,
      new Metadata(),
      this.#callOptions(options.timeoutMs),
      (error: ServiceError | null, response?: ResponseOf<S, M>) => {
        release();
        ended.abort();
        if (error !== null) reject(fromGrpcError(error, address));
        else resolve(response as ResponseOf<S, M>);
      },
    );
    this.#connections.track(pooled, call);
    const release = cancelOn(options.signal, call);
    call.on("error", () => {}); // `response` rejects with it
    promise.catch(() => {}); // a caller whose `write` has failed may ignore `response`
    return {
      write: bulkSink<RequestOf<S, M>>(call, ended.signal).write,
      end: () => call.end(),
      response: promise,
      cancel: () => call.cancel(),
    };
  }

  /** Opens a bidirectional stream on which each request gets one response, until `signal` is aborted. */
  exchange<S extends ServiceName, M extends MethodName<S>>(
    address: string,
    service: S,
    method: M,
    signal: AbortSignal,
  ): Pick<Exchange<RequestOf<S, M>, ResponseOf<S, M>>, "ask"> {
    const { path, requestSerialize, responseDeserialize } = methodOf(service, method);
    const open = () => {
      const pooled = this.#connections.connectionTo(address);
      const call = pooled.client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
      return this.#connections.track(pooled, call);
    };
    return new Exchange({ open, address, signal, clock: this.#clock });
  }

  /** Closes all connections. Later calls fail with CANCELLED. */
  stop(): void {
    this.#connections.stop();
  }

  #callOptions(timeoutMs: number | undefined): CallOptions {
    return timeoutMs === undefined ? {} : { deadline: this.#clock.now() + timeoutMs };
  }
}

function methodOf<S extends ServiceName, M extends MethodName<S>>(
  service: S,
  method: M,
): MethodDefinition<RequestOf<S, M>, ResponseOf<S, M>> {
  return must(serviceDefinition(service)[method], `method ${service}.${method}`);
}

function cancelOn(signal: AbortSignal | undefined, call: { cancel(): void }): () => void {
  const onAbort = (): void => call.cancel();
  signal?.addEventListener("abort", onAbort);
  return () => signal?.removeEventListener("abort", onAbort);
}
