import { KeyedMutex } from "../base/async/keyed-mutex.ts";
import type { Clock, Timer } from "../base/clock.ts";
import type { Logger } from "../base/log.ts";
import type { Random } from "../base/random.ts";
import { Forwarder } from "./handlers/forward.ts";
import { serverAddresses } from "./named-servers.ts";
import { SandboxResolver } from "./sandbox-resolver.ts";
import { hasRedirect, redirectPorts } from "./sockets/port-redirect.ts";
import { openResolverSockets } from "./sockets/resolver-sockets.ts";
import type { Zone } from "./zone.ts";

const repairIntervalMs = 30_000;

export interface DnsServerDeps {
  /**
   * Returns up to three name servers outside the cluster, as "address" or "address:port", in the order of preference.
   * This is called for each forwarded query.
   */
  readonly upstreams: () => readonly string[];
  /** Returns a copy of the `socketOf` a container that was kept open while no daemon ran. */
  readonly keptSocket?: (containerId: string) => Promise<number | undefined>;
  /** Whether queries wait for `resume`. A daemon that starts would deny the names that it has not read yet. */
  readonly startsPaused?: boolean;
  readonly clock: Clock;
  readonly log: Logger;
  readonly random: Random;
}

/**
 * The DNS server that containers reach at 127.0.0.11:53, by UDP and TCP. It opens sockets in the network namespace of
 * each container (its sandbox), so the socket of a query tells which container asks.
 */
export class DnsServer {
  readonly #deps: DnsServerDeps;
  readonly #forwarder: Forwarder;
  readonly #resolvers = new Map<string, { resolver: SandboxResolver; namespacePath: string }>();
  readonly #mutex = new KeyedMutex();
  #isPaused: boolean;
  #repairTimer: Timer | undefined;

  constructor(deps: DnsServerDeps) {
    this.#deps = deps;
    this.#forwarder = new Forwarder(deps);
    this.#isPaused = deps.startsPaused === true;
  }

  /** Begins to answer queries, also those that have waited. */
  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    for (const { resolver } of this.#resolvers.values()) resolver.listen();
  }

  /** The UDP socket of a sandbox's resolver. While another process keeps it open, queries wait for the next daemon. */
  socketOf(containerId: string): number | undefined {
    return this.#resolvers.get(containerId)?.resolver.sockets.udp;
  }

  /**
   * Starts the resolver of a sandbox, or replaces it. `zone` is called for each query. It should return the same object
   * until a name changes, because answers are cached for each object. `upstreams` replaces the name servers of
   * `DnsServerDeps` for this sandbox, unless it is empty. They are asked from the sandbox and get a cache of their own,
   * because an address may mean another server in each sandbox. Throws INTERNAL if the namespace does not exist.
   */
  async addSandbox(
    containerId: string,
    namespacePath: string,
    zone: () => Zone,
    upstreams: readonly string[] = [],
  ): Promise<void> {
    const { log, clock, keptSocket } = this.#deps;
    const forwarder =
      upstreams.length === 0
        ? this.#forwarder
        : new Forwarder(
            { ...this.#deps, upstreams: () => serverAddresses(upstreams, zone) },
            namespacePath,
          );
    await this.#mutex.run(containerId, async () => {
      await this.#remove(containerId);
      const sockets = await openResolverSockets(
        namespacePath,
        await keptSocket?.(containerId),
        log,
      );
      const resolver = new SandboxResolver(sockets, { zone, forwarder, log, clock });
      this.#resolvers.set(containerId, { resolver, namespacePath });
      if (!this.#isPaused) resolver.listen();
      this.#repairLater();
    });
  }

  /** Stops the resolver of a sandbox. Does nothing if there is none. */
  removeSandbox(containerId: string): Promise<void> {
    return this.#mutex.run(containerId, () => this.#remove(containerId));
  }

  /** Restores the redirection of port 53 in sandboxes whose container has flushed its nftables. */
  async repair(): Promise<void> {
    for (const containerId of [...this.#resolvers.keys()]) {
      await this.#mutex
        .run(containerId, () => this.#repair(containerId))
        .catch((err: unknown) => {
          this.#deps.log.warn({ containerId, err }, "cannot repair a sandbox's resolver");
        });
    }
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#resolvers.keys()].map((id) => this.removeSandbox(id)));
    this.#repairTimer?.cancel();
    this.#repairTimer = undefined;
  }

  async #remove(containerId: string): Promise<void> {
    const served = this.#resolvers.get(containerId);
    this.#resolvers.delete(containerId);
    await served?.resolver.close();
  }

  async #repair(containerId: string): Promise<void> {
    const served = this.#resolvers.get(containerId);
    const ports = served?.resolver.sockets.ports;
    if (served === undefined || ports === undefined) return;
    if (!(await hasRedirect(served.namespacePath)))
      await redirectPorts(served.namespacePath, ports);
  }

  #repairLater(): void {
    if (this.#resolvers.size === 0) return;
    this.#repairTimer ??= this.#deps.clock.setTimer(repairIntervalMs, () => {
      this.#repairTimer = undefined;
      void this.repair().then(() => this.#repairLater());
    });
  }
}
