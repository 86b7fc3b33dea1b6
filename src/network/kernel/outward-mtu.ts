import { ipv6MtuMin } from "../../model/networks/subnets.ts";
import { listJson } from "./commands.ts";

/** The MTU of Ethernet. */
export const ethernetMtu = 1500;
/** Addresses for documentation (RFC 5737 and 3849), which only a default route leads to. Nothing is sent there. */
export const documentationAddresses = ["203.0.113.1", "2001:db8:ffff::1"];

interface Route {
  readonly dev: string;
  readonly metrics?: readonly { readonly mtu?: number }[];
}

/**
 * Returns the MTU limit for outbound traffic: the lower of `mtuMax` and the default route's MTU, which is small in many
 * clouds and VPNs. Returns undefined unless the limit is below 1500. Without a default route, `previous` stands in for
 * the route's MTU, because containers started during an outage keep their MTU afterwards.
 */
export async function narrowOutwardMtu(
  mtuMax = ethernetMtu,
  previous = ethernetMtu,
): Promise<number | undefined> {
  const route = await defaultRoute();
  const mtu = Math.min(mtuMax, route ? await routeMtu(route) : previous);
  return mtu < ethernetMtu ? mtu : undefined;
}

/** The host's default route for IPv4, or else for IPv6. */
export async function defaultRoute(): Promise<Route | undefined> {
  for (const address of documentationAddresses) {
    const [route] = await queryIp<Route>("route", "get", address);
    if (route?.dev && route.dev !== "lo") return route;
  }
  return undefined;
}

/** The MTU of a bridge's link, lowered to the outward MTU, but not so far that the link loses IPv6. */
export function loweredMtu(mtu: number, outwardMtu: number | undefined, hasIpv6: boolean): number {
  return Math.min(mtu, Math.max(outwardMtu ?? mtu, hasIpv6 ? ipv6MtuMin : 0));
}

async function routeMtu({ dev, metrics }: Route): Promise<number> {
  const [link] = await queryIp<{ mtu?: number }>("link", "show", "dev", dev);
  return Math.min(metrics?.[0]?.mtu || ethernetMtu, link?.mtu ?? ethernetMtu);
}

function queryIp<T>(...args: string[]): Promise<readonly T[]> {
  return listJson<T>(undefined, "ip", args).catch(() => []);
}
