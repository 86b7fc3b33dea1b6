import { portsOverlap } from "../../api/syntax/port-addresses/port-uses.ts";
import type { Clock } from "../../base/clock.ts";
import { subnetOf } from "../../base/ip.ts";
import { listJson, nftTable, tryIn } from "../../network/kernel/commands.ts";
import type { AddressedLink } from "../../network/kernel/link-info.ts";
import { RuleTable } from "../../network/kernel/rule-table.ts";
import { egressPort } from "../../network/names.ts";
import { HairpinPorts } from "../../network/ports/hairpin-ports.ts";
import { type Listener, listenerPortUse } from "../../network/ports/listeners.ts";
import type { FastPathOptions } from "../fast-path/loaded-programs.ts";
import { PortFlows } from "../flows/port-flows.ts";
import { removeHostIngressPort } from "../migrations/host-ingress-port.ts";
import type { SegmentRules } from "../sandboxes/segment-rules.ts";
import { bridgeGateway } from "../state/bridge-addresses.ts";
import type { PublishedPort } from "../state/published-ports.ts";
import type { EgressBridge } from "./egress-bridge.ts";
import { HeldPorts } from "./held-ports.ts";
import { HostIpv6, type HostIpv6Options } from "./host-ipv6.ts";
import { planHostRules } from "./host-rules.ts";
import { IngressGateway } from "./ingress-gateway.ts";
import type { IngressLink } from "./plan-ingress-link.ts";

export interface HostNetworkOptions extends HostIpv6Options, FastPathOptions {
  readonly segmentRules: SegmentRules;
  readonly bridge: EgressBridge;
  readonly clock: Clock;
}

/** This daemon's links and rules in the host's namespace, and the host's link to the ingress network. */
export class HostNetwork {
  readonly ipv6: HostIpv6;
  readonly #options: HostNetworkOptions;
  readonly #gateway: IngressGateway;
  readonly #rules: RuleTable;
  /** Tracks holders: host processes that occupy a published port. */
  readonly #held: HeldPorts;
  readonly #hairpins: HairpinPorts;
  readonly #flows = new PortFlows();
  #adopted = false;

  constructor(options: HostNetworkOptions) {
    this.#options = options;
    this.ipv6 = new HostIpv6(options);
    this.#held = new HeldPorts(options.log, options.clock);
    this.#hairpins = new HairpinPorts(options.names.table, options.log);
    this.#gateway = new IngressGateway(options.names, options);
    this.#rules = new RuleTable(undefined, options.names.table);
  }

  /** Creates the egress bridge, or adopts what a previous daemon left. */
  async start(): Promise<void> {
    const { names, bridge } = this.#options;
    await removeHostIngressPort(names);
    await bridge.start();
    this.#adopted = (await nftTable(undefined, names.table)) !== undefined;
    this.ipv6.adopt(await this.#links());
  }

  /** Whether the rules of a previous daemon are still in place. */
  get adopted(): boolean {
    return this.#adopted;
  }

  /**
   * Publishes exactly these ports. `verify` also repairs rules that other programs changed. `offset` selects the
   * task that gets the first connection.
   */
  async publish(
    ports: readonly PublishedPort[],
    ingress: Omit<IngressLink, "gateway"> | undefined,
    offset: number,
    verify: boolean,
  ): Promise<void> {
    const { names, bridge, log } = this.#options;
    const { subnet } = bridge;
    const gateway = bridgeGateway(subnet);
    if (verify && (await this.#rules.detectDrift())) {
      log.warn({ table: names.table }, "another program changed the host's rules: repairing them");
    }
    // Set up the load balancer before the rules that send traffic to it. Host-mode ports work without it, so its error
    // is deferred to the end.
    let failure: { readonly error: unknown } | undefined;
    try {
      if (ingress) await this.#gateway.apply({ ...ingress, gateway }, ports, offset, verify);
    } catch (error) {
      failure = { error };
    }
    await this.#held.refresh(ports, verify);
    const { holders } = this.#held;
    const ingressRoute = ingress && { entry: ingress.entry, subnet: subnetOf(ingress.nodeAddress) };
    await this.#rules.apply(
      planHostRules({ names, bridgeSubnet: subnet, ingress: ingressRoute, ports, holders }),
    );
    // Hairpin mode lets a container reach its own host-mode ports through the host's address.
    const hairpins = this.#options
      .records()
      .filter(({ hostPorts, bridgeAddress }) => hostPorts.length > 0 && bridgeAddress !== "")
      .map(({ containerId, bridgeAddress }) => ({
        containerId,
        link: egressPort(names, bridgeAddress),
      }));
    await this.#hairpins.apply(hairpins, verify);
    this.#adopted = false;
    if (ingress === undefined) await this.#gateway.remove();
    await this.#flows.sync(ports, holders, ingress).catch((err: unknown) => {
      log.warn({ err }, "cannot redirect the UDP senders of a published port");
    });
    const unoccupiedPorts = ports.filter(
      (port) => !holders.some((holder) => portsOverlap(listenerPortUse(holder), port)),
    );
    await this.ipv6.apply(unoccupiedPorts, ingress?.entry, verify);
    if (failure !== undefined) throw failure.error;
  }

  /** Host processes that occupy a routing mesh port. */
  portHolders(): readonly Listener[] {
    return this.#held.holders;
  }

  /** Whether `portHolders` has changed on the host, so that the ports must be published again. */
  haveHoldersChanged(): Promise<boolean> {
    return this.#held.isOutdated();
  }

  /** Removes all links and rules of this daemon from the host's namespace. */
  async removeAll(): Promise<void> {
    const { names } = this.#options;
    await this.#held.refresh([], false);
    await this.#rules.remove();
    await this.#hairpins.apply([], false);
    await this.ipv6.remove();
    await this.#gateway.remove();
    for (const { ifname } of await this.#links()) {
      const isOwn = ifname === names.bridge || ifname.startsWith(names.egressPrefix);
      if (isOwn) await tryIn(undefined, "ip", ["link", "del", ifname]);
    }
  }

  #links(): Promise<readonly AddressedLink[]> {
    return listJson<AddressedLink>(undefined, "ip", ["addr", "show"]);
  }
}
