import { bigIntToIp, ipToBigInt, parseCidr } from "../../base/cidr.ts";
import { inNetworkNamespace } from "../../base/kernel/linux.ts";
import { readText } from "../../base/read-text.ts";
import { routerAddress } from "../kernel/ipv6-links.ts";
import { type OutboundLink, outboundSubnet } from "./plan-outbound.ts";

/** The links that have an outbound address in the namespace, each with the IPv4 address that it was derived from. */
export function configuredLinks(namespacePath: string): Pick<OutboundLink, "address" | "link">[] {
  const { first, last } = parseCidr(outboundSubnet);
  return inNetworkNamespace(namespacePath, listAddresses)
    .filter(({ value }) => value >= first && value <= last)
    .map(({ value, link }) => ({ link, address: bigIntToIp(value - first, 4) }));
}

/** The host's links for which `addGatewayAddress` was called. */
export function gatewayBridges(): string[] {
  const router = ipToBigInt(routerAddress);
  return listAddresses().flatMap(({ value, link }) => (value === router ? link : []));
}

/** False if the link is missing, if its MTU is too low for IPv6, or if the container's sysctls have turned IPv6 off. */
export function acceptsIpv6({ namespacePath, link }: OutboundLink): boolean {
  return inNetworkNamespace(namespacePath, () => {
    const setting = (path: string) => readText(`/proc/sys/net/ipv6/conf/${path}`).trim();
    const disabled = setting(`${link}/disable_ipv6`);
    // Every link begins without IPv6. If `enableIpv6` has left its settings, the container has turned IPv6 off since.
    const wasTurnedOff = disabled === "1" && setting(`${link}/ndisc_notify`) === "1";
    return disabled !== "" && !wasTurnedOff && setting("all/disable_ipv6") === "0";
  });
}

// Each line of the file begins with an address as 32 hexadecimal digits, and ends with the name of its link.
function listAddresses(): { readonly value: bigint; readonly link: string }[] {
  const lines = readText("/proc/thread-self/net/if_inet6").matchAll(/^(\w{32}) .* (\S+)$/gm);
  return [...lines].map(([, digits, link = ""]) => ({ value: BigInt(`0x${digits}`), link }));
}
