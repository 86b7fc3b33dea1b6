import { ClusterError } from "../../base/errors.ts";
import { readText } from "../../base/read-text.ts";
import { withLinks } from "../../dns/linked-zone.ts";
import { localNames } from "../../dns/local-names.ts";
import { NameIndex } from "../../dns/name-index.ts";
import type { DnsServer } from "../../dns/server.ts";
import { makeZone, type Zone } from "../../dns/zone.ts";
import type { LocalNetworks } from "../../local-networks/local-networks.ts";
import { defaultNetworkName, isGatewayNetwork } from "../../local-networks/local-state.ts";
import {
  type HostResolver,
  needsResolver,
  type ResolverSettings,
  readResolvConf,
  resolvConfText,
} from "../../local-networks/resolver-files.ts";
import type { AssignmentSet } from "../../worker/agent/assignment-set.ts";
import type { SandboxRequest } from "../../worker/containers/container-networks.ts";
import type { SwarmEndpoints } from "./swarm-endpoints.ts";

export interface SandboxNamesDeps {
  readonly local: LocalNetworks;
  readonly swarm: SwarmEndpoints;
  readonly dns: DnsServer;
  /** The name servers of the --dns option; empty = those of the host. */
  readonly nameServers: readonly string[];
}

/** Resolves names for standalone containers, on the networks of this node and on those of the swarm. */
export class SandboxNames {
  readonly #deps: SandboxNamesDeps;
  readonly #zones = new Map<string, { zone: Zone; assigned: AssignmentSet | undefined }>();
  readonly #swarmNames = new NameIndex();
  /** Undefined when it must be built again. */
  #localNames: NameIndex | undefined;
  /** The containers with a resolver in their sandbox, by id. */
  readonly #resolvers = new Map<string, SandboxRequest>();

  constructor(deps: SandboxNamesDeps) {
    this.#deps = deps;
  }

  /** Must be called when containers were added, removed or renamed. */
  changed(): void {
    this.#zones.clear();
    this.#localNames = undefined;
  }

  /** Starts a resolver in the container's sandbox if the container needs one. */
  async serve(containerId: string, options: SandboxRequest): Promise<void> {
    const { local, dns, swarm } = this.#deps;
    const endpoints = local.sandboxes.get(containerId)?.endpoints ?? [];
    const named = this.#networks().filter(({ hasNames }) => hasNames);
    const hasNames =
      swarm.of(containerId).length > 0 ||
      endpoints.some(({ networkId }) => named.some(({ id }) => id === networkId));
    if (this.#resolvers.has(containerId)) {
      // Its links may have changed.
      this.#resolvers.set(containerId, options);
      this.#zones.delete(containerId);
      return;
    }
    const host = this.#host();
    if (!needsResolver(hasNames, options, host)) return;
    const dnsOptions = options.dnsOptions.length > 0 ? options.dnsOptions : host.options;
    const zone = () => this.#zoneOf(containerId, dnsOptions);
    await dns.addSandbox(containerId, local.path(containerId), zone, options.dns);
    this.#resolvers.set(containerId, options);
    this.changed();
  }

  /** Stops the resolver of a container. */
  async end(containerId: string): Promise<void> {
    if (this.#resolvers.delete(containerId)) await this.#deps.dns.removeSandbox(containerId);
    this.#zones.delete(containerId);
  }

  /** The content of the container's resolv.conf. */
  resolvConf(containerId: string, options: ResolverSettings): string {
    return resolvConfText(this.#resolvers.has(containerId), options, this.#host());
  }

  // Called for each DNS query, so the zone is built only when something has changed.
  #zoneOf(containerId: string, dnsOptions: readonly string[]): Zone {
    const { local, swarm } = this.#deps;
    const assigned = swarm.assigned();
    const cached = this.#zones.get(containerId);
    if (cached !== undefined && cached.assigned === assigned) return cached.zone;
    const attached = swarm.of(containerId);
    if (attached.length > 0 && assigned === undefined) {
      // Without an answer the client asks again. An upstream server would answer that the name does not exist.
      throw new ClusterError("UNAVAILABLE", "the names of the swarm are not known yet");
    }
    if (attached.length > 0 && assigned !== undefined) this.#swarmNames.update(assigned);
    const endpoints = local.sandboxes.get(containerId)?.endpoints ?? [];
    const ofSwarm = attached.map(({ networkId, ip }) => ({ networkId, address: ip }));
    const owner = { attachments: [...endpoints, ...ofSwarm], ownNames: [], dnsOptions };
    const zone = withLinks(
      makeZone(owner, this.#namesOfNode(), this.#swarmNames),
      this.#resolvers.get(containerId)?.links,
    );
    this.#zones.set(containerId, { zone, assigned });
    return zone;
  }

  #namesOfNode(): NameIndex {
    if (this.#localNames === undefined) {
      this.#localNames = new NameIndex();
      const containers = this.#deps.local.sandboxes.all().map((sandbox) => ({
        ...sandbox,
        hostnames: this.#resolvers.get(sandbox.containerId)?.hostnames ?? [],
      }));
      this.#localNames.update(localNames(this.#networks(), containers));
    }
    return this.#localNames;
  }

  #networks() {
    return this.#deps.local.networks
      .all()
      .map(({ id, name, internal, subnet, moreSubnets = [], parent }) => ({
        id,
        name,
        internal,
        // Macvlan and ipvlan networks share their subnets with other hosts, whose names outside servers know.
        ...(parent === undefined ? { subnet, ipam: { configs: moreSubnets } } : { subnet: "" }),
        hasNames: name !== defaultNetworkName && !isGatewayNetwork(name),
      }));
  }

  #host(): HostResolver {
    const { nameServers } = this.#deps;
    const host = readResolvConf(readText("/etc/resolv.conf"));
    return nameServers.length === 0 ? host : { ...host, servers: nameServers };
  }
}
