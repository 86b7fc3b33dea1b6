import { mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { CoalescedRun } from "../base/async/coalesced-run.ts";
import { forEachLimited, throwCombined } from "../base/async/for-each-limited.ts";
import type { Timer } from "../base/clock.ts";
import { ClusterError } from "../base/errors.ts";
import { namespaceExists } from "../network/kernel/namespace-file.ts";
import { hostNames } from "../network/names.ts";
import type { Listener } from "../network/ports/listeners.ts";
import type { PortProtocol } from "../network/ports/port-protocol.ts";
import { rebalanceFlows } from "./flows/balancer-flows.ts";
import { EgressBridge } from "./host/egress-bridge.ts";
import { HostNetwork } from "./host/host-network.ts";
import type { IngressLink } from "./host/plan-ingress-link.ts";
import { NetworkSet } from "./networks/network-set.ts";
import { withPrefix } from "./networks/plan-network.ts";
import type { OverlayOptions } from "./overlay-options.ts";
import { AttachedContainers } from "./sandboxes/attached-containers.ts";
import { type VirtualIps, virtualIpsByNetwork } from "./sandboxes/balancer-rules.ts";
import { SandboxSet } from "./sandboxes/sandbox-set.ts";
import { backendOffset } from "./state/backends.ts";
import {
  type AttachedContainer,
  type Attachment,
  type ContainerAttachment,
  emptyNetworkState,
  type NetworkState,
  type OverlayNetwork,
  type SandboxOptions,
} from "./state/network-state.ts";
import { planPublishedPorts } from "./state/published-ports.ts";
import { UnderlayFinder } from "./state/underlay.ts";
import { Tunnel } from "./tunnel/tunnel.ts";

const repairMs = 30_000;
/** How many namespaces are changed at the same time; each change is a child process. */
const concurrencyMax = 8;

/** Sets up the swarm's networks in this node's kernel. The state survives a restart of the daemon. */
export class Overlay {
  readonly tunnel: Tunnel;
  readonly #options: OverlayOptions;
  /** The folder where namespaces are mounted. */
  readonly folder: string;
  readonly #bridge: EgressBridge;
  readonly #host: HostNetwork;
  readonly #underlay = new UnderlayFinder();
  readonly #networks: NetworkSet;
  readonly #sandboxes: SandboxSet;
  readonly #attached: AttachedContainers;
  readonly #run = new CoalescedRun(() => this.#reconcile());
  /** Settles with all calls of `apply` so far. */
  #applied: Promise<unknown> = Promise.resolve();
  /** The state for the next run; `#networks` holds the state of the current run. */
  #wanted: NetworkState = emptyNetworkState;
  #virtualIps: VirtualIps = new Map();
  /** Whether any state was applied; until then the kernel's networks are left unchanged. */
  #known = false;
  #verify = false;
  #timer: Timer | undefined;
  #started: Promise<void> | undefined;

  constructor(options: OverlayOptions) {
    const { log, execRoot } = options;
    const names = hostNames(options.instance);
    this.#options = options;
    this.folder = join(execRoot, "netns");
    this.#bridge = new EgressBridge({
      names,
      configuredSubnet: options.bridgeSubnet,
      subnetFile: options.bridgeSubnetFile ?? "",
      isUsed: () => this.#sandboxes.usesBridge,
      log,
    });
    const records = () => this.#linkedRecords();
    const namespace = join(execRoot, "tunnel");
    const isPublished = (port: number) =>
      this.isPublished("udp", port) || options.isPortHeld?.("udp", port) === true;
    this.tunnel = new Tunnel({ ...options, namespace, link: names.tunnel, isPublished });
    const networks = new NetworkSet({
      ...options,
      tunnel: this.tunnel,
      folder: this.folder,
      records,
    });
    this.#networks = networks;
    this.#host = new HostNetwork({ ...options, names, bridge: this.#bridge, networks, records });
    this.#sandboxes = new SandboxSet({
      userNamespace: options.userNamespace,
      folder: this.folder,
      recordsFolder: join(execRoot, "sandboxes"),
      names,
      bridgeSubnet: () => this.#bridge.subnet,
      networks: this.#networks,
      virtualIps: () => this.#virtualIps,
      reconcile: () => this.#run.request(),
      isPortHeld: options.isPortHeld ?? (() => false),
      log,
    });
    this.#attached = new AttachedContainers({
      recordsFolder: join(execRoot, "guests"),
      networks: this.#networks,
      virtualIps: () => this.#virtualIps,
      reconcile: () => this.#run.request(),
      log,
    });
  }

  /** Adopts the networks of a previous daemon without interrupting running sandboxes. Call this first. */
  start(): Promise<void> {
    this.#started ??= this.#begin().catch((error: unknown) => {
      this.#started = undefined; // the next call tries again
      throw error;
    });
    return this.#started;
  }

  async #begin(): Promise<void> {
    mkdirSync(this.folder, { recursive: true, mode: 0o711 });
    // Sandboxes come before the bridge, which keeps its subnet while sandboxes use it.
    await this.#sandboxes.adopt(this.#networks.adopt(readdirSync(this.folder)));
    await this.#host.start();
    await this.#attached.adopt();
    // Containers without an overlay network need the egress bridge before any state is applied.
    await this.#run.request();
    this.#scheduleRepair();
  }

  /** Stops the periodic repair; the networks of running containers stay as they are. */
  async stop(): Promise<void> {
    this.#timer?.cancel();
    this.#timer = undefined;
    await this.#run.idle();
    await this.#host.ipv6.stop();
  }

  /**
   * Brings the kernel to `state`. Calls made during a run share the next run. The promise resolves once
   * load balancers and forwarding match this state or a newer one, and connections that a removed backend
   * had not answered are balanced again. If a part fails, the other parts are still applied, the promise
   * rejects with the failures, and the repair retries them every 30 s.
   */
  apply(state: NetworkState): Promise<void> {
    const applied = this.#apply(state);
    this.#applied = Promise.allSettled([this.#applied, applied]);
    return applied;
  }

  async #apply(state: NetworkState): Promise<void> {
    await this.start();
    const before = this.#known ? this.#wanted : undefined;
    this.#wanted = state;
    this.#known = true;
    await this.#run.request();
    // The caller stops the removed backends once this promise resolves. Their unanswered connections must be
    // forgotten before that, because TCP repeats its first packet after a second.
    const ingress = this.#ingressNetwork();
    await rebalanceFlows(before, state, {
      ingressPath: ingress && this.#networks.namespace(ingress.id).path,
      sandboxes: this.#linked(),
      virtualIps: this.#virtualIps,
    });
  }

  /**
   * Creates a container's network namespace with its addresses, load balancer and default route. Throws
   * FAILED_PRECONDITION if a network is not in the applied state or overlaps the egress bridge, or if a host port is
   * taken; or ALREADY_EXISTS.
   */
  async createSandbox(
    containerId: string,
    attachments: readonly Attachment[],
    options: SandboxOptions,
  ): Promise<{ namespacePath: string; bridgeAddress?: string }> {
    await this.start();
    const { path, record } = await this.#sandboxes.create(containerId, attachments, options);
    return {
      namespacePath: path,
      ...(record.bridgeAddress === "" ? {} : { bridgeAddress: record.bridgeAddress }),
    };
  }

  /** Does nothing if there is no such sandbox. */
  removeSandbox(containerId: string): Promise<void> {
    return this.#sandboxes.remove(containerId);
  }

  /**
   * Connects an existing network namespace, that of a standalone container, to an overlay network. Throws
   * FAILED_PRECONDITION if the network is not in the applied state, or ALREADY_EXISTS.
   */
  async connectContainer(
    containerId: string,
    namespacePath: string,
    attachment: ContainerAttachment,
  ): Promise<void> {
    await this.start();
    await this.#attached.connect(containerId, namespacePath, attachment);
  }

  /** Does nothing if the container is not on the network. */
  disconnectContainer(containerId: string, networkId: string): Promise<void> {
    return this.#attached.disconnect(containerId, networkId);
  }

  /** Attached containers by id, including those restored after a restart. */
  attachedContainers(): ReadonlyMap<string, AttachedContainer> {
    return this.#attached.all();
  }

  /** The namespace of an overlay network, if this node is on it. */
  networkPath(networkId: string): string | undefined {
    return this.#networks.existing(networkId)?.path;
  }

  /** All sandboxes, including those restored after a restart; `bridgeAddress` is "" without an egress link. */
  sandboxes(): { readonly id: string; readonly path: string; readonly bridgeAddress: string }[] {
    return this.#sandboxes.all().map(({ record, path }) => ({
      id: record.containerId,
      path,
      bridgeAddress: record.bridgeAddress,
    }));
  }

  /** Whether a service or a task publishes this port of the node. */
  isPublished(protocol: PortProtocol, port: number): boolean {
    return planPublishedPorts(
      this.#wanted,
      this.#sandboxes.all().map(({ record }) => record),
    ).some((other) => other.protocol === protocol && other.published === port);
  }

  /** The egress bridge's subnet in CIDR notation. */
  get bridgeSubnet(): string {
    return this.#bridge.subnet;
  }

  /** Problems of this node's networks that an administrator should solve. */
  warnings(): readonly string[] {
    return this.#bridge.warning === "" ? [] : [this.#bridge.warning];
  }

  /** Programs of the host that keep a port of the routing mesh. It is the same object until they change. */
  portHolders(): readonly Listener[] {
    return this.#host.portHolders();
  }

  /** Compares the kernel with the wanted state and repairs the differences; runs every 30 s. */
  async repair(): Promise<void> {
    // After `removeAll` there is nothing to repair.
    if (this.#timer === undefined) return;
    const errors = await attempt(() => this.#bridge.review());
    this.#verify = true;
    await this.#run.request();
    throwCombined(errors);
  }

  /**
   * Removes all networks of this daemon, also of running containers, when the node leaves the swarm. A later call of
   * `apply` starts again.
   */
  async removeAll(): Promise<void> {
    // A pending `apply` would otherwise create its networks after they were removed.
    await this.#applied;
    await this.stop();
    this.#known = false;
    this.#wanted = emptyNetworkState;
    this.#networks.state = emptyNetworkState;
    this.#virtualIps = new Map();
    const ids = this.#sandboxes.all().map(({ record }) => record.containerId);
    const attached = this.#attached
      .sandboxes()
      .flatMap(({ record: { containerId, attachments } }) =>
        attachments.map(({ networkId }) => ({ containerId, networkId })),
      );
    const errors = [
      ...(await forEachLimited(ids, concurrencyMax, (id) => this.removeSandbox(id))),
      ...(await forEachLimited(attached, concurrencyMax, ({ containerId, networkId }) =>
        this.disconnectContainer(containerId, networkId),
      )),
    ];
    await this.#networks.removeUnused(new Set());
    await this.#host.removeAll();
    this.#started = undefined;
    throwCombined(errors);
  }

  async #reconcile(): Promise<void> {
    const verify = this.#verify;
    this.#verify = false;
    if (!this.#known) {
      // Ports published by a previous daemon stay published until the first state arrives.
      if (!this.#host.adopted) await this.#publish(verify);
      return;
    }
    const networks = this.#networks;
    // Use one state for the whole run: a load balancer must not name an endpoint that the networks cannot reach yet.
    networks.state = this.#wanted;
    this.#virtualIps = virtualIpsByNetwork(this.#wanted, this.#virtualIps);
    const local = this.#options.dataPathAddress();
    if (local === "" && networks.state.networks.length > 0) {
      throw new ClusterError("UNAVAILABLE", "this node's data path address is not known yet");
    }
    networks.underlay = await this.#underlay.find(local);
    await networks.syncTunnel(verify);
    if (verify) this.#verifyPresence();
    const errors = [
      ...(await forEachLimited(networks.state.networks, concurrencyMax, ({ id }) => {
        const namespace = networks.namespace(id);
        if (verify) namespace.invalidate();
        return namespace.sync();
      })),
      ...(await forEachLimited(this.#linked(), concurrencyMax, (sandbox) =>
        sandbox.balance(verify),
      )),
      ...(await attempt(() => this.#publish(verify))),
    ];
    await networks.removeUnused(this.#usedNetworks());
    throwCombined(errors);
  }

  /** The ingress network (routing mesh), if this node is on it. */
  #ingressNetwork(): OverlayNetwork | undefined {
    const { networks } = this.#networks.state;
    return networks.find(({ ingress, nodeAddress }) => ingress && nodeAddress !== "");
  }

  #ingressLink(): Omit<IngressLink, "gateway"> | undefined {
    const network = this.#ingressNetwork();
    return (
      network && {
        namespacePath: this.#networks.namespace(network.id).path,
        nodeAddress: withPrefix(network.nodeAddress, network.subnet),
        entry: this.#sandboxes.ingressEntry(),
        mtu: this.#networks.underlay.mtu,
      }
    );
  }

  #publish(verify: boolean): Promise<void> {
    const ports = planPublishedPorts(this.#networks.state, this.#linkedRecords());
    return this.#host.publish(
      ports,
      this.#ingressLink(),
      backendOffset(this.#options.instance),
      verify,
    );
  }

  #verifyPresence(): void {
    for (const { record, path } of this.#linked()) {
      if (namespaceExists(path)) continue;
      const { containerId } = record;
      this.#options.log.error({ containerId }, "a sandbox's network namespace is gone");
    }
  }

  #linked() {
    return [...this.#sandboxes.linked(), ...this.#attached.sandboxes()];
  }

  #linkedRecords() {
    return this.#linked().map(({ record }) => record);
  }

  #usedNetworks(): ReadonlySet<string> {
    const all = [...this.#sandboxes.all(), ...this.#attached.sandboxes()];
    const attachments = all.flatMap(({ record }) => record.attachments);
    return new Set(attachments.map(({ networkId }) => networkId));
  }

  #scheduleRepair(): void {
    this.#timer = this.#options.clock.setTimer(repairMs, () => {
      this.repair()
        .catch((err: unknown) => {
          this.#options.log.error({ err }, "cannot repair this node's networks");
        })
        .finally(() => {
          if (this.#timer !== undefined) this.#scheduleRepair();
        });
    });
  }
}

async function attempt(fn: () => Promise<void>): Promise<unknown[]> {
  try {
    await fn();
    return [];
  } catch (error) {
    return [error];
  }
}
