import { isIPv4, isIPv6, type Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { Client, connectivityState, status } from "@grpc/grpc-js";
import type { Clock } from "../base/clock.ts";
import { ClusterError, invalidArgument } from "../base/errors.ts";
import { splitHostPort } from "../base/ip.ts";
import type { Logger } from "../base/log.ts";
import { channelCredentials, type IdentitySource, tlsServerName } from "./credentials.ts";
import { callerOptions, frequentPings } from "./limits.ts";
import { Link, type LinkEvents } from "./link/link.ts";
import type { Detours } from "./relay/detours.ts";
import { dialManager, openTunnel } from "./relay/tunnel.ts";
import { probeProtocols, probeRelease, type ReleaseVerdict } from "./release-probe.ts";
import type { NodeRoleName } from "./roles.ts";

export interface ConnectionsDeps {
  readonly identity: IdentitySource;
  readonly log: Logger;
  /** Must follow the system clock, because grpc-js compares deadlines with it. */
  readonly clock?: Clock;
  /** Maps an address to the one to connect to, since a node may not reach itself at its advertised address. */
  readonly route?: (address: string) => string;
  /** "worker" lets calls go to any node of the cluster. The default is "manager". */
  readonly serverRole?: NodeRoleName;
  /** Detects a hung server quickly. For calls during which a service is stopped. */
  readonly pingsOften?: boolean;
  /** Chooses relay nodes for managers that cannot be reached directly. If absent, all connections are direct. */
  readonly detours?:
    | Pick<Detours, "relayTo" | "managers" | "suspect" | "suspectWithBackoff" | "onChange">
    | undefined;
}

/** A connection and the number of its active calls. */
interface PooledClient {
  readonly address: string;
  readonly client: Client;
  calls: number;
  /** Its latest TCP connection, once that is established. */
  socket?: Socket;
}

/** The part of a grpc-js call that reports its end. */
interface CallEnd {
  once(event: "status", listener: (end: { code: status }) => void): unknown;
}

/** The maximum number of connections that stay open only for their active calls. */
const retiredMax = 64;
/** The maximum number of connected managers. Beyond it, the least recently used connection is closed. */
const channelsMax = 256;
/** If a connection takes longer than this to open, its network path is checked. */
const slowOpenMs = 500;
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
 * The connections of a `ChannelPool`. Each is opened by its first call. After the node's certificate or the path to a
 * manager has changed, new calls use new connections, and active calls finish on the old ones.
 */
export class Connections {
  readonly #deps: ConnectionsDeps;
  readonly #clock: Clock;
  readonly #clients = new Map<string, PooledClient>();
  /** Replaced connections that still have active calls; oldest first. */
  readonly #retired = new Set<PooledClient>();
  readonly #links = new Map<Link, { readonly address: string; readonly socket: TLSSocket }>();
  readonly #unsubscribe: readonly ((() => void) | undefined)[];
  #stopped = false;

  constructor(deps: ConnectionsDeps, clock: Clock) {
    this.#deps = deps;
    this.#clock = clock;
    const log = deps.log.child({ module: "channel-pool" });
    this.#unsubscribe = [
      deps.identity.onChange(() => {
        log.debug(
          { channels: this.#clients.size },
          "certificate changed; new calls use new connections",
        );
        for (const pooled of this.#clients.values()) this.#retire(pooled);
      }),
      deps.detours?.onChange((address) => this.#onPathChanged(address)),
    ];
  }

  /** The connection for a new call, which must be passed to `track`. */
  connectionTo(address: string): PooledClient {
    if (this.#stopped) throw stoppingError();
    const pooled = this.#clients.get(address) ?? this.#open(address);
    this.#clients.delete(address); // keeps the map in order of last use
    this.#clients.set(address, pooled);
    const [oldest] = this.#clients.values();
    if (this.#clients.size > channelsMax && oldest !== undefined) this.#retire(oldest);
    return pooled;
  }

  /** Counts a call as active until it ends. */
  track<C extends CallEnd>(pooled: PooledClient, call: C): C {
    const suspectPath = (): void => {
      // If TCP has connected, the path probably works and the daemon is just slow, so the check is throttled.
      if (pooled.socket?.readyState === "open")
        this.#deps.detours?.suspectWithBackoff(pooled.address);
      else this.#deps.detours?.suspect(pooled.address);
    };
    const timer = isOpen(pooled)
      ? undefined
      : this.#clock.setTimer(slowOpenMs, () => isOpen(pooled) || suspectPath());
    pooled.calls += 1;
    call.once("status", ({ code }) => {
      timer?.cancel();
      if (code === status.UNAVAILABLE) suspectPath();
      pooled.calls -= 1;
      if (pooled.calls === 0 && this.#retired.delete(pooled)) pooled.client.close();
      // Start over with a new connection: the kernel's SYN backoff could take up to a minute to notice a repaired
      // network.
      const hasLiveSocket = pooled.socket !== undefined && !pooled.socket.destroyed;
      const isUnanswered = stateOf(pooled) === connectivityState.CONNECTING && !hasLiveSocket;
      if (isUnanswered && this.#clients.get(pooled.address) === pooled) this.#retire(pooled);
    });
    return call;
  }

  /** Opens a link, a lightweight message channel over TLS without gRPC. `protocol` is its ALPN name. */
  link(address: string, protocol: string, events: LinkEvents): Link {
    if (this.#stopped) throw stoppingError();
    const { detours, identity } = this.#deps;
    const path = { manager: address, relay: detours?.relayTo(address) };
    const socket = dialManager(path, protocol, identity.current());
    const link = new Link({ socket, address, sendsPings: true, clock: this.#clock }, events);
    this.#links.set(link, { address, socket });
    socket.once("close", () => {
      this.#links.delete(link);
      detours?.suspect(address);
    });
    return link;
  }

  /** Opens a TLS connection of its own to a manager. `protocol` is its ALPN name. */
  dial(address: string, protocol: string | readonly string[]): TLSSocket {
    const { detours, identity, route } = this.#deps;
    const relay = detours?.relayTo(address);
    const path = { manager: relay ? address : (route?.(address) ?? address), relay };
    return dialManager(path, protocol, identity.current());
  }

  async probeRelease(address: string, signal: AbortSignal): Promise<ReleaseVerdict> {
    const verdict = await probeRelease(() => this.dial(address, probeProtocols), signal);
    if (verdict === "unknown") this.#deps.detours?.suspect(address);
    return verdict;
  }

  stop(): void {
    this.#stopped = true;
    for (const unsubscribe of this.#unsubscribe) unsubscribe?.();
    for (const { client } of [...this.#clients.values(), ...this.#retired]) client.close();
    this.#clients.clear();
    this.#retired.clear();
    for (const link of this.#links.keys()) link.close();
  }

  #open(address: string): PooledClient {
    const { detours, route, serverRole = "manager" } = this.#deps;
    const identity = this.#deps.identity.current();
    const relay = detours?.relayTo(address);
    const tunnel = (socket: Socket) => {
      // Otherwise grpc-js would leave a connection open that is established after its channel was closed.
      if (stateOf(pooled) === connectivityState.SHUTDOWN) throw stoppingError();
      pooled.socket = socket;
      return relay === undefined ? socket : openTunnel(socket, address, identity);
    };
    const credentials = channelCredentials(identity, relay ? "manager" : serverRole, tunnel);
    const options = { ...channelOptions, ...(this.#deps.pingsOften && frequentPings) };
    const dialAddress = relay ?? route?.(address) ?? address;
    const client = new Client(targetOf(dialAddress), credentials, options);
    const pooled: PooledClient = { address, client, calls: 0 };
    return pooled;
  }

  // Fails links and calls that are still connecting, so that their owners retry on the new path.
  #onPathChanged(address: string): void {
    for (const link of this.#links.values()) if (link.address === address) link.socket.destroy();
    const pooled = this.#clients.get(address);
    if (pooled === undefined) return;
    this.#clients.delete(address);
    if (isOpen(pooled)) this.#retire(pooled);
    else pooled.client.close();
  }

  // Keeps a connection with active calls open: a closing connection does not answer the next keepalive, which
  // ends its streams.
  #retire(pooled: PooledClient): void {
    this.#clients.delete(pooled.address);
    if (pooled.calls === 0) pooled.client.close();
    else this.#retired.add(pooled);
    const [oldest] = this.#retired;
    if (this.#retired.size <= retiredMax || oldest === undefined) return;
    this.#retired.delete(oldest);
    oldest.client.close();
  }
}

function stoppingError(): ClusterError {
  return new ClusterError("CANCELLED", "this node is stopping");
}

/** The target name of grpc-js for "host:port". IP addresses need no resolver. */
export function targetOf(address: string): string {
  const { host, port } = splitHostPort(address, 0);
  if (port === 0) throw invalidArgument(`address ${address} has no port`);
  if (isIPv4(host)) return `ipv4:${host}:${port}`;
  return isIPv6(host) ? `ipv6:[${host}]:${port}` : `dns:${host}:${port}`;
}

function isOpen(pooled: PooledClient): boolean {
  return stateOf(pooled) === connectivityState.READY;
}

function stateOf({ client }: PooledClient): connectivityState {
  return client.getChannel().getConnectivityState(false);
}
