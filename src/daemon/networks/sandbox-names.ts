import { readText } from "../../base/read-text.ts";
import { localNames } from "../../dns/local-names.ts";
import type { ResolverClient } from "../../dns/resolver-client.ts";
import type { LocalNetworks } from "../../local-networks/local-networks.ts";
import { defaultNetworkName, isGatewayNetwork } from "../../local-networks/local-state.ts";
import {
  type HostResolver,
  needsResolver,
  type ResolverSettings,
  readResolvConf,
  resolvConfText,
} from "../../local-networks/resolver-files.ts";
import type { SandboxRequest } from "../../worker/containers/container-networks.ts";
import type { SwarmEndpoints } from "./swarm-endpoints.ts";

export interface SandboxNamesDeps {
  readonly local: LocalNetworks;
  readonly swarm: SwarmEndpoints;
  readonly dns: ResolverClient;
  /** The name servers of the --dns option; empty = those of the host. */
  readonly nameServers: readonly string[];
}

/** Resolves names for standalone containers, on the networks of this node and on those of the swarm. */
export class SandboxNames {
  readonly #deps: SandboxNamesDeps;
  /** The containers with a resolver in their sandbox, by id. */
  readonly #resolvers = new Map<string, SandboxRequest>();
  #isAdopting = true;

  constructor(deps: SandboxNamesDeps) {
    this.#deps = deps;
  }

  /** Must be called once all running containers are adopted. Until then, some of their names are unknown. */
  finishAdoption(): void {
    this.#isAdopting = false;
    this.republish();
  }

  /** Must be called when containers were added, removed, connected or renamed. */
  republish(containerId?: string): void {
    const { local, dns } = this.#deps;
    if (containerId !== undefined) this.#publishSandbox(containerId);
    if (this.#isAdopting) return;
    const containers = local.sandboxes.all().map((sandbox) => ({
      ...sandbox,
      hostnames: this.#resolvers.get(sandbox.containerId)?.hostnames ?? [],
    }));
    dns.setNames("local", { ...localNames(this.#networks(), containers), isComplete: true });
  }

  /** Lets the resolver start early if the container is going to need it. */
  warmUp(request: SandboxRequest): void {
    const networksWithoutDns = this.#networks().flatMap(({ id, name, hasNames }) =>
      hasNames ? [] : [id, name],
    );
    const hasNames = request.endpoints.some(({ network }) => !networksWithoutDns.includes(network));
    const { local, dns } = this.#deps;
    if (needsResolver(hasNames, request, this.#readHostResolver(), local.isHostIpv6Only))
      dns.warmUp();
  }

  /** Publishes the container's names, and gives its sandbox a resolver if it needs one. */
  async serve(containerId: string, request: SandboxRequest, isNew = false): Promise<void> {
    const { local, dns } = this.#deps;
    const hasNames = this.#hasNames(containerId);
    const host = this.#readHostResolver();
    const served = this.#resolvers.get(containerId);
    if (served === undefined && !needsResolver(hasNames, request, host, local.isHostIpv6Only))
      return;
    const configuredOptions = request.dnsOptions.length > 0 ? request.dnsOptions : host.options;
    // A sandbox that is already served keeps its DNS options.
    const dnsOptions = served?.dnsOptions ?? configuredOptions;
    this.#resolvers.set(containerId, { ...request, dnsOptions });
    this.republish(containerId);
    // The daemon's start does not wait for the resolver.
    if (isNew || !this.#isAdopting) await dns.waitUntilServed(containerId);
  }

  /** Stops the resolver of a container. */
  stopServing(containerId: string): void {
    this.#resolvers.delete(containerId);
    this.#deps.dns.removeSandbox(containerId);
  }

  /** The content of the container's resolv.conf. */
  resolvConf(containerId: string, options: ResolverSettings): string {
    return resolvConfText(
      this.#resolvers.has(containerId),
      options,
      this.#readHostResolver(),
      this.#hasNames(containerId),
    );
  }

  #hasNames(containerId: string): boolean {
    const { local, swarm } = this.#deps;
    const endpoints = local.sandboxes.get(containerId)?.endpoints ?? [];
    const named = this.#networks().filter(({ hasNames }) => hasNames);
    return (
      swarm.of(containerId).length > 0 ||
      endpoints.some(({ networkId }) => named.some(({ id }) => id === networkId))
    );
  }

  #publishSandbox(containerId: string): void {
    const { local, swarm, dns } = this.#deps;
    const request = this.#resolvers.get(containerId);
    if (request === undefined) return;
    const endpoints = local.sandboxes.get(containerId)?.endpoints ?? [];
    const localAttachments = endpoints.map(({ networkId, address, aliases }) => ({
      networkId,
      address,
      aliases,
    }));
    const swarmAttachments = swarm
      .of(containerId)
      .map(({ networkId, ip }) => ({ networkId, address: ip }));
    dns.setSandbox(containerId, {
      namespacePath: local.path(containerId),
      owner: {
        attachments: [...localAttachments, ...swarmAttachments],
        ownNames: [],
        dnsOptions: request.dnsOptions,
      },
      scopes: swarmAttachments.length > 0 ? ["local", "swarm"] : ["local"],
      upstreams: request.dns,
      links: request.links ?? [],
    });
  }

  /** The local networks. `hasNames` says whether containers on a network can resolve each other's names. */
  #networks() {
    return this.#deps.local.networks
      .all()
      .map(({ id, name, internal, subnet, moreSubnets = [], parent }) => ({
        id,
        name,
        internal,
        // Macvlan and ipvlan subnets are shared with other hosts, so reverse lookups in them are left to upstream
        // servers.
        ...(parent === undefined ? { subnet, ipam: { configs: moreSubnets } } : { subnet: "" }),
        hasNames: name !== defaultNetworkName && !isGatewayNetwork(name),
      }));
  }

  #readHostResolver(): HostResolver {
    const { nameServers } = this.#deps;
    const host = readResolvConf(readText("/etc/resolv.conf"));
    return nameServers.length === 0 ? host : { ...host, servers: nameServers };
  }
}
