import { CoalescedRun } from "../../base/async/coalesced-run.ts";
import { ClusterError } from "../../base/errors.ts";
import { SourceGuard } from "../../network/isolation/source-guard.ts";
import { type BridgePort, filterLldpLine } from "../../network/isolation/source-rules.ts";
import { ipBatch, type Namespace, tryIn } from "../../network/kernel/commands.ts";
import { allowIpv6Neighbours, canCarryIpv6 } from "../../network/kernel/ipv6-links.ts";
import { changeEntries, listEntries } from "../../network/kernel/link-entries.ts";
import { listLinks } from "../../network/kernel/list-links.ts";
import {
  createNamespaceFile,
  namespaceExists,
  removeNamespaceFile,
} from "../../network/kernel/namespace-file.ts";
import { mergeReceivedSegments } from "../../network/kernel/receive-offload.ts";
import { networkBridge, networkVxlan, sandboxTable } from "../../network/names.ts";
import { BridgeBypass } from "../fast-path/bridge-bypass.ts";
import type { FastPathOptions } from "../fast-path/loaded-programs.ts";
import { withChangedRemotes } from "./changed-remotes.ts";
import { observedNetwork } from "./observed-network.ts";
import {
  type DesiredNetwork,
  emptyObservedNetwork,
  expectedNetwork,
  type ObservedNetwork,
  planNetwork,
} from "./plan-network.ts";

/** How many unreachable addresses a log message lists. */
const listedMax = 10;

export interface NetworkNamespaceOptions extends FastPathOptions {
  readonly networkId: string;
  readonly path: string;
  /** The desired content of the namespace; read at each sync. */
  readonly desired: () => DesiredNetwork;
  /** The source addresses allowed on each bridge port, for anti-spoofing; read at each sync of `sources`. */
  readonly ports: () => readonly BridgePort[];
  /**
   * The namespace in which the network's VXLAN packets are sent and received: the WireGuard tunnel's for an encrypted
   * network, otherwise the host's (undefined).
   */
  readonly underlayNamespace: () => Namespace;
}

/** An overlay network on this node: a namespace with a bridge, a VXLAN device and one bridge port per sandbox. */
export class NetworkNamespace {
  /** The anti-spoofing rules of the bridge. */
  readonly sources: SourceGuard;
  readonly #options: NetworkNamespaceOptions;
  /** The eBPF fast path around the bridge. */
  readonly #bypass: BridgeBypass;
  readonly #run = new CoalescedRun(() => this.#sync());
  /** Ports added or removed since the last sync. */
  readonly #changedPorts = new Map<string, "added" | "removed">();
  /**
   * The state before (`observed`) and after (`applied`) the last plan; undefined if it must be reread from the kernel.
   */
  #cached: { readonly observed: ObservedNetwork; readonly applied?: DesiredNetwork } | undefined;
  /** The addresses of the last warning, which is not repeated for the same ones. */
  #unreachable = "";
  /** Whether this daemon has configured LLDP filtering on the bridge. An adopted bridge may lack it. */
  #filtersLldp = false;

  constructor(options: NetworkNamespaceOptions) {
    this.#options = options;
    const { path, ports, log } = options;
    this.#bypass = new BridgeBypass(path, options);
    this.sources = new SourceGuard({ namespace: path, table: sandboxTable, ports, log });
  }

  get path(): string {
    return this.#options.path;
  }

  /** Creates the namespace if it does not exist. Synchronous, so that the caller can add links right after. */
  ensure(): void {
    if (namespaceExists(this.path)) return;
    createNamespaceFile(this.path);
    this.#cached = { observed: emptyObservedNetwork };
  }

  /** Resolves once the kernel matches the desired state as of this call or later. */
  sync(): Promise<void> {
    return this.#run.request();
  }

  /** Makes the next sync read the state from the kernel instead of relying on what was applied before. */
  invalidate(): void {
    this.#cached = undefined;
  }

  /** Records that the veth end named `port` was added to the namespace. */
  portAdded(port: string): void {
    this.#changedPorts.set(port, "added");
    this.#bypass.forget(port);
  }

  /** Records that the veth end was removed. */
  portRemoved(port: string): void {
    this.#changedPorts.set(port, "removed");
    this.#bypass.forget(port);
  }

  async remove(): Promise<void> {
    await Promise.all([this.#run.idle(), this.sources.idle()]);
    this.#bypass.unload();
    if (!namespaceExists(this.path)) {
      removeNamespaceFile(this.path);
      return;
    }
    // The kernel removes a namespace with a delay; until then its VXLAN device would occupy the network identifier.
    await tryIn(this.path, "ip", ["link", "del", networkVxlan]);
    removeNamespaceFile(this.path);
  }

  async #sync(): Promise<void> {
    try {
      await this.#applyPlan();
    } catch {
      // A sandbox's links may have changed since they were read: read them again, once.
      await this.#applyPlan();
    }
  }

  async #applyPlan(): Promise<void> {
    this.ensure();
    const { observed: before, applied } = this.#cached ?? { observed: await this.#observe() };
    // The state is unknown until the whole plan has been applied.
    this.#cached = undefined;
    const { neighbours6, ...ipv4 } = this.#options.desired();
    // A node that cannot carry IPv6 must still serve the IPv4 of a dual-stack network, such as that of the routing mesh.
    const hasIpv6 = neighbours6 !== undefined && canCarryIpv6(ipv4.vxlan.mtu);
    const desired = hasIpv6 ? { ...ipv4, neighbours6 } : ipv4;
    // If possible, predict the kernel's state from the last plan, and diff only the remote endpoints that changed.
    const predicted = applied && expectedNetwork(withChangedRemotes(applied, desired), before);
    const observed = this.#withChangedPorts(predicted ?? before);
    const changes = applied ? withChangedRemotes(desired, applied) : desired;
    const plan = planNetwork(this.path, changes, observed);
    const createsVxlanDevice = plan.hostIpLines.length > 0;
    if (createsVxlanDevice) this.#bypass.unload();
    try {
      // An outdated VXLAN device must be deleted before its replacement is created.
      const removal = plan.ipLines.filter((line) => line.startsWith("link del"));
      await ipBatch(this.path, removal);
      await ipBatch(this.#options.underlayNamespace(), plan.hostIpLines);
      if (hasIpv6) allowIpv6Neighbours(this.path, networkVxlan);
      await ipBatch(this.path, [
        ...plan.ipLines.filter((line) => !line.startsWith("link del")),
        ...(this.#filtersLldp && observed.bridge ? [] : [filterLldpLine(networkBridge)]),
      ]);
      this.#filtersLldp = true;
      await changeEntries(this.path, plan.entries);
    } catch (error) {
      throw new ClusterError("INTERNAL", `cannot set up network ${this.#options.networkId}`, {
        cause: error,
      });
    }
    if (createsVxlanDevice) await this.#tuneNewDevice();
    const isRepair = applied === undefined;
    this.#bypass.update(desired, isRepair);
    for (const port of plan.lostPorts) {
      const { networkId, log } = this.#options;
      log.error({ networkId, port }, "a sandbox has lost its link to a network");
    }
    this.#warnIfUnreachable(desired.unreachable);
    this.#cached = { observed, applied: desired };
  }

  async #tuneNewDevice(): Promise<void> {
    const { underlayNamespace, networkId, log } = this.#options;
    // Unencrypted networks need no tuning: the host's NIC has already coalesced their packets (GRO).
    if (underlayNamespace() === undefined) return;
    await mergeReceivedSegments(this.path, networkVxlan).catch((err: unknown) =>
      log.warn({ err, networkId }, "cannot tune an encrypted network, which is therefore slower"),
    );
  }

  #warnIfUnreachable(unreachable: ReadonlySet<string>): void {
    const addresses = [...unreachable].slice(0, listedMax);
    const text = JSON.stringify(addresses);
    if (text === this.#unreachable) return;
    this.#unreachable = text;
    if (addresses.length === 0) return;
    const { networkId, log } = this.#options;
    log.warn(
      { networkId, addresses },
      "cannot reach containers on nodes with these data path addresses: use IP addresses of the same family (IPv4 or IPv6) on all nodes",
    );
  }

  #withChangedPorts(observed: ObservedNetwork): ObservedNetwork {
    if (this.#changedPorts.size === 0) return observed;
    const ports = new Map(observed.ports);
    const bridgeEntries = new Map(observed.bridgeEntries);
    for (const [port, change] of this.#changedPorts) {
      for (const [mac, owner] of bridgeEntries) if (owner === port) bridgeEntries.delete(mac);
      if (change === "added") ports.set(port, { ready: false });
      else ports.delete(port);
    }
    this.#changedPorts.clear();
    return { ...observed, ports, bridgeEntries };
  }

  async #observe(): Promise<ObservedNetwork> {
    const links = await listLinks(this.path);
    return observedNetwork(links, await listEntries(this.path, links));
  }
}
