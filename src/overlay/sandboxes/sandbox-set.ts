import { join } from "node:path";
import {
  type PortUse,
  PortUses,
  portName,
  portsOverlap,
} from "../../api/syntax/port-addresses/port-uses.ts";
import { KeyedMutex } from "../../base/async/keyed-mutex.ts";
import { ClusterError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { checkNoAddressClash } from "../../network/address-clash.ts";
import type { OutboundOptions } from "../../network/ipv6-only/outbound-ipv6.ts";
import type { OutboundLink } from "../../network/ipv6-only/plan-outbound.ts";
import type { SourceGuard } from "../../network/isolation/source-guard.ts";
import { ipBatch, tryIn } from "../../network/kernel/commands.ts";
import {
  createSandboxNamespace,
  namespaceExists,
  removeNamespaceFile,
} from "../../network/kernel/namespace-file.ts";
import { loweredMtu } from "../../network/kernel/outward-mtu.ts";
import { type HostNames, networkPort } from "../../network/names.ts";
import { hostListeners, listenerPortUse } from "../../network/ports/listeners.ts";
import { ephemeralPorts, portIsTaken } from "../../network/ports/port-check.ts";
import type { PortProtocol } from "../../network/ports/port-protocol.ts";
import type { NetworkSet } from "../networks/network-set.ts";
import { withPrefix } from "../networks/plan-network.ts";
import { backendOffset } from "../state/backends.ts";
import { bridgeGateway, lastBridgeAddress, nextBridgeAddress } from "../state/bridge-addresses.ts";
import type {
  Attachment,
  HostPort,
  OverlayEndpoint,
  SandboxOptions,
  SandboxRecord,
} from "../state/network-state.ts";
import { planBalancer, type VirtualIps } from "./balancer-rules.ts";
import { planForwardingRules } from "./forwarding-rules.ts";
import { type IngressPorts, planIngressIsolation } from "./ingress-isolation.ts";
import { addIpv6Egress, outboundLinkOf } from "./ipv6-egress.ts";
import { addOverlayExtras } from "./overlay-extras.ts";
import { Sandbox } from "./sandbox.ts";
import { planSandboxLinks } from "./sandbox-links.ts";
import { SandboxStore } from "./sandbox-store.ts";
import type { SegmentRules } from "./segment-rules.ts";

export interface SandboxSetOptions extends OutboundOptions {
  /** The folder where namespaces are mounted. */
  readonly folder: string;
  /** The folder of the sandboxes' records. */
  readonly recordsFolder: string;
  readonly names: HostNames;
  /** Subnet of the egress bridge; read at each use. */
  readonly bridgeSubnet: () => string;
  /** The MTU limit for outbound traffic, if any; read at each use. */
  readonly outwardMtu: () => number | undefined;
  readonly networks: NetworkSet;
  /** The anti-spoofing rules of the egress bridge. */
  readonly egressSources: SourceGuard;
  readonly virtualIps: () => VirtualIps;
  /** Plans the rules that clamp the TCP segment size on paths with a low MTU. */
  readonly segmentRules: SegmentRules;
  /** The endpoints of this node's stopped tasks that still forward connections. */
  readonly forwarders: () => readonly OverlayEndpoint[];
  readonly ingressPorts: () => IngressPorts | undefined;
  /** Reconciles all networks of the node. Needed when host ports change or a network becomes unused. */
  readonly reconcile: () => Promise<void>;
  /** Whether a standalone container has published this port of the node. */
  readonly isPortHeld: (protocol: PortProtocol, port: number, hostIp?: string) => boolean;
  /** Whether a service or a task has published this port of the node. */
  readonly isPublished: SandboxSetOptions["isPortHeld"];
  /** Path of the user namespace that owns the sandboxes; the host's when absent. */
  readonly userNamespace?: string | undefined;
  readonly log: Logger;
}

/** The sandboxes of this node's tasks. Calls for the same container run one after another. */
export class SandboxSet {
  readonly #options: SandboxSetOptions;
  readonly #store: SandboxStore<SandboxRecord>;
  readonly #mutex = new KeyedMutex();
  readonly #sandboxes = new Map<string, Sandbox>();
  /** Cursor of the search for ephemeral ports, so that each search continues where the last one ended. */
  #portsTried = 0;

  constructor(options: SandboxSetOptions) {
    this.#options = options;
    this.#store = new SandboxStore(options.recordsFolder);
  }

  /** Adopts the sandboxes of a previous daemon. Removes the namespaces among `fileNames` that have no record. */
  async adopt(fileNames: readonly string[]): Promise<void> {
    const { folder, log } = this.#options;
    for (const record of await this.#store.load()) {
      const sandbox = this.#add(record);
      if (namespaceExists(sandbox.path)) {
        sandbox.linked = true;
        continue;
      }
      log.warn(
        { containerId: record.containerId },
        "a sandbox's network namespace no longer exists",
      );
      this.#sandboxes.delete(record.containerId);
      await this.#store.remove(record.containerId);
    }
    for (const name of fileNames) {
      if (!this.#sandboxes.has(name)) removeNamespaceFile(join(folder, name));
    }
  }

  all(): readonly Sandbox[] {
    return [...this.#sandboxes.values()];
  }

  /** Whether any sandbox has an address on the egress bridge. */
  get usesBridge(): boolean {
    return this.all().some(({ record }) => record.bridgeAddress !== "");
  }

  /** The address of the egress subnet that leads into the ingress network; no sandbox gets it. */
  ingressEntry(): string {
    return lastBridgeAddress(this.#options.bridgeSubnet(), this.#bridgeAddresses());
  }

  /** Sandboxes whose links have been created. */
  linked(): readonly Sandbox[] {
    return this.all().filter(({ linked }) => linked);
  }

  /** The links by which tasks reach the outside. */
  outboundLinks(): OutboundLink[] {
    const { names } = this.#options;
    return this.linked().flatMap(({ path, record }) => outboundLinkOf(path, record, names) ?? []);
  }

  /** Creates a container's network namespace with its addresses, load balancer and default route. */
  create(
    containerId: string,
    attachments: readonly Attachment[],
    options: SandboxOptions,
  ): Promise<Sandbox> {
    return this.#mutex.run(containerId, async () => {
      if (this.#sandboxes.has(containerId)) {
        throw new ClusterError("ALREADY_EXISTS", `sandbox ${containerId} exists already`);
      }
      await this.#check(attachments, options);
      // An exited container's (vacant) sandbox may still hold one of these addresses.
      await this.removeVacant((record) => sharesAddress(record.attachments, attachments));
      const { external } = options;
      const hostPorts = await Promise.all(
        options.hostPorts.map((port) => this.#assignHostPort(port)),
      );
      // There must be no `await` from here to #add, or another sandbox could get the same address or host port.
      this.#checkOwnPorts(hostPorts);
      const bridgeAddress = external || hostPorts.length > 0 ? this.#nextBridgeAddress() : "";
      if (bridgeAddress !== "") this.#checkSubnets(attachments, bridgeAddress);
      const sandbox = this.#add({ ...options, containerId, attachments, hostPorts, bridgeAddress });
      try {
        await this.#store.save(sandbox.record);
        await createSandboxNamespace(sandbox.path, this.#options.userNamespace);
        await this.#link(sandbox);
      } catch (error) {
        await this.#remove(sandbox).catch((err: unknown) => {
          this.#options.log.warn({ containerId, err }, "cannot clean up a sandbox");
        });
        throw error;
      }
      return sandbox;
    });
  }

  /** Does nothing if there is no such sandbox. */
  remove(containerId: string): Promise<void> {
    return this.#mutex.run(containerId, async () => {
      const sandbox = this.#sandboxes.get(containerId);
      if (sandbox !== undefined) await this.#remove(sandbox);
    });
  }

  /** Frees an exited container's host ports, but keeps its sandbox to forward connections. Ignores unknown ids. */
  vacate(containerId: string): Promise<void> {
    return this.#mutex.run(containerId, async () => {
      const sandbox = this.#sandboxes.get(containerId);
      if (sandbox === undefined || sandbox.record.isVacant) return;
      const { hostPorts } = sandbox.record;
      sandbox.record = { ...sandbox.record, hostPorts: [], isVacant: true };
      await this.#store.save(sandbox.record);
      if (hostPorts.length > 0) await this.#options.reconcile();
    });
  }

  async removeVacant(isDone: (record: SandboxRecord) => boolean): Promise<void> {
    const done = this.all().filter(({ record }) => record.isVacant && isDone(record));
    for (const { record } of done) await this.remove(record.containerId);
  }

  #bridgeAddresses(): string[] {
    return this.all().map(({ record }) => record.bridgeAddress);
  }

  #nextBridgeAddress(): string {
    const usedAddresses = [...this.#bridgeAddresses(), this.ingressEntry()];
    return nextBridgeAddress(this.#options.bridgeSubnet(), usedAddresses);
  }

  async #link(sandbox: Sandbox): Promise<void> {
    const { networks, names, bridgeSubnet, egressSources, reconcile } = this.#options;
    const { record, path } = sandbox;
    // A bridge takes the lowest MTU of its ports, and loses its IPv6 address if that is below the IPv6 minimum.
    const mtu = loweredMtu(networks.underlay.mtu, this.#options.outwardMtu(), true);
    const attachedNetworks = record.attachments.map(({ networkId }) => {
      const namespace = networks.namespace(networkId);
      namespace.ensure();
      const { subnet } = networks.requireDesired(networkId);
      const network = { namespacePath: namespace.path, subnet, mtu: networks.mtu(networkId) };
      return [networkId, network] as const;
    });
    const egress = { names, subnet: bridgeSubnet(), mtu };
    const links = planSandboxLinks(record, path, new Map(attachedNetworks), egress);
    // No process is in the sandbox yet, so the links can be created concurrently with these anti-spoofing rules.
    const guarded = Promise.all([
      egressSources.sync(),
      networks.syncSourceGuards(record.attachments.map(({ networkId }) => networkId)),
    ]);
    await ipBatch(undefined, links.hostLines);
    await ipBatch(path, links.lines);
    for (const [index, attachment] of record.attachments.entries()) {
      await addOverlayExtras(path, `eth${index}`, attachment, networks);
    }
    await addIpv6Egress(path, record, names);
    sandbox.linked = true;
    const outboundLink = outboundLinkOf(path, record, names);
    await Promise.all([
      ...record.attachments.map(({ networkId, address }) => {
        const namespace = networks.namespace(networkId);
        namespace.portAdded(networkPort(address));
        return namespace.sync();
      }),
      sandbox.syncRules(false),
      guarded,
      outboundLink && this.#options.outbound?.connect(outboundLink),
      ...(record.hostPorts.length === 0 ? [] : [reconcile()]),
    ]);
  }

  async #remove(sandbox: Sandbox): Promise<void> {
    const { networks, reconcile } = this.#options;
    const { record, path } = sandbox;
    sandbox.linked = false;
    if (namespaceExists(path)) {
      // Delete the links explicitly: the kernel destroys a namespace asynchronously, and the addresses may be reused at
      // once.
      const count = record.attachments.length + (record.bridgeAddress === "" ? 0 : 1);
      const lines = Array.from({ length: count }, (_, index) => `link del eth${index}\n`);
      await tryIn(path, "ip", ["-force", "-batch", "-"], lines.join(""));
    }
    removeNamespaceFile(path);
    await this.#store.remove(record.containerId);
    // The address on the egress bridge is free only now that the links are gone.
    this.#sandboxes.delete(record.containerId);
    // Host ports and unused networks need a run over all networks of the node.
    let needsFullRun = record.hostPorts.length > 0;
    const syncs: Promise<void>[] = [];
    for (const { networkId, address } of record.attachments) {
      const namespace = networks.existing(networkId);
      namespace?.portRemoved(networkPort(address));
      if (namespace !== undefined && networks.isDesired(networkId)) syncs.push(namespace.sync());
      else needsFullRun = true;
    }
    await Promise.all([...syncs, ...(needsFullRun ? [reconcile()] : [])]);
  }

  async #check(attachments: readonly Attachment[], options: SandboxOptions): Promise<void> {
    for (const { networkId } of attachments) this.#options.networks.requireJoinable(networkId);
    for (const port of options.hostPorts) {
      if (!(await portIsTaken(port.protocol, port.published, port.hostIp))) continue;
      const holder = (await hostListeners(true)).find((listener) =>
        portsOverlap(listenerPortUse(listener), port),
      );
      throw portTakenError(port, holder?.program);
    }
  }

  // Assigns an ephemeral port if none is set, from the top of the range. Standalone containers start at the bottom.
  async #assignHostPort(port: HostPort): Promise<HostPort> {
    if (port.published !== 0) return port;
    const { first, last } = ephemeralPorts;
    const { isPortHeld, isPublished } = this.#options;
    const count = last - first + 1;
    for (let tried = 0; tried < count; tried += 1) {
      const published = last - (this.#portsTried++ % count);
      const use = [port.protocol, published, port.hostIp] as const;
      if (isPortHeld(...use) || isPublished(...use) || (await portIsTaken(...use))) continue;
      return { ...port, published };
    }
    const text = `all ports of ${first}-${last} are in use: choose a published port yourself`;
    throw new ClusterError("RESOURCE_EXHAUSTED", text);
  }

  #checkSubnets(attachments: readonly Attachment[], bridgeAddress: string): void {
    const { networks, bridgeSubnet } = this.#options;
    const overlays = attachments.map(({ networkId, address }) => {
      const { name, subnet } = networks.requireDesired(networkId);
      return { owner: `network ${name}`, address: withPrefix(address, subnet) };
    });
    const egress = {
      owner: "this node's bridge to the outside",
      address: withPrefix(bridgeAddress, bridgeSubnet()),
      gateway: bridgeGateway(bridgeSubnet()),
    };
    checkNoAddressClash(
      [...overlays, egress],
      "create the network with another subnet, or start skepd with another --bip",
    );
  }

  #checkOwnPorts(hostPorts: readonly HostPort[]): void {
    const usedPorts = new PortUses(this.all().flatMap(({ record }) => record.hostPorts));
    for (const port of hostPorts) {
      const isHeld = this.#options.isPortHeld(port.protocol, port.published, port.hostIp);
      if (isHeld || usedPorts.has(port)) throw portTakenError(port);
    }
  }

  #add(record: SandboxRecord): Sandbox {
    const offset = backendOffset(record.containerId);
    const path = join(this.#options.folder, record.containerId);
    const sandbox = new Sandbox(record, path, (family) => [
      ...planBalancer(record.attachments, this.#options.virtualIps(), offset, family),
      ...this.#options.segmentRules(family, record.attachments),
      ...planForwardingRules(record.attachments, this.#options.forwarders(), family),
      ...planIngressIsolation(record.attachments, this.#options.ingressPorts(), family),
    ]);
    this.#sandboxes.set(record.containerId, sandbox);
    return sandbox;
  }
}

function sharesAddress(a: readonly Attachment[], b: readonly Attachment[]): boolean {
  return a.some((attachment) =>
    b.some(
      ({ networkId, address }) =>
        networkId === attachment.networkId && address === attachment.address,
    ),
  );
}

function portTakenError(port: PortUse, program = ""): ClusterError {
  const remedy =
    program === "" ? "; choose another" : ` by ${program}; choose another, or stop the program`;
  return new ClusterError(
    "FAILED_PRECONDITION",
    `host port ${portName(port)} is already in use on this node${remedy}`,
  );
}
