import { existsSync, readFileSync } from "node:fs";
import { failedPrecondition } from "../../base/errors.ts";
import { inNetworkNamespace } from "../../base/kernel/linux.ts";
import { ipv6MtuMin } from "../../model/networks/subnets.ts";
import { ipBatch, type Namespace, setSysctls } from "./commands.ts";
import type { AddressedLink } from "./link-info.ts";

/** The link-local address of each bridge that routes IPv6 for containers. The firewall recognises them by it. */
export const routerAddress = "fe80::1";

/** False if the kernel was built without IPv6, or booted with ipv6.disable=1. */
export function kernelHasIpv6(): boolean {
  return existsSync("/proc/sys/net/ipv6/conf");
}

/**
 * Turns IPv6 on for one link of ours, even if the host has it off for all others. Throws FAILED_PRECONDITION if the
 * kernel has no IPv6.
 */
export function enableIpv6(namespace: Namespace, link: string): void {
  if (!kernelHasIpv6()) {
    throw failedPrecondition(
      "the kernel of this host has no IPv6: boot it without ipv6.disable=1, or use a network without --ipv6",
    );
  }
  setSysctls(namespace, {
    // A container must not be able to announce itself as a router.
    [`ipv6/conf/${link}/accept_ra`]: "0",
    // Assigned addresses are unique, and duplicate address detection would keep the link silent for up to two seconds.
    [`ipv6/conf/${link}/accept_dad`]: "0",
    // An IP may be reused with another MAC address. By default, neighbours would keep the old one for half a minute.
    [`ipv6/conf/${link}/ndisc_notify`]: "1",
    [`ipv6/neigh/${link}/base_reachable_time_ms`]: "2000",
    [`ipv6/neigh/${link}/delay_first_probe_time`]: "1",
    [`ipv6/conf/${link}/disable_ipv6`]: "0",
  });
}

/** Whether a link with this MTU can have IPv6 on this host. */
export function canCarryIpv6(mtu: number): boolean {
  return mtu >= ipv6MtuMin && kernelHasIpv6();
}

/** Whether a container's link has IPv6. Its sysctls may have turned that off. */
export function isIpv6Enabled(namespacePath: string, link: string): boolean {
  const path = `/proc/sys/net/ipv6/conf/${link}/disable_ipv6`;
  return inNetworkNamespace(
    namespacePath,
    () => existsSync(path) && readFileSync(path, "utf8").trim() === "0",
  );
}

/** Lets a link hold IPv6 neighbour entries, without giving it an address. */
export function allowIpv6Neighbours(namespace: Namespace, link: string): void {
  setSysctls(namespace, {
    [`ipv6/conf/${link}/addr_gen_mode`]: "1",
    [`ipv6/conf/${link}/disable_ipv6`]: "0",
  });
}

/** Makes a bridge of the host the IPv6 gateway of its containers. `addresses` are in CIDR notation. Idempotent. */
export async function addGatewayAddress(bridge: string, ...addresses: string[]): Promise<void> {
  enableIpv6(undefined, bridge);
  await ipBatch(
    undefined,
    [`${routerAddress}/64`, ...addresses].map((cidr) => `addr replace ${cidr} dev ${bridge} nodad`),
  );
}

/** Whether `addGatewayAddress` was called for this link. */
export function isIpv6Gateway({ addr_info = [] }: AddressedLink): boolean {
  return addr_info.some(({ local }) => local === routerAddress);
}
