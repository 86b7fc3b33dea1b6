import { networkInterfaces } from "node:os";
import { addressesOverlap } from "../../api/syntax/port-addresses/port-address.ts";
import { canonicalIp, isHostAddress } from "../../base/ip.ts";
import { byText } from "../../base/lists.ts";

/** The addresses of this host's working links, sorted. `isWanted` selects links by their name. */
export function hostAddresses(isWanted: (link: string) => boolean = () => true): string[] {
  const ips = Object.entries(networkInterfaces())
    .flatMap(([link, entries = []]) => (isWanted(link) ? entries : []))
    .flatMap(({ address }) => canonicalIp(address) ?? []);
  return [...new Set(ips.filter(isHostAddress))].sort(byText);
}

/** Pure: the addresses on which sockets must listen for a port with `hostIp`. A subnet stands for those of `own` in it. */
export function socketAddresses(hostIp: string, own: readonly string[]): string[] {
  return hostIp.includes("/") ? own.filter((ip) => addressesOverlap(ip, hostIp)) : [hostIp];
}

/** Whether a program created the link for containers or virtual machines. */
export function isForContainers(link: string): boolean {
  return /^(sk|docker|br-[0-9a-f]{12}$|veth|virbr|lxcbr|lxdbr|podman|cni|flannel|cali)/.test(link);
}
