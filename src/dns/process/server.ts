import { closeSync } from "node:fs";
import { forEachLimited } from "../../base/async/for-each-limited.ts";
import type { Clock } from "../../base/clock.ts";
import { errorMessage } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import type { Random } from "../../base/random.ts";
import { isMounted } from "../control/namespace-inode.ts";
import type { Handover } from "../control/protocol.ts";
import {
  applyUpdate,
  emptyState,
  type ProcessRef,
  type ResolverState,
  type Sandbox,
  type StateUpdate,
} from "../control/resolver-state.ts";
import { Forwarder } from "../handlers/forward.ts";
import type { Upstreams } from "../handlers/forward-settings.ts";
import { Ipv6Preference } from "../handlers/ipv6-preference.ts";
import { serverAddresses } from "../named-servers.ts";
import { SandboxResolver } from "../sandbox-resolver.ts";
import { hasRedirect, redirectPorts } from "../sockets/port-redirect.ts";
import { openResolverSockets, type ResolverSockets } from "../sockets/resolver-sockets.ts";
import { routeSource } from "../sockets/route-source.ts";
import { channelsIn } from "../sockets/upstream-channel.ts";
import { copyConmonSocket } from "./conmon-socket.ts";
import { Zones } from "./zones.ts";

/** The concurrency limit for opening sandbox sockets. */
const openingMax = 4;

export interface DnsServerDeps {
  /** The host's resolv.conf. This is called for each forwarded query. */
  readonly hostUpstreams: () => Upstreams;
  /** Duplicates a file descriptor of another process, if the kernel allows it. */
  readonly copyFileOf: (owner: ProcessRef, fd: number) => Promise<number | undefined>;
  readonly clock: Clock;
  readonly log: Logger;
  readonly random: Random;
}

/**
 * The DNS server that containers reach at 127.0.0.11:53, by UDP and TCP. It opens sockets in the network namespace of
 * each container (its sandbox), so the socket of a query tells which container asks. Calls must not overlap.
 */
export class DnsServer {
  readonly #deps: DnsServerDeps;
  readonly #forwarder: Forwarder;
  readonly #preference: Ipv6Preference;
  readonly #zones = new Zones();
  readonly #resolvers = new Map<string, SandboxResolver>();
  #state = emptyState;
  #failures: Record<string, string> = {};

  constructor(deps: DnsServerDeps) {
    this.#deps = deps;
    this.#forwarder = new Forwarder({ ...deps, open: channelsIn() });
    this.#preference = new Ipv6Preference({ sourceOf: routeSource, clock: deps.clock });
  }

  get state(): ResolverState {
    return this.#state;
  }

  /** Why sandboxes have no sockets, by container id. Each update and repair tries them again. */
  get failures(): Readonly<Record<string, string>> {
    return this.#failures;
  }

  get sockets(): Handover["sockets"] {
    return Object.fromEntries([...this.#resolvers].map(([id, { sockets }]) => [id, sockets]));
  }

  async apply(update: StateUpdate, predecessor?: Handover): Promise<void> {
    const before = this.#state.sandboxes;
    this.#state = applyUpdate(this.#state, update);
    // Close the resolvers of sandboxes that were removed, or whose namespace was replaced.
    for (const [id, sandbox] of update.sandboxes) {
      if (sandbox?.namespaceInode === before.get(id)?.namespaceInode) continue;
      this.#resolvers.get(id)?.close();
      this.#resolvers.delete(id);
    }
    await this.#serveAll(predecessor);
  }

  /** Forgets the sandboxes that were unmounted. Their sockets would keep the namespaces alive. */
  async sweep(): Promise<void> {
    const { upstreams, sandboxes } = this.#state;
    const gone = [...sandboxes].filter(([, sandbox]) => !isMounted(sandbox));
    if (gone.length > 0)
      await this.apply({ upstreams, names: [], sandboxes: gone.map(([id]) => [id, null]) });
  }

  /** Restores the redirection of port 53 in sandboxes whose container has flushed its nftables. */
  async repair(): Promise<void> {
    await this.#serveAll();
    for (const [containerId, { namespacePath }] of this.#state.sandboxes) {
      const ports = this.#resolvers.get(containerId)?.sockets.ports;
      try {
        if (ports !== undefined && !(await hasRedirect(namespacePath)))
          await redirectPorts(namespacePath, ports);
      } catch (err) {
        this.#deps.log.warn({ containerId, err }, "cannot repair a sandbox's resolver");
      }
    }
  }

  /** Stops accepting queries, and resolves once those in flight are answered. */
  async drain(): Promise<void> {
    await Promise.all([...this.#resolvers.values()].map((resolver) => resolver.drain()));
  }

  async #serveAll(predecessor?: Handover): Promise<void> {
    const { sandboxes, names } = this.#state;
    const failures: Record<string, string> = {};
    const missing = [...sandboxes].filter(([id]) => !this.#resolvers.has(id));
    await forEachLimited(missing, openingMax, async ([containerId, sandbox]) => {
      if (!isMounted(sandbox)) return;
      try {
        const sockets =
          (await this.#inherit(containerId, predecessor)) ?? (await this.#bind(sandbox));
        this.#resolvers.set(containerId, this.#makeResolver(containerId, sandbox, sockets));
      } catch (err) {
        failures[containerId] = errorMessage(err);
        if (!(containerId in this.#failures))
          this.#deps.log.error({ containerId, err }, "cannot open a sandbox's DNS sockets");
      }
    });
    this.#failures = failures;
    // Only start answering once all of a sandbox's sources of names (scopes) have arrived.
    for (const [id, { scopes }] of sandboxes)
      if (scopes.every((scope) => names.has(scope))) this.#resolvers.get(id)?.listen();
  }

  async #inherit(
    containerId: string,
    predecessor?: Handover,
  ): Promise<ResolverSockets | undefined> {
    const sockets = predecessor?.sockets[containerId];
    if (predecessor === undefined || sockets === undefined) return undefined;
    const udp = await this.#deps.copyFileOf(predecessor.process, sockets.udp);
    const tcp = await this.#deps.copyFileOf(predecessor.process, sockets.tcp);
    if (udp !== undefined && tcp !== undefined) return { ...sockets, udp, tcp };
    for (const fd of [udp, tcp]) if (fd !== undefined) closeSync(fd);
    return undefined;
  }

  async #bind({ namespacePath, conmon }: Sandbox): Promise<ResolverSockets> {
    const { copyFileOf, log } = this.#deps;
    return await openResolverSockets(
      namespacePath,
      await copyConmonSocket(conmon, copyFileOf),
      log,
    );
  }

  // A sandbox with custom DNS servers gets its own forwarder, because the same address may be a different
  // server in each sandbox.
  #makeResolver(containerId: string, sandbox: Sandbox, sockets: ResolverSockets): SandboxResolver {
    const current = () => this.#state.sandboxes.get(containerId) ?? sandbox;
    const zone = () => this.#zones.of(current(), this.#state);
    const forwardsFromHost = sandbox.upstreams.length === 0;
    const upstreams = (): Upstreams => {
      const host = this.#deps.hostUpstreams();
      const ofNode = this.#state.upstreams.length > 0 ? this.#state.upstreams : host.servers;
      return {
        servers: forwardsFromHost ? ofNode : serverAddresses(current().upstreams, zone),
        options: [...host.options, ...(current().owner.dnsOptions ?? [])],
      };
    };
    const forwarder = forwardsFromHost
      ? this.#forwarder
      : new Forwarder({ ...this.#deps, open: channelsIn(sandbox.namespacePath) });
    return new SandboxResolver(sockets, {
      ...this.#deps,
      zone,
      upstreams,
      forwarder,
      forwardsFromHost,
      withholds: (forwarded) =>
        this.#preference.withholds({ ...forwarded, namespacePath: sandbox.namespacePath }),
    });
  }
}
