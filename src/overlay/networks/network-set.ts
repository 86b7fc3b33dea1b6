import { join } from "node:path";
import { ClusterError } from "../../base/errors.ts";
import type { FastPathOptions } from "../fast-path/loaded-programs.ts";
import { networkPorts, type Sender } from "../state/bridge-ports.ts";
import {
  emptyNetworkState,
  type NetworkState,
  type OverlayNetwork,
  type SandboxRecord,
} from "../state/network-state.ts";
import type { Underlay } from "../state/underlay.ts";
import { desiredTunnel, stateSeenBy, underlayOf } from "../tunnel/plan-tunnel.ts";
import type { Tunnel } from "../tunnel/tunnel.ts";
import { NetworkNamespace } from "./network-namespace.ts";
import { desiredNetwork, desiredNodeEntries, innerMtu } from "./plan-network.ts";

const filePrefix = "net-";

export interface NetworkSetOptions extends FastPathOptions {
  /** The folder where namespaces are mounted. */
  readonly folder: string;
  /** Sandboxes whose links have been created. */
  readonly records: () => readonly SandboxRecord[];
  /** All sandboxes, including those whose links are about to be made. */
  readonly senders: () => readonly Sender<Pick<SandboxRecord, "attachments">>[];
  readonly tunnel: Tunnel;
}

/** The desired overlay networks of this node and their namespaces. */
export class NetworkSet {
  readonly #options: NetworkSetOptions;
  readonly #namespaces = new Map<string, NetworkNamespace>();
  /** The state that the current or last run applies. */
  state: NetworkState = emptyNetworkState;
  /** The host's address and MTU for VXLAN traffic. */
  underlay: Underlay = { local: "", source: "", mtu: 1500 };

  constructor(options: NetworkSetOptions) {
    this.#options = options;
  }

  /** Adopts the network namespaces among these files of the folder. Returns the other file names. */
  adopt(fileNames: readonly string[]): string[] {
    for (const name of fileNames) {
      if (name.startsWith(filePrefix)) this.namespace(name.slice(filePrefix.length));
    }
    // The exec root may be shared with Docker, so skip the names of Docker's own namespaces.
    const dockerNamespacePattern = /^([0-9a-f]{12}|\d+-\w+|lb_\w+|ingress_sbox|default)$/;
    return fileNames.filter(
      (name) => !name.startsWith(filePrefix) && !dockerNamespacePattern.test(name),
    );
  }

  /** Returns the network from the desired state. Throws FAILED_PRECONDITION if it is not there. */
  requireDesired(networkId: string): OverlayNetwork {
    const network = this.state.networks.find(({ id }) => id === networkId);
    if (network === undefined) {
      throw new ClusterError(
        "FAILED_PRECONDITION",
        `network ${networkId} is not set up on this node yet`,
      );
    }
    return network;
  }

  isDesired(networkId: string): boolean {
    return this.state.networks.some(({ id }) => id === networkId);
  }

  /** Like `requireDesired`, but also throws if the network is encrypted and this node's tunnel does not work. */
  requireJoinable(networkId: string): OverlayNetwork {
    const network = this.requireDesired(networkId);
    const { problem } = this.#options.tunnel;
    if (!network.encrypted || problem === undefined) return network;
    throw new ClusterError(
      "FAILED_PRECONDITION",
      `network ${network.name} is encrypted, but on this node ${problem.problem}. To fix it: ${problem.remedy}`,
    );
  }

  mtu(networkId: string): number {
    const network = this.requireDesired(networkId);
    return innerMtu(network, underlayOf(network, this.underlay));
  }

  /** Sets up the WireGuard tunnel if any desired network is encrypted. */
  async syncTunnel(verify: boolean): Promise<void> {
    if (!this.#needsTunnel()) return;
    await this.#options.tunnel.apply(desiredTunnel(this.state, this.underlay), verify);
  }

  /** The network's namespace, which may not exist yet: its `ensure` and `sync` create it. */
  namespace(networkId: string): NetworkNamespace {
    const existing = this.#namespaces.get(networkId);
    if (existing !== undefined) return existing;
    const { folder, records, senders, tunnel, ...shared } = this.#options;
    const namespace = new NetworkNamespace({
      networkId,
      path: join(folder, `${filePrefix}${networkId}`),
      desired: () => {
        const network = this.requireDesired(networkId);
        const underlay = underlayOf(network, this.underlay);
        return {
          ...desiredNetwork(network, stateSeenBy(network, this.state), records(), underlay),
          nodes: desiredNodeEntries(network, this.state, underlay),
        };
      },
      ports: () => {
        const ingress = this.state.networks.some(({ id, ingress }) => ingress && id === networkId);
        return networkPorts({ id: networkId, ingress }, senders());
      },
      underlayNamespace: () =>
        this.requireDesired(networkId).encrypted ? tunnel.ensure() : undefined,
      ...shared,
    });
    this.#namespaces.set(networkId, namespace);
    return namespace;
  }

  /** The network's namespace, if this node has used the network before. */
  existing(networkId: string): NetworkNamespace | undefined {
    return this.#namespaces.get(networkId);
  }

  /** Syncs the anti-spoofing rules of these networks; by default, of all networks. */
  async syncSourceGuards(
    networkIds: readonly string[] = [...this.#namespaces.keys()],
  ): Promise<void> {
    await Promise.all(networkIds.map((id) => this.existing(id)?.sources.sync()));
  }

  /** Removes the namespaces of networks that are neither desired nor `used` by a sandbox. */
  async removeUnused(used: ReadonlySet<string>): Promise<void> {
    for (const [id, namespace] of this.#namespaces) {
      if (used.has(id) || this.isDesired(id)) continue;
      this.#namespaces.delete(id);
      await namespace.remove();
    }
    // A network that is only kept for a sandbox may have its VXLAN device in the tunnel.
    const hasLingeringNetwork = [...this.#namespaces.keys()].some((id) => !this.isDesired(id));
    if (!hasLingeringNetwork && !this.#needsTunnel()) await this.#options.tunnel.remove();
  }

  #needsTunnel(): boolean {
    return this.state.networks.some(({ encrypted }) => encrypted);
  }
}
