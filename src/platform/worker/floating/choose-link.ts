import { cidrContains, hostAddresses, parseCidr } from "../../../base/cidr.ts";
import { isForContainers } from "../../../network/ports/own-addresses.ts";

/** An address of a link that has a carrier. */
export interface LinkAddress {
  readonly link: string;
  readonly mac: string;
  readonly address: string;
  readonly cidr: string | null;
}

/** That of loopback, and of links without ARP such as WireGuard's. */
export const noMac = "00:00:00:00:00:00";

/**
 * Pure: the link for a floating address, which is the one with the smallest subnet around it. A provider routes an
 * address with a hook to the host, so that one needs no such link.
 */
export function chooseLink(
  { ip, hasHook }: { readonly ip: string; readonly hasHook: boolean },
  own: readonly LinkAddress[],
): Pick<LinkAddress, "link" | "mac"> | undefined {
  const [best] = own
    .filter(({ link, mac, address }) => address !== ip && mac !== noMac && !isForContainers(link))
    .flatMap(({ link, mac, cidr }) => (cidr ? { link, mac, subnet: parseCidr(cidr) } : []))
    .filter(({ subnet }) => cidrContains(hostAddresses(subnet), ip))
    .sort((a, b) => b.subnet.prefix - a.subnet.prefix);
  return best ?? (hasHook ? { link: "lo", mac: noMac } : undefined);
}
