import { type Clock, systemClock } from "../../base/clock.ts";
import { ClusterError } from "../../base/errors.ts";
import { contextsPath, rememberCluster } from "./contexts.ts";
import { type Endpoint, parseAddress, splitHosts } from "./endpoint.ts";
import type { Failover, FailoverDeps, Request } from "./failover.ts";
import { openTransport } from "./open-transport.ts";
import type { DaemonTarget, Transport } from "./transport.ts";

/** The hooks that a command provides to its client. */
export interface ClientEnvironment {
  readonly warn?: (text: string) => void;
  /** Prints `Endpoint.notice`. */
  readonly note?: (text: string) => void;
  readonly interrupted?: AbortSignal;
  readonly clock?: Clock;
}

interface ConnectorDeps extends ClientEnvironment {
  readonly transport?: Transport | undefined;
  /** Required for failover. Without it, only direct connections are used. */
  readonly apiOf?: FailoverDeps["apiOf"];
}

/** Routes requests: directly to a local daemon, or through a lazily loaded Failover to remote ones. */
export class Connector {
  readonly #endpoint: Endpoint;
  readonly #hosts: readonly string[];
  readonly #deps: ConnectorDeps;
  #prepared: Promise<void> | undefined;
  #transport: Promise<Transport> | undefined;
  #failover: Failover | undefined;

  /** Throws INVALID_ARGUMENT. */
  constructor(endpoint: Endpoint, deps: ConnectorDeps) {
    this.#endpoint = endpoint;
    this.#hosts = splitHosts(endpoint.host);
    this.#deps = deps;
    if (endpoint.scope === "host" && this.#hosts.length > 1) {
      const text = `this command acts on one host, but ${this.#hosts.length} are named; choose one, as in "skep -H ${this.host} …"`;
      throw new ClusterError("INVALID_ARGUMENT", text);
    }
  }

  get endpoint(): Endpoint {
    return this.#failover?.hosts.endpoint ?? this.#endpoint;
  }

  get host(): string {
    return this.#failover?.hosts.current?.host ?? this.#hosts[0] ?? "";
  }

  get isMultiplexed(): boolean {
    return this.#failover !== undefined && !this.#failover.hosts.current?.isPlain;
  }

  async run<T>(request: Request<T>): Promise<T> {
    this.#prepared ??= this.#prepare();
    await this.#prepared;
    return await (this.#failover?.run(request) ?? request.send(await this.directTarget()));
  }

  async directTarget(): Promise<DaemonTarget> {
    const { host } = this;
    if (this.#deps.transport) return { host, transport: this.#deps.transport };
    this.#transport ??= openTransport(parseAddress(host), this.#endpoint.tls);
    return { host, transport: await this.#transport };
  }

  async #prepare(): Promise<void> {
    const { apiOf, note, interrupted, warn = () => {}, clock = systemClock } = this.#deps;
    if (apiOf === undefined) return;
    const { tls, context, cluster, notice } = this.#endpoint;
    if (notice) note?.(notice);
    const kinds = this.#hosts.map((host) => parseAddress(host).kind);
    if (tls && kinds.includes("tcp")) {
      const warning = (await import("./tls-transport.ts")).expiryWarning(tls, clock.now());
      if (warning) warn(warning);
    }
    const isAdHocPlainTcp = kinds[0] === "tcp" && !tls && !context;
    const isSingleDaemon = kinds.length === 1 && !cluster;
    const connectsDirectly = isSingleDaemon && (kinds[0] === "unix" || isAdHocPlainTcp);
    if (connectsDirectly) return;
    this.#failover = new (await import("./failover.ts")).Failover(this.#endpoint, {
      clock,
      interrupted,
      warn,
      apiOf,
      hasTerminal: process.stderr.isTTY === true,
      remember: (...learned) => rememberCluster(contextsPath(process.env), ...learned),
    });
  }
}
