import { must } from "../../../src/base/assert.ts";
import { BoundedQueue } from "../../../src/base/async/bounded-queue.ts";
import { sleep } from "../../../src/base/clock.ts";
import { ClusterError } from "../../../src/base/errors.ts";
import type { CallContext, MessageSink } from "../../../src/rpc/call.ts";
import type { StreamOptions, UploadCall } from "../../../src/rpc/channel-pool.ts";
import { serviceDefinition } from "../../../src/rpc/load-proto.ts";
import { Detours, type DetoursDeps } from "../../../src/rpc/relay/detours.ts";
import type { SimProcess, Timeline } from "../world/sim-timeline.ts";
import type { Connection, Connections } from "./connections.ts";
import { type Ground, nodeIdOf } from "./ground.ts";
import type { History } from "./history.ts";

/** The gRPC server of a manager's process. */
export interface SimServer {
  readonly process: SimProcess;
  readonly history: History;
  /** Throws if the node may not call. */
  handlersFor(nodeId: string): object;
}

export interface ChannelSurroundings {
  readonly timeline: Timeline;
  readonly ground: Ground;
  readonly connections: Connections;
  /** The latest server of each manager. Its process may have ended. */
  readonly servers: Map<string, SimServer>;
  readonly members: ReadonlyMap<string, { managers(): readonly string[] }>;
}

/** The other end of a connection that is refused, or whose handshake fails. */
const noServer: SimProcess = { name: "no server", isAlive: false, pausedUntilMs: 0 };

type Handler = (
  input: unknown,
  context: CallContext,
  sink: MessageSink<unknown>,
) => Promise<unknown>;

/** Stands in for a daemon's ChannelPool. It carries encoded messages to the product's handlers. */
export class SimChannels {
  readonly detours: Detours;
  readonly #process: SimProcess;
  readonly #world: ChannelSurroundings;
  readonly #pool = new Map<string, Connection>();

  constructor(process: SimProcess, world: ChannelSurroundings, deps: Omit<DetoursDeps, "probe">) {
    this.#process = process;
    this.#world = world;
    const { ground } = world;
    this.detours = new Detours({
      ...deps,
      probe: async ({ manager, relay }, signal) => {
        const arrives = this.#arrives(manager, relay);
        const away = ground.away.get(ground.holderOf(manager) ?? "");
        await sleep(deps.clock, arrives && away !== "frozen" ? 5 : 60_000, signal).catch(() => {});
        return arrives && this.serverAt(manager) !== undefined && !away && !signal.aborted;
      },
    });
    this.detours.onChange((address) => this.#pool.delete(address));
  }

  /** Keeps a connection to an address, as Raft does, and returns the manager that gets its packets. */
  keepLink(address: string): string | undefined {
    this.#connectionTo(address);
    const arrives = this.#arrives(address, this.detours.relayTo(address));
    return arrives ? this.#world.ground.listenerAt(address) : undefined;
  }

  async unary<In, Out>(
    address: string,
    service: string,
    method: string,
    request: In,
    options: StreamOptions = {},
  ): Promise<Out> {
    return await nextOf(this.serverStream<In, Out>(address, service, method, request, options));
  }

  serverStream<In, Out>(
    address: string,
    service: string,
    method: string,
    request: In,
    options: StreamOptions = {},
  ): AsyncGenerator<Out, void, void> {
    const call = this.#call<Out>(address, service, method, options);
    call.write(request);
    return call.responses;
  }

  upload<In, Out>(
    address: string,
    service: string,
    method: string,
    options: StreamOptions = {},
  ): UploadCall<In, Out> {
    const { write, responses, cancel } = this.#call<Out>(address, service, method, options);
    return {
      write: async (request) => write(request),
      response: nextOf(responses),
      end: cancel,
      cancel,
    };
  }

  exchange<In, Out>(address: string, service: string, method: string, signal: AbortSignal) {
    return {
      ask: async (request: In, timeoutMs: number): Promise<Out> => {
        const call = this.#call<Out>(address, service, method, { signal, timeoutMs });
        call.write(request);
        return await nextOf(call.responses).finally(call.cancel);
      },
    };
  }

  /** Whether packets for an "ip:port" get to some machine, directly or through the daemon at `relay`. */
  #arrives(address: string, relay: string | undefined): boolean {
    const { ground, members } = this.#world;
    const [holder, via] = [ground.holderOf(address), relay && ground.listenerAt(relay)];
    // A relay connects only to the addresses at which it knows managers.
    if (
      relay &&
      !members
        .get(via ?? "")
        ?.managers()
        .includes(address)
    )
      return false;
    return holder !== undefined && ground.connects(this.#process.name, holder, via);
  }

  /** Undefined unless a manager of this swarm listens there, or did so before its daemon ended. */
  serverAt(address: string): SimServer | undefined {
    return this.#world.servers.get(this.#world.ground.listenerAt(address) ?? "");
  }

  #connectionTo(address: string): Connection {
    const { connections, timeline, ground } = this.#world;
    const process = this.serverAt(address)?.process ?? noServer;
    const known = this.#pool.get(address);
    if (known?.state === "open" && known.server === process) return known;
    const [relay, holder] = [this.detours.relayTo(address), ground.holderOf(address)];
    const arrives = () => ground.holderOf(address) === holder && this.#arrives(address, relay);
    const connection = connections.open(this.#process, process, arrives);
    const doubt = (afterMs: number) =>
      timeline.plan(afterMs, this.#process, "doubt", () => this.detours.suspect(address));
    if (!arrives()) doubt(500);
    connection.onBreak.add(() => doubt(0));
    this.#pool.set(address, connection);
    return connection;
  }

  #call<Out>(address: string, service: string, method: string, options: StreamOptions) {
    const { signal, timeoutMs, onAccepted } = options;
    signal?.throwIfAborted();
    const { timeline, connections } = this.#world;
    const client = this.#process;
    const server = this.serverAt(address);
    const connection = this.#connectionTo(address);
    const codec = must(serviceDefinition(service)[method], method);
    const [requests, responses] = [newQueue<unknown>(), newQueue<Out>()];
    const served = new AbortController();
    let failure: unknown;
    const stopServing = (): void => {
      connection.onBreak.delete(onBreak);
      requests.close();
      served.abort(cancelled);
    };
    const end = (error?: unknown): void => {
      if (responses.closed) return;
      failure = error;
      responses.close();
      cancelDeadline?.();
      signal?.removeEventListener("abort", cancel);
      connection.send(connection.server, stopServing);
    };
    const cancel = () => end(cancelled);
    const onBreak = (error: ClusterError): void => {
      timeline.plan(1, client, "connection broke", () => end(error));
      timeline.plan(1, connection.server, "connection broke", stopServing);
    };
    const expire = () => end(new ClusterError("DEADLINE_EXCEEDED", "no answer in time"));
    const cancelDeadline = timeoutMs
      ? timeline.plan(timeoutMs, client, "deadline", expire)
      : undefined;
    const respond = async (message: unknown): Promise<void> => {
      const bytes = codec.responseSerialize(message);
      connection.send(client, () => responses.push(codec.responseDeserialize(bytes)));
    };
    const serve = async (): Promise<void> => {
      const nodeId = nodeIdOf(client.name);
      const handlers = must(server, "a server").handlersFor(nodeId) as Record<string, Handler>;
      const handler = must(handlers[method.replace(/^./, (first) => first.toLowerCase())], method);
      if (onAccepted) connection.send(client, () => responses.closed || onAccepted());
      const context: CallContext = {
        peer: { nodeId, role: "worker" },
        signal: served.signal,
        remoteAddress: connections.addressOf(connection),
      };
      const input = codec.requestStream ? requests : await nextOf(requests[Symbol.asyncIterator]());
      const output = await handler(input, context, { write: respond });
      if (!codec.responseStream) await respond(output);
    };
    const finish = (error: unknown) => connection.send(client, () => end(error));
    connection.onBreak.add(onBreak);
    signal?.addEventListener("abort", cancel);
    connection.send(connection.server, () => void serve().then(finish, finish));
    return {
      cancel,
      write(request: unknown): void {
        const bytes = codec.requestSerialize(request);
        connection.send(connection.server, () => requests.push(codec.requestDeserialize(bytes)));
      },
      responses: (async function* () {
        yield* responses;
        if (failure !== undefined) throw failure;
      })(),
    };
  }
}

const cancelled = new ClusterError("CANCELLED", "the call has ended");

function newQueue<T>(): BoundedQueue<T> {
  return new BoundedQueue({ itemsMax: 10_000, onFull: "refuse" });
}

async function nextOf<T>(messages: AsyncGenerator<T, void, void>): Promise<T> {
  const next = await messages.next();
  if (next.done) throw cancelled;
  return next.value;
}
