import { cidrContains, hostAddresses, parseCidr } from "../../../../base/cidr.ts";
import { isForContainers } from "../../../../network/ports/host-addresses.ts";

/** An address of a link that has a carrier. */
export interface LinkAddress {
  readonly link: string;
  readonly mac: string;
  readonly address: string;
  readonly cidr: string | null;
}

/** The MAC address of loopback, and of links without ARP such as WireGuard's. */
export const noMac = "00:00:00:00:00:00";

/**
 * Chooses the network interface for a floating address: the link with the most specific subnet that contains it.
 *
 * A hook is a user's service that calls a cloud provider's API to route the address to this host. An address with a
 * hook therefore need not be in any link's subnet, and falls back to loopback.
 */
export function chooseLink(
  { ip, hasHook }: { readonly ip: string; readonly hasHook: boolean },
  linkAddresses: readonly LinkAddress[],
): Pick<LinkAddress, "link" | "mac"> | undefined {
  const [best] = linkAddresses
    .filter(({ link, mac, address }) => address !== ip && mac !== noMac && !isForContainers(link))
    .flatMap(({ link, mac, cidr }) => (cidr ? { link, mac, subnet: parseCidr(cidr) } : []))
    .filter(({ subnet }) => cidrContains(hostAddresses(subnet), ip))
    .sort((a, b) => b.subnet.prefix - a.subnet.prefix);
  return best ?? (hasHook ? { link: "lo", mac: noMac } : undefined);
}
