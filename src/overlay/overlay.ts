import { mkdirSync, readdirSync } from "node:fs";
import { portsOverlap } from "../api/syntax/port-addresses/port-uses.ts";
import { throwCombined } from "../base/async/for-each-limited.ts";
import { defined } from "../base/defined.ts";
import type { OutboundLink } from "../network/ipv6-only/plan-outbound.ts";
import { type HostNames, hostNames } from "../network/names.ts";
import type { Listener } from "../network/ports/listeners.ts";
import type { PortProtocol } from "../network/ports/port-protocol.ts";
import { RepairTimer } from "../network/repair-timer.ts";
import { endConnections, type GoneEndpoint } from "./flows/end-connections.ts";
import { heldPortPollMs } from "./host/held-ports.ts";
import type { OverlayOptions } from "./overlay-options.ts";
import { createParts, type OverlayParts } from "./overlay-parts.ts";
import { Reconciler } from "./reconciler.ts";
import { planSegmentRules } from "./sandboxes/segment-rules.ts";
import type {
  AttachedContainer,
  Attachment,
  ContainerAttachment,
  HostPort,
  NetworkState,
  OverlayEndpoint,
  SandboxOptions,
} from "./state/network-state.ts";
import { planPublishedPorts } from "./state/published-ports.ts";
import type { Tunnel } from "./tunnel/tunnel.ts";

/** Sets up the swarm's networks in this node's kernel. The state survives a restart of the daemon. */
export class Overlay {
  readonly tunnel: Tunnel;
  readonly names: HostNames;
  /** The folder where namespaces are mounted. */
  readonly folder: string;
  /** The addresses at which tasks reach their host; empty to use the egress bridge's address. */
  readonly hostGatewayIps: readonly string[];
  /** The address of published ports that name none; undefined for all addresses. */
  readonly defaultHostIp: string | undefined;
  readonly #parts: OverlayParts;
  readonly #reconciler: Reconciler;
  readonly #timer: RepairTimer;
  /** Polls whether host processes have freed or taken back a published port. */
  readonly #holderTimer: RepairTimer;
  /** Settles once all `apply` calls so far have finished. */
  #applied: Promise<unknown> = Promise.resolve();
  #applying = 0;
  #started: Promise<void> | undefined;

  constructor(options: OverlayOptions) {
    this.#parts = createParts(options, {
      virtualIps: () => this.#reconciler.virtualIps,
      segmentRules: (...args) => planSegmentRules(this.#reconciler.behindLowMtu, ...args),
      forwarders: () => this.#reconciler.forwarders,
      ingressPorts: () => this.#reconciler.ingressPorts,
      reconcile: () => this.#reconciler.run(),
      isPublished: (protocol, port) => this.isPublished(protocol, port),
    });
    this.hostGatewayIps = options.hostGatewayIps ?? [];
    this.defaultHostIp = options.defaultHostIp;
    this.#reconciler = new Reconciler(options, this.#parts);
    this.#timer = new RepairTimer(options.clock, () =>
      this.repair().catch((err: unknown) =>
        options.log.error({ err }, "cannot repair this node's networks"),
      ),
    );
    this.#holderTimer = new RepairTimer(
      options.clock,
      () =>
        this.#checkPortHolders().catch((err: unknown) =>
          options.log.warn({ err }, "cannot take over a port that a program has freed"),
        ),
      heldPortPollMs,
    );
    this.tunnel = this.#parts.tunnel;
    this.names = hostNames(options.instance);
    this.folder = this.#parts.folder;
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
    const sandboxFiles = this.#parts.networks.adopt(readdirSync(this.folder));
    await this.#parts.sandboxes.adopt(sandboxFiles);
    await this.#parts.host.start();
    await this.#parts.attached.adopt();
    // Containers without an overlay network need the egress bridge before any state is applied.
    await Promise.all([this.#reconciler.run(), this.#parts.egressSources.sync()]);
    this.#timer.start();
    this.#holderTimer.start();
  }

  /** Stops the periodic repair; the networks of running containers stay as they are. */
  async stop(): Promise<void> {
    this.#timer.stop();
    this.#holderTimer.stop();
    await this.#reconciler.idle();
    await this.#parts.host.ipv6.stop();
  }

  /**
   * Brings the kernel to `state`. Calls made during a run share the next run. The promise resolves once
   * load balancers and forwarding match this state or a newer one, and connections that a removed backend
   * had not answered are balanced again. If a part fails, the other parts are still applied, the promise
   * rejects with the failures, and the repair retries them every 30 s.
   */
  apply(state: NetworkState): Promise<void> {
    return this.#track(() => this.#reconciler.apply(state));
  }

  /**
   * Like `apply`, for the state persisted by a previous daemon. That state has no tunnel keys, so only the load
   * balancers are updated. Does nothing after a reboot, or once `apply` has been called.
   */
  applyStored(state: NetworkState): Promise<void> {
    return this.#track(() => this.#reconciler.applyStored(state));
  }

  get isApplying(): boolean {
    return this.#applying > 0;
  }

  /**
   * Resets this node's connections to these tasks. Waits for pending applies, so that reconnects reach live backends.
   */
  async endConnections(gone: readonly GoneEndpoint[]): Promise<void> {
    await this.#applied;
    await endConnections(gone, this.#reconciler.clients());
  }

  /** The MTU of the link to other nodes, as of the last state or `findUnderlay`. */
  get underlayMtu(): number {
    return this.#parts.networks.underlay.mtu;
  }

  findUnderlay(): Promise<void> {
    return this.#reconciler.findUnderlay();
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
    const { path, record } = await this.#parts.sandboxes.create(containerId, attachments, options);
    return {
      namespacePath: path,
      ...(record.bridgeAddress === "" ? {} : { bridgeAddress: record.bridgeAddress }),
    };
  }

  /** Does nothing if there is no such sandbox. */
  removeSandbox(containerId: string): Promise<void> {
    return this.#parts.sandboxes.remove(containerId);
  }

  /** Releases an exited container's host ports, but keeps its sandbox so that it can still forward connections. */
  vacateSandbox(containerId: string): Promise<void> {
    return this.#parts.sandboxes.vacate(containerId);
  }

  removeVacantSandboxes(isDone: (containerId: string) => boolean): Promise<void> {
    return this.#parts.sandboxes.removeVacant(({ containerId }) => isDone(containerId));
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
    await this.#parts.attached.connect(containerId, namespacePath, attachment);
  }

  /** Does nothing if the container is not on the network. */
  disconnectContainer(containerId: string, networkId: string): Promise<void> {
    return this.#parts.attached.disconnect(containerId, networkId);
  }

  /** Attached containers by id, including those restored after a restart. */
  attachedContainers(): ReadonlyMap<string, AttachedContainer> {
    return this.#parts.attached.all();
  }

  /** Whether the network is encrypted, and the first handshake with one of its nodes is still under way. */
  isConnecting(networkId: string): boolean {
    const { handshakes } = this.tunnel;
    const isAwaited = ({ networkId: id, peer }: OverlayEndpoint) =>
      id === networkId && peer !== undefined && handshakes.isPending(peer.publicKey);
    return handshakes.isBusy && this.#parts.networks.state.endpoints.some(isAwaited);
  }

  /** The namespace of an overlay network, if this node is on it. */
  networkPath(networkId: string): string | undefined {
    return this.#parts.networks.existing(networkId)?.path;
  }

  /** All sandboxes, including those restored after a restart; `bridgeAddress` is "" without an egress link. */
  sandboxes(): { readonly id: string; readonly path: string; readonly bridgeAddress: string }[] {
    return this.#parts.sandboxes.all().map(({ record, path }) => ({
      id: record.containerId,
      path,
      bridgeAddress: record.bridgeAddress,
    }));
  }

  /** The links by which tasks reach the outside. */
  outboundLinks(): readonly OutboundLink[] {
    return this.#parts.sandboxes.outboundLinks();
  }

  /** The container's current host-mode ports, in the order requested. */
  hostPortsOf(containerId: string): HostPort[] {
    const sandbox = this.#parts.sandboxes
      .all()
      .find(({ record }) => record.containerId === containerId);
    const defaults = defined({ hostIp: this.defaultHostIp });
    return sandbox?.record.hostPorts.map((port) => ({ ...defaults, ...port })) ?? [];
  }

  /** Whether a service or a task publishes this port of the node, on `hostIp` if that is given. */
  isPublished(protocol: PortProtocol, published: number, hostIp?: string): boolean {
    return planPublishedPorts(
      this.#reconciler.desired,
      this.#parts.sandboxes.all().map(({ record }) => record),
      this.defaultHostIp,
    ).some((other) => portsOverlap(other, { protocol, published, hostIp }));
  }

  /** The egress bridge's subnet in CIDR notation. */
  get bridgeSubnet(): string {
    return this.#parts.bridge.subnet;
  }

  /** The subnets of other machines to which the host has routes, as of the last repair. */
  get hostRoutes(): readonly string[] {
    return this.#parts.bridge.outwardRoutes;
  }

  /** Like `hostRoutes`, but rereads the routing table first. */
  async readHostRoutes(): Promise<readonly string[]> {
    await this.#parts.bridge.readRoutes();
    return this.hostRoutes;
  }

  /** Problems of this node's networks that an administrator should solve. */
  warnings(): readonly string[] {
    return this.#parts.bridge.warning === "" ? [] : [this.#parts.bridge.warning];
  }

  /** Host processes that occupy a routing mesh port. Returns the same array instance until the list changes. */
  portHolders(): readonly Listener[] {
    return this.#parts.host.portHolders();
  }

  /** Syncs the anti-spoofing rules. Call this after `isRouter` has changed. */
  async syncSourceGuards(): Promise<void> {
    await Promise.all([this.#parts.egressSources.sync(), this.#parts.networks.syncSourceGuards()]);
  }

  /** Compares the kernel with the desired state and repairs the differences; runs every 30 s. */
  async repair(): Promise<void> {
    // After `removeAll` there is nothing to repair.
    if (this.#timer.isRunning) await this.#reconciler.repair();
  }

  /**
   * Removes all networks of this daemon, also of running containers, when the node leaves the swarm. A later call of
   * `apply` starts again.
   */
  async removeAll(): Promise<void> {
    // A pending `apply` would otherwise create its networks after they were removed.
    await this.#applied;
    await this.stop();
    const errors = await this.#reconciler.removeAll();
    this.#started = undefined;
    throwCombined(errors);
  }

  #track(apply: () => Promise<void>): Promise<void> {
    this.#applying += 1;
    const applied = this.start().then(apply);
    this.#applied = Promise.allSettled([this.#applied, applied]).then(() => {
      this.#applying -= 1;
    });
    return applied;
  }

  async #checkPortHolders(): Promise<void> {
    const hasChanged = await this.#parts.host.haveHoldersChanged();
    if (hasChanged && this.#holderTimer.isRunning) await this.#reconciler.run();
  }
}
