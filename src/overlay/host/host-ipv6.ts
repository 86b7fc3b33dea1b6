import { familyOf } from "../../base/cidr.ts";
import { addGatewayAddress, canCarryIpv6 } from "../../network/kernel/ipv6-links.ts";
import type { AddressedLink } from "../../network/kernel/link-info.ts";
import { RuleTable } from "../../network/kernel/rule-table.ts";
import type { HostNames } from "../../network/names.ts";
import { hostAddresses } from "../../network/ports/host-addresses.ts";
import type { Ipv6Options } from "../../network/ports/ipv6-options.ts";
import { PortRelays } from "../../network/ports/port-relays.ts";
import type { NetworkSet } from "../networks/network-set.ts";
import { egressGateway6 } from "../state/bridge-addresses6.ts";
import type { SandboxRecord } from "../state/network-state.ts";
import type { PublishedPort } from "../state/published-ports.ts";
import { planEgressRules6, planServiceRelays } from "./ipv6-rules.ts";

export interface HostIpv6Options extends Ipv6Options {
  readonly names: HostNames;
  readonly networks: Pick<NetworkSet, "state" | "underlay">;
  /** Sandboxes whose links have been created. */
  readonly records: () => readonly SandboxRecord[];
}

/**
 * Manages the swarm's IPv6 in the host's namespace: published ports on [::] and, once a dual-stack network exists,
 * outbound traffic of its tasks. Calls must not overlap.
 */
export class HostIpv6 {
  readonly #options: HostIpv6Options;
  readonly #relays: PortRelays;
  readonly #rules: RuleTable;
  /** Whether the egress bridge has its IPv6 address. */
  #isGateway = false;

  constructor(options: HostIpv6Options) {
    this.#options = options;
    this.#relays = new PortRelays(options);
    this.#rules = new RuleTable(undefined, options.names.table, "ip6");
  }

  /** Learns from the host's links whether a previous daemon has left IPv6 rules. */
  adopt(links: readonly AddressedLink[]): void {
    const { names } = this.#options;
    const addresses = links.find(({ ifname }) => ifname === names.bridge)?.addr_info ?? [];
    this.#isGateway = addresses.some(({ local }) => local === egressGateway6(names));
  }

  /**
   * Publishes exactly these ports. `entry` is the ingress namespace's IP. `verify` also repairs the address and rules.
   */
  async apply(
    ports: readonly PublishedPort[],
    entry: string | undefined,
    verify: boolean,
  ): Promise<void> {
    const { names, records, forwardIpv6 } = this.#options;
    // `hostIp` may be a subnet in CIDR notation, which stands for all of the host's addresses in it.
    const hasPortOnSubnet = ports.some(({ hostIp }) => hostIp?.includes("/"));
    const localAddresses = hasPortOnSubnet ? hostAddresses() : [];
    await this.#relays.apply(planServiceRelays(ports, entry, localAddresses));
    if (!this.#isGateway && !this.#needsGateway()) return;
    if (verify) await this.#rules.detectDrift();
    await this.#rules.apply(planEgressRules6(names, ports, records()));
    if (verify || !this.#isGateway)
      await addGatewayAddress(names.bridge, `${egressGateway6(names)}/64`);
    if (!this.#isGateway) await forwardIpv6?.();
    this.#isGateway = true;
  }

  /** Stops the userspace port relays; the kernel's rules stay. */
  stop(): Promise<void> {
    return this.#relays.stop();
  }

  /** Removes the rules too, before the egress bridge is removed. */
  async remove(): Promise<void> {
    await this.stop();
    if (this.#isGateway) await this.#rules.remove();
    this.#isGateway = false;
  }

  #needsGateway(): boolean {
    const { state, underlay } = this.#options.networks;
    const hasIpv6 = state.networks.some(({ subnets }) =>
      subnets?.some((subnet) => familyOf(subnet) === 6),
    );
    return hasIpv6 && canCarryIpv6(underlay.mtu);
  }
}
