import { CoalescedRun } from "../base/async/coalesced-run.ts";
import { forEachLimited, throwCombined } from "../base/async/for-each-limited.ts";
import { ClusterError } from "../base/errors.ts";
import { namespaceExists } from "../network/kernel/namespace-file.ts";
import { rebalanceFlows } from "./flows/balancer-flows.ts";
import type { Clients } from "./flows/end-connections.ts";
import type { IngressLink } from "./host/plan-ingress-link.ts";
import { withPrefix } from "./networks/plan-network.ts";
import type { OverlayOptions } from "./overlay-options.ts";
import { linkedSandboxes, type OverlayParts } from "./overlay-parts.ts";
import { type VirtualIps, virtualIpsByNetwork } from "./sandboxes/balancer-rules.ts";
import { type IngressPorts, ingressPorts } from "./sandboxes/ingress-isolation.ts";
import { backendOffset } from "./state/backends.ts";
import { bridgeGateway } from "./state/bridge-addresses.ts";
import {
  emptyNetworkState,
  type NetworkState,
  type OverlayEndpoint,
  type OverlayNetwork,
} from "./state/network-state.ts";
import { planPublishedPorts } from "./state/published-ports.ts";
import { UnderlayFinder } from "./state/underlay.ts";

/** How many namespaces are changed at the same time; each change is a child process. */
const concurrencyMax = 8;

/** Brings all parts to the desired state, in dependency order. Runs never overlap. */
export class Reconciler {
  readonly #options: OverlayOptions;
  readonly #parts: OverlayParts;
  readonly #underlay = new UnderlayFinder();
  readonly #run = new CoalescedRun(() => this.#reconcile());
  /** The state for the next run; `NetworkSet` holds the state of the current run. */
  #desired: NetworkState = emptyNetworkState;
  /** The state that the load balancers follow in the current run. */
  #balancerState: NetworkState = emptyNetworkState;
  /** Remote endpoints whose path has a lower MTU than their network. */
  #behindLowMtu: readonly OverlayEndpoint[] = [];
  /** The endpoints of stopped local tasks whose addresses still forward to their services. */
  #forwarders: readonly OverlayEndpoint[] = [];
  #virtualIps: VirtualIps = new Map();
  #ingressPorts: IngressPorts | undefined;
  /** Whether any state was applied; until then the kernel's networks are left unchanged. */
  #hasState = false;
  /** Whether the next run is a repair, which rereads the kernel's state instead of trusting cached state. */
  #verify = false;

  constructor(options: OverlayOptions, parts: OverlayParts) {
    this.#options = options;
    this.#parts = parts;
  }

  get desired(): NetworkState {
    return this.#desired;
  }

  get virtualIps(): VirtualIps {
    return this.#virtualIps;
  }

  get ingressPorts(): IngressPorts | undefined {
    return this.#ingressPorts;
  }

  get behindLowMtu(): readonly OverlayEndpoint[] {
    return this.#behindLowMtu;
  }

  get forwarders(): readonly OverlayEndpoint[] {
    return this.#forwarders;
  }

  /** The namespaces from which this node's connections to tasks originate. */
  clients(): Clients {
    const { networks, bridge } = this.#parts;
    const network = this.#ingressNetwork();
    return {
      sandboxes: linkedSandboxes(this.#parts),
      ingress: network && {
        id: network.id,
        path: networks.namespace(network.id).path,
        gateway: bridgeGateway(bridge.subnet),
      },
    };
  }

  async findUnderlay(verify = false): Promise<void> {
    this.#parts.networks.underlay = await this.#underlay.find(
      this.#options.dataPathAddress(),
      verify,
    );
  }

  /** Resolves after a run that began after this call. */
  run(): Promise<void> {
    return this.#run.request();
  }

  idle(): Promise<void> {
    return this.#run.idle();
  }

  /** See `Overlay.apply`. */
  async apply(state: NetworkState): Promise<void> {
    const before = this.#hasState ? this.#desired : undefined;
    this.#desired = state;
    this.#hasState = true;
    await this.#run.request();
    // Guard the bridge ports of adopted sandboxes. This needs the state, to identify the ingress network.
    if (before === undefined) await this.#parts.networks.syncSourceGuards();
    // The caller stops the removed backends once this promise resolves. Conntrack entries of their unanswered
    // connections must be deleted first, so that the SYN retransmitted after a second goes to another backend.
    await this.#rebalance(before, state);
  }

  /** See `Overlay.applyStored`. */
  async applyStored(state: NetworkState): Promise<void> {
    const exists = ({ id }: OverlayNetwork) =>
      namespaceExists(this.#parts.networks.existing(id)?.path ?? "");
    if (this.#hasState || state.networks.length === 0 || !state.networks.every(exists)) return;
    this.#desired = state;
    await this.#run.request();
    // The previous daemon may have balanced to any task, so treat them all as previously serving. Endpoints without a
    // task id belong to nodes.
    const endpoints = state.endpoints.map((endpoint) => ({
      ...endpoint,
      serving: endpoint.taskId !== "",
    }));
    await this.#rebalance({ ...state, endpoints }, state);
  }

  async #rebalance(before: NetworkState | undefined, state: NetworkState): Promise<void> {
    const ingress = this.#ingressNetwork();
    await rebalanceFlows(before, state, {
      ingressPath: ingress && this.#parts.networks.namespace(ingress.id).path,
      sandboxes: linkedSandboxes(this.#parts),
      virtualIps: this.#virtualIps,
    });
  }

  /** A run that reads the kernel's state instead of relying on what was applied before. */
  async repair(): Promise<void> {
    const errors = await collectErrors(() => this.#parts.bridge.recheck());
    this.#verify = true;
    await this.#run.request();
    throwCombined(errors);
  }

  /** Forgets the state and removes everything. Resolves with the failures of single sandboxes. */
  async removeAll(): Promise<unknown[]> {
    this.#hasState = false;
    this.#desired = emptyNetworkState;
    this.#parts.networks.state = emptyNetworkState;
    this.#planBalancers();
    const ids = this.#parts.sandboxes.all().map(({ record }) => record.containerId);
    const attached = this.#parts.attached
      .sandboxes()
      .flatMap(({ record: { containerId, attachments } }) =>
        attachments.map(({ networkId }) => ({ containerId, networkId })),
      );
    const errors = [
      ...(await forEachLimited(ids, concurrencyMax, (id) => this.#parts.sandboxes.remove(id))),
      ...(await forEachLimited(attached, concurrencyMax, ({ containerId, networkId }) =>
        this.#parts.attached.disconnect(containerId, networkId),
      )),
    ];
    await this.#parts.networks.removeUnused(new Set());
    await this.#parts.egressSources.sync(true);
    await this.#parts.host.removeAll();
    return errors;
  }

  async #reconcile(): Promise<void> {
    const verify = this.#verify;
    this.#verify = false;
    // Only needed on repair: new sandboxes install their own anti-spoofing rules, and normal runs should not wait.
    if (verify) await this.#parts.egressSources.sync(true);
    if (!this.#hasState) {
      const hasStoredState = this.#desired !== emptyNetworkState; // Set by `applyStored`.
      if (hasStoredState) {
        this.#planBalancers();
        throwCombined(await this.#syncBalancers(verify));
      } else if (!this.#parts.host.adopted) {
        // Rules adopted from a previous daemon are left alone, so its ports stay published until a state arrives.
        await this.#publish(verify);
      }
      return;
    }
    const networks = this.#parts.networks;
    // Use one state for the whole run: a load balancer must not name an endpoint that the networks cannot reach yet.
    networks.state = this.#desired;
    this.#planBalancers();
    const local = this.#options.dataPathAddress();
    if (local === "" && networks.state.networks.length > 0) {
      throw new ClusterError("UNAVAILABLE", "this node's data path address is not known yet");
    }
    await this.findUnderlay(verify);
    await Promise.all([this.#options.closeVxlanPort?.(), networks.syncTunnel(verify)]);
    if (verify) this.#logMissingNamespaces();
    const errors = await forEachLimited(networks.state.networks, concurrencyMax, async ({ id }) => {
      const namespace = networks.namespace(id);
      if (verify) namespace.invalidate();
      await namespace.sync();
      await this.#parts.mtus.sync(id, verify);
      if (verify) await namespace.sources.sync(true);
    });
    const balancerErrors = await this.#syncBalancers(verify);
    await networks.removeUnused(this.#usedNetworks());
    throwCombined([...errors, ...balancerErrors]);
  }

  #planBalancers(): void {
    const state = this.#desired;
    this.#balancerState = state;
    this.#virtualIps = virtualIpsByNetwork(state, this.#virtualIps);
    this.#ingressPorts = ingressPorts(state, this.#options.defaultHostIp);
    this.#behindLowMtu = state.endpoints.filter(({ isBehindLowMtu }) => isBehindLowMtu);
    this.#forwarders = state.endpoints.filter(({ local, forwarding }) => local && forwarding);
  }

  /** Resolves with the failures. */
  async #syncBalancers(verify: boolean): Promise<unknown[]> {
    const errors = await Promise.all([
      forEachLimited(linkedSandboxes(this.#parts), concurrencyMax, (sandbox) =>
        sandbox.syncRules(verify),
      ),
      collectErrors(() => this.#publish(verify)),
    ]);
    return errors.flat();
  }

  /** The ingress network (routing mesh), if this node is on it. */
  #ingressNetwork(): OverlayNetwork | undefined {
    const { networks } = this.#balancerState;
    return networks.find(({ ingress, nodeAddress }) => ingress && nodeAddress !== "");
  }

  #ingressLink(): Omit<IngressLink, "gateway"> | undefined {
    const network = this.#ingressNetwork();
    return (
      network && {
        namespacePath: this.#parts.networks.namespace(network.id).path,
        nodeAddress: withPrefix(network.nodeAddress, network.subnet),
        entry: this.#parts.sandboxes.ingressEntry(),
        mtu: this.#parts.networks.underlay.mtu,
      }
    );
  }

  #publish(verify: boolean): Promise<void> {
    const ports = planPublishedPorts(
      this.#balancerState,
      linkedSandboxes(this.#parts).map(({ record }) => record),
      this.#options.defaultHostIp,
    );
    return this.#parts.host.publish(
      ports,
      this.#ingressLink(),
      backendOffset(this.#options.instance),
      verify,
    );
  }

  #logMissingNamespaces(): void {
    for (const { record, path } of linkedSandboxes(this.#parts)) {
      if (namespaceExists(path)) continue;
      const { containerId } = record;
      this.#options.log.error({ containerId }, "a sandbox's network namespace is gone");
    }
  }

  #usedNetworks(): ReadonlySet<string> {
    const all = [...this.#parts.sandboxes.all(), ...this.#parts.attached.sandboxes()];
    const attachments = all.flatMap(({ record }) => record.attachments);
    return new Set(attachments.map(({ networkId }) => networkId));
  }
}

async function collectErrors(fn: () => Promise<void>): Promise<unknown[]> {
  try {
    await fn();
    return [];
  } catch (error) {
    return [error];
  }
}
