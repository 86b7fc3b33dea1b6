import { KeyedMutex } from "../../base/async/keyed-mutex.ts";
import { ClusterError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { ipBatch, tryIn } from "../../network/kernel/commands.ts";
import { namespaceExists } from "../../network/kernel/namespace-file.ts";
import { networkPort } from "../../network/names.ts";
import type { NetworkSet } from "../networks/network-set.ts";
import { backendOffset } from "../state/backends.ts";
import type { AttachedContainer, ContainerAttachment } from "../state/network-state.ts";
import { planBalancer, type VirtualIps } from "./balancer-rules.ts";
import { addOverlayExtras } from "./overlay-extras.ts";
import { Sandbox } from "./sandbox.ts";
import { planNetworkLink } from "./sandbox-links.ts";
import { SandboxStore } from "./sandbox-store.ts";
import type { SegmentRules } from "./segment-rules.ts";

export interface AttachedContainersOptions {
  /** The folder of the containers' records. */
  readonly recordsFolder: string;
  readonly networks: NetworkSet;
  readonly virtualIps: () => VirtualIps;
  /** Plans the rules that clamp the TCP segment size on paths with a low MTU. */
  readonly segmentRules: SegmentRules;
  /** Reconciles all networks of the node, which removes those that have become unused. */
  readonly reconcile: () => Promise<void>;
  readonly log: Logger;
}

/**
 * Standalone containers on overlay networks. Unlike tasks, they can be connected and disconnected while they run.
 * Calls for the same container run one after another.
 */
export class AttachedContainers {
  readonly #options: AttachedContainersOptions;
  readonly #store: SandboxStore<AttachedContainer>;
  readonly #mutex = new KeyedMutex();
  readonly #containers = new Map<string, AttachedContainer>();
  /** Containers with a connect in progress, including their new attachment. */
  readonly #joining = new Map<string, AttachedContainer>();
  readonly #sandboxes = new Map<string, Sandbox>();

  constructor(options: AttachedContainersOptions) {
    this.#options = options;
    this.#store = new SandboxStore(options.recordsFolder);
  }

  /** Adopts the attached containers of a previous daemon. */
  async adopt(): Promise<void> {
    for (const container of await this.#store.load()) {
      if (namespaceExists(container.namespacePath)) this.#put(container);
      else await this.#store.remove(container.containerId);
    }
  }

  /** Attached containers by id. */
  all(): ReadonlyMap<string, AttachedContainer> {
    return this.#containers;
  }

  /** The attached containers, including attachments that are still being set up. */
  withJoining(): readonly AttachedContainer[] {
    return [...new Map([...this.#containers, ...this.#joining]).values()];
  }

  /** The attached containers as sandboxes. */
  sandboxes(): readonly Sandbox[] {
    return [...this.#sandboxes.values()];
  }

  /**
   * Connects the container's network namespace to an overlay network. Throws FAILED_PRECONDITION if the network is not
   * set up on this node, or ALREADY_EXISTS.
   */
  connect(
    containerId: string,
    namespacePath: string,
    requested: ContainerAttachment,
  ): Promise<void> {
    const { networks } = this.#options;
    return this.#mutex.run(containerId, async () => {
      const { networkId, address, link } = requested;
      const before = this.#containers.get(containerId) ?? {
        containerId,
        namespacePath,
        attachments: [],
      };
      if (before.attachments.some((attachment) => attachment.networkId === networkId)) {
        const text = `container ${containerId.slice(0, 12)} is on network ${networkId} already`;
        throw new ClusterError("ALREADY_EXISTS", text);
      }
      const { subnet } = networks.requireJoinable(networkId);
      const namespace = networks.namespace(networkId);
      namespace.ensure();
      const target = { namespacePath: namespace.path, subnet, mtu: networks.mtu(networkId) };
      const container = { ...before, attachments: [...before.attachments, requested] };
      this.#joining.set(containerId, container);
      // The container may already be running, so the anti-spoofing rules must be in place before its port joins the
      // bridge.
      const guarded = networks.syncSourceGuards(
        container.attachments.map((attachment) => attachment.networkId),
      );
      try {
        await ipBatch(namespacePath, planNetworkLink(link, address, target));
        await addOverlayExtras(namespacePath, link, requested, networks);
        await Promise.all([this.#store.save(container), guarded]);
        this.#joining.delete(containerId);
        this.#put(container);
        namespace.portAdded(networkPort(address));
        const sandbox = this.#sandboxes.get(containerId);
        await Promise.all([namespace.sync(), sandbox?.syncRules(false)]);
      } catch (error) {
        this.#joining.delete(containerId);
        await this.#unlink(before, requested).catch((err: unknown) => {
          this.#options.log.warn(
            { containerId, err },
            "cannot remove a container's link to a network",
          );
        });
        throw error;
      }
    });
  }

  /** Does nothing if the container is not on the network. */
  disconnect(containerId: string, networkId: string): Promise<void> {
    return this.#mutex.run(containerId, async () => {
      const before = this.#containers.get(containerId);
      const attachment = before?.attachments.find((candidate) => candidate.networkId === networkId);
      if (before === undefined || attachment === undefined) return;
      const attachments = before.attachments.filter((candidate) => candidate !== attachment);
      await this.#unlink({ ...before, attachments }, attachment);
    });
  }

  // Deletes the link by its end in the network's namespace, since the container's namespace may be gone.
  async #unlink(
    after: AttachedContainer,
    { networkId, address }: ContainerAttachment,
  ): Promise<void> {
    const { networks, reconcile } = this.#options;
    const { containerId, namespacePath } = after;
    const port = networkPort(address);
    const namespace = networks.existing(networkId);
    if (namespace !== undefined && namespaceExists(namespace.path)) {
      await tryIn(namespace.path, "ip", ["link", "del", port]);
    }
    const sandbox = this.#sandboxes.get(containerId);
    // The address is free only now that the link is gone.
    if (after.attachments.length === 0) {
      await this.#store.remove(containerId);
      this.#containers.delete(containerId);
      this.#sandboxes.delete(containerId);
    } else {
      await this.#store.save(after);
      this.#put(after);
    }
    namespace?.portRemoved(port);
    const isDesired = namespace !== undefined && networks.isDesired(networkId);
    await Promise.all([
      isDesired ? namespace.sync() : reconcile(),
      networks.syncSourceGuards(after.attachments.map((attachment) => attachment.networkId)),
      namespaceExists(namespacePath) ? sandbox?.syncRules(false) : undefined,
    ]);
  }

  #put(container: AttachedContainer): void {
    const { containerId, namespacePath, attachments } = container;
    // A standalone container gets its published ports and outbound access from its local networks instead.
    const record = { containerId, attachments, hostPorts: [], external: false, bridgeAddress: "" };
    this.#containers.set(containerId, container);
    const existing = this.#sandboxes.get(containerId);
    if (existing !== undefined) {
      existing.record = record;
      return;
    }
    const offset = backendOffset(containerId);
    const sandbox: Sandbox = new Sandbox(record, namespacePath, (family) => [
      ...planBalancer(sandbox.record.attachments, this.#options.virtualIps(), offset, family),
      ...this.#options.segmentRules(family, sandbox.record.attachments),
    ]);
    sandbox.linked = true;
    this.#sandboxes.set(containerId, sandbox);
  }
}
