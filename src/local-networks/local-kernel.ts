import { mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { CoalescedRun } from "../base/async/coalesced-run.ts";
import { KeyedMutex } from "../base/async/keyed-mutex.ts";
import { parseSubnet } from "../base/ip.ts";
import type { OutboundOptions } from "../network/ipv6-only/outbound-ipv6.ts";
import { type MetadataOptions, planMetadataOutput } from "../network/isolation/metadata-rules.ts";
import { type RouterOptions, SourceGuard } from "../network/isolation/source-guard.ts";
import { ipBatch, setSysctls, tryIn } from "../network/kernel/commands.ts";
import { addGatewayAddress } from "../network/kernel/ipv6-links.ts";
import { listLinks } from "../network/kernel/list-links.ts";
import {
  createSandboxNamespace,
  namespaceExists,
  removeNamespaceFile,
} from "../network/kernel/namespace-file.ts";
import { narrowOutwardMtu } from "../network/kernel/outward-mtu.ts";
import { RuleTable } from "../network/kernel/rule-table.ts";
import { type HostNames, metadataTable } from "../network/names.ts";
import { HairpinPorts } from "../network/ports/hairpin-ports.ts";
import type { Ipv6Options } from "../network/ports/ipv6-options.ts";
import { PortRelays } from "../network/ports/port-relays.ts";
import { UdpSenders } from "../network/ports/udp-senders.ts";
import { withOutwardMtu } from "./bridge-options.ts";
import { addLinks, createHostLinks, removeLinks, setDefaultRoutes } from "./endpoint-links.ts";
import { localPorts } from "./local-ports.ts";
import {
  planHairpinPorts,
  planLocalRules,
  planRelayedPorts,
  planUdpReceivers,
} from "./local-rules.ts";
import {
  interfaceAddress,
  type LocalEndpoint,
  type LocalNetwork,
  type LocalSandbox,
  subnetsOf,
} from "./local-state.ts";
import { outboundLinkOf } from "./outbound-link.ts";
import { planOwnParent } from "./parent-links.ts";
import { planBridge, planEndpoint, planReconfiguration } from "./plan-local-links.ts";

/** Inputs for a sandbox's anti-spoofing rules, besides its endpoints. */
export interface LocalSourceOptions extends RouterOptions, OutboundOptions, MetadataOptions {
  /** A task's address on the swarm's egress bridge. */
  readonly egressAddressOf?: (containerId: string) => string | undefined;
}

export interface LocalKernelOptions extends Ipv6Options, LocalSourceOptions {
  readonly names: HostNames;
  /** The folder where the sandboxes' namespaces are mounted. */
  readonly folder: string;
  /** Path of the user namespace that owns the sandboxes; the host's when absent. */
  readonly userNamespace?: string | undefined;
  /** The maximum MTU for bridges without an MTU option. */
  readonly mtuMax?: number | undefined;
  readonly networks: () => readonly LocalNetwork[];
  /** All sandboxes, including those that are being created. */
  readonly sandboxes: () => readonly LocalSandbox[];
}

/**
 * Creates and removes the bridges, links, namespaces and rules of local networks. Its own state can be read from the
 * kernel again.
 */
export class LocalKernel {
  /** The anti-spoofing rules of the bridges. */
  readonly sources: SourceGuard;
  readonly #options: LocalKernelOptions;
  readonly #mutex = new KeyedMutex();
  readonly #rules = new CoalescedRun(() => this.#applyRules());
  readonly #table: RuleTable;
  /** Undefined while no network has IPv6. */
  #table6: RuleTable | undefined;
  readonly #relays: PortRelays;
  readonly #hairpins: HairpinPorts;
  readonly #udpFlows = new UdpSenders();
  readonly #bridges = new Set<string>();
  /** Whether the next run compares the kernel's rules with the expected ones. */
  #verify = false;
  #outwardMtu: number | undefined;

  constructor(options: LocalKernelOptions) {
    this.#options = options;
    this.#relays = new PortRelays(options);
    this.#hairpins = new HairpinPorts(options.names.localTable, options.log);
    this.#table = new RuleTable(undefined, options.names.localTable);
    const { names, sandboxes, egressAddressOf, isRouter, outbound, log } = options;
    const bridgePorts = () =>
      sandboxes().flatMap((sandbox) => {
        // Only tasks, which bring their own namespace, have an address on the egress bridge.
        const egressAddress = sandbox.taskNamespace && egressAddressOf?.(sandbox.containerId);
        const isExempt = isRouter?.(this.#pathOf(sandbox)) === true;
        return localPorts(sandbox, egressAddress ?? "", isExempt, outbound?.isIpv6Only);
      });
    this.sources = new SourceGuard({
      namespace: undefined,
      table: names.localSourcesTable,
      ports: bridgePorts,
      metadataAddresses: options.metadataAddresses,
      log,
    });
  }

  path(containerId: string): string {
    return join(this.#options.folder, containerId);
  }

  isOpen(sandbox: LocalSandbox): boolean {
    return namespaceExists(this.#pathOf(sandbox));
  }

  /** Creates the parent link of a macvlan or ipvlan network, if it is the daemon's and does not exist. */
  async ensureParent({ parent }: LocalNetwork): Promise<void> {
    if (parent?.isOwn !== true || (await this.#listHostLinks()).has(parent.link)) return;
    await createHostLinks(planOwnParent(parent.link));
    // The host takes no part in the network, not even by a link-local address.
    setSysctls(undefined, { [`ipv6/conf/${parent.link}/disable_ipv6`]: "1" });
  }

  /** Removes the daemon's parent link with the last network on it. */
  async removeParent({ id, parent }: LocalNetwork): Promise<void> {
    const isShared = this.#options
      .networks()
      .some((other) => other.id !== id && other.parent?.link === parent?.link);
    if (parent?.isOwn && !isShared) await tryIn(undefined, "ip", ["link", "del", parent.link]);
  }

  hasBridge({ bridge }: LocalNetwork): boolean {
    return this.#bridges.has(bridge);
  }

  /** Creates the network's bridge if it does not exist. */
  ensureBridge(network: LocalNetwork): Promise<void> {
    return this.#mutex.run(network.bridge, async () => {
      if (this.#bridges.has(network.bridge)) return;
      this.#outwardMtu = await narrowOutwardMtu(this.#options.mtuMax, this.#outwardMtu);
      await this.#applyBridge(network, (await this.#listHostLinks()).has(network.bridge));
      await this.#rules.request();
    });
  }

  /**
   * Removes the network's address from its bridge, before the bridge gets another one. No container may be on the
   * network.
   */
  dropAddress({ bridge, gateway, subnet }: LocalNetwork): Promise<void> {
    return this.#mutex.run(bridge, async () => {
      const address = `${gateway}/${parseSubnet(subnet).prefix}`;
      await tryIn(undefined, "ip", ["addr", "del", address, "dev", bridge]);
    });
  }

  /** Does nothing if there is no such bridge. */
  removeBridge({ bridge }: LocalNetwork): Promise<void> {
    return this.#mutex.run(bridge, async () => {
      this.#bridges.delete(bridge);
      await tryIn(undefined, "ip", ["link", "del", bridge]);
      await this.#rules.request();
    });
  }

  /** Creates the sandbox's namespace with all its links. */
  async open(sandbox: LocalSandbox): Promise<void> {
    if (sandbox.taskNamespace === undefined) {
      await createSandboxNamespace(this.#pathOf(sandbox), this.#options.userNamespace);
    }
    await Promise.all([this.sources.sync(), this.#link(sandbox, sandbox.endpoints)]);
    if (sandbox.blocksMetadata && sandbox.endpoints.some(({ port }) => port === "")) {
      const chains = planMetadataOutput(this.#options.metadataAddresses ?? []);
      await new RuleTable(this.#pathOf(sandbox), metadataTable, "inet").apply(chains);
    }
    if (hasRules(sandbox)) await this.#rules.request();
  }

  /** Removes the sandbox's links and namespace, whichever of them exist. */
  async close(sandbox: LocalSandbox): Promise<void> {
    await this.unlink(sandbox, sandbox.endpoints);
    removeNamespaceFile(this.path(sandbox.containerId));
    if (hasRules(sandbox)) await this.#rules.request();
  }

  /** Creates the link of an endpoint that was added to the sandbox. */
  async connect(sandbox: LocalSandbox, endpoint: LocalEndpoint): Promise<void> {
    await this.sources.sync(); // Anti-spoofing rules first, because the container is already running.
    await this.#link(sandbox, [endpoint]);
    await this.#rules.request();
  }

  /** Updates the default route and the rules after an endpoint was removed: another network may be the gateway now. */
  async afterDisconnect(sandbox: LocalSandbox): Promise<void> {
    await setDefaultRoutes(this.#pathOf(sandbox), sandbox, this.#networks());
    await this.#connectOutbound(sandbox);
    await this.#rules.request();
  }

  unlink(sandbox: LocalSandbox, endpoints: readonly LocalEndpoint[]): Promise<void> {
    return removeLinks(this.#pathOf(sandbox), endpoints);
  }

  /**
   * Creates missing bridges and rules again and deletes leftover links of this daemon. `bridges` are the networks that
   * need a bridge. Resolves with the links of the host's namespace and the bridge of each.
   */
  async repair(bridges: readonly LocalNetwork[]): Promise<ReadonlyMap<string, string>> {
    const links = await this.#listHostLinks();
    await this.#removeLeftovers(links);
    if (bridges.length > 0)
      this.#outwardMtu = await narrowOutwardMtu(this.#options.mtuMax, this.#outwardMtu);
    for (const network of bridges) {
      await this.#mutex.run(network.bridge, () =>
        this.#applyBridge(network, links.has(network.bridge)),
      );
    }
    this.#verify = true;
    await this.#rules.request();
    return links;
  }

  /**
   * Creates the sandbox's missing links and connects the others to their bridges again. Resolves with whether any link
   * was missing.
   */
  async relink(sandbox: LocalSandbox): Promise<boolean> {
    const links = await this.#listHostLinks();
    const networks = this.#networks();
    // An endpoint's `port` names the host's end of its veth pair; "" for macvlan and ipvlan.
    const missing = sandbox.endpoints.filter(({ port }) => port !== "" && !links.has(port));
    if (missing.length > 0) await this.#link(sandbox, missing);
    const path = this.#pathOf(sandbox);
    const reattachLines = sandbox.endpoints
      .filter(({ port }) => links.has(port))
      .flatMap((endpoint) => {
        const network = networks.get(endpoint.networkId);
        return network === undefined ? [] : planEndpoint(endpoint, network, path).portLines;
      });
    await ipBatch(undefined, reattachLines);
    if (hasRules(sandbox)) await this.#rules.request();
    return missing.length > 0;
  }

  /** Applies changed options of a network to its bridge and to the links that are on it. */
  async reconfigure(network: LocalNetwork): Promise<void> {
    if (!this.hasBridge(network)) return;
    // Apply the rules before the loop too. Doing so sets the `isolated` flag on links that were isolated by rules until
    // now, and the loop must come later to clear that flag if the new options require it.
    await this.applyRules();
    const desired = withOutwardMtu(network, this.#outwardMtu);
    for (const sandbox of this.#options.sandboxes()) {
      for (const endpoint of sandbox.endpoints.filter(
        ({ networkId }) => networkId === network.id,
      )) {
        const { hostLines, lines } = planReconfiguration(endpoint, desired);
        await ipBatch(undefined, hostLines)
          .then(() => ipBatch(this.#pathOf(sandbox), lines))
          .catch((err: unknown) => {
            const { containerId } = sandbox;
            this.#options.log.warn({ containerId, err }, "cannot change a container's link");
          });
      }
    }
    await this.#mutex.run(network.bridge, () => this.#applyBridge(network, true));
    await this.applyRules();
  }

  /** Call this after a sandbox's published ports or `--link` targets have changed. */
  applyRules(): Promise<void> {
    return this.#rules.request();
  }

  /** Removes namespaces that belong to no sandbox. */
  removeStrayNamespaces(): void {
    const { folder, sandboxes } = this.#options;
    mkdirSync(folder, { recursive: true, mode: 0o711 });
    const containerIds = new Set(sandboxes().map(({ containerId }) => containerId));
    for (const name of readdirSync(folder)) {
      if (!containerIds.has(name)) removeNamespaceFile(join(folder, name));
    }
  }

  /** Waits for pending changes, and stops accepting IPv6 clients for containers without an IPv6 address. */
  async stop(): Promise<void> {
    await this.#rules.idle();
    await this.#relays.stop();
  }

  async #applyBridge(network: LocalNetwork, exists: boolean): Promise<void> {
    await ipBatch(undefined, planBridge(withOutwardMtu(network, this.#outwardMtu), exists));
    // Needed for connections to published ports on 127.0.0.1.
    setSysctls(undefined, { [`ipv4/conf/${network.bridge}/route_localnet`]: "1" });
    const [subnet6] = subnetsOf(network, 6);
    if (subnet6 !== undefined) {
      await addGatewayAddress(network.bridge, interfaceAddress(network, subnet6.gateway).cidr);
      if (!exists || !this.hasBridge(network)) await this.#options.forwardIpv6?.();
    } else if (network.internal) {
      // The rules for IPv4 would not keep IPv6 packets in.
      setSysctls(undefined, { [`ipv6/conf/${network.bridge}/disable_ipv6`]: "1" });
    }
    this.#bridges.add(network.bridge);
  }

  async #link(sandbox: LocalSandbox, endpoints: readonly LocalEndpoint[]): Promise<void> {
    await addLinks(this.#pathOf(sandbox), sandbox, endpoints, this.#networks());
    await this.#connectOutbound(sandbox);
  }

  async #connectOutbound(sandbox: LocalSandbox): Promise<void> {
    const link = outboundLinkOf(this.#pathOf(sandbox), sandbox, this.#networks());
    if (link !== undefined) await this.#options.outbound?.connect(link);
  }

  #pathOf({ containerId, taskNamespace }: LocalSandbox): string {
    return taskNamespace ?? this.path(containerId);
  }

  async #removeLeftovers(links: ReadonlyMap<string, string>): Promise<void> {
    const { names, networks, sandboxes } = this.#options;
    const usedLinks = new Set([
      ...networks().map(({ bridge, parent }) => parent?.link ?? bridge),
      ...sandboxes().flatMap(({ endpoints }) => endpoints.map(({ port }) => port)),
    ]);
    for (const link of links.keys()) {
      const isOwn =
        link.startsWith(names.localBridgePrefix) || link.startsWith(names.localPortPrefix);
      if (isOwn && !usedLinks.has(link)) await tryIn(undefined, "ip", ["link", "del", link]);
    }
  }

  async #applyRules(): Promise<void> {
    const { networks, sandboxes } = this.#options;
    const bridged = networks().filter(({ bridge }) => this.#bridges.has(bridge));
    const verify = this.#verify;
    this.#verify = false;
    // Without bridges, force a full sync, which removes the anti-spoofing table.
    await this.sources.sync(verify || bridged.length === 0);
    if (verify) {
      await this.#table.detectDrift();
      await this.#table6?.detectDrift();
    }
    // Without bridges no rules are needed, so a daemon without containers leaves no table on the host.
    if (bridged.length === 0) await this.#table.remove();
    else await this.#table.apply(planLocalRules(bridged, sandboxes()));
    if (bridged.some(({ ipv6 }) => ipv6)) {
      this.#table6 ??= new RuleTable(undefined, this.#options.names.localTable, "ip6");
      await this.#table6.apply(planLocalRules(bridged, sandboxes(), 6));
    } else {
      await this.#table6?.remove();
      this.#table6 = undefined;
    }
    // Always verify, because a link may have been recreated since the last run.
    await this.#hairpins.apply(planHairpinPorts(bridged, sandboxes()), true);
    await this.#udpFlows
      .sync(undefined, planUdpReceivers(bridged, sandboxes()))
      .catch((err: unknown) => {
        this.#options.log.warn({ err }, "cannot redirect the UDP senders of a published port");
      });
    await this.#relays.apply(planRelayedPorts(bridged, sandboxes()));
  }

  #networks(): ReadonlyMap<string, LocalNetwork> {
    return new Map(
      this.#options
        .networks()
        .map((network) => [network.id, withOutwardMtu(network, this.#outwardMtu)]),
    );
  }

  /** The links of the host's namespace, and the bridge of each. */
  async #listHostLinks(): Promise<ReadonlyMap<string, string>> {
    const links = await listLinks(undefined);
    return new Map(links.map(({ ifname, master }) => [ifname, master ?? ""]));
  }
}

/** Whether the sandbox affects the host's rules, by published ports or by `--link`. */
function hasRules({ ports, linkedIds = [] }: LocalSandbox): boolean {
  return ports.length > 0 || linkedIds.length > 0;
}
