import { ipv6MtuMin } from "../../model/networks/subnets.ts";
import { listJson } from "./commands.ts";

/** The MTU of Ethernet. */
export const usualMtu = 1500;
/** Addresses for documentation (RFC 5737 and 3849), which only a default route leads to. Nothing is sent there. */
const farAddresses = ["203.0.113.1", "2001:db8:ffff::1"];

interface Route {
  readonly dev?: string;
  readonly metrics?: readonly { readonly mtu?: number }[];
}

/** The MTU of the host's default route or `mtuMax`, if one of them is below 1500, as in many clouds and VPNs. */
export async function narrowOutwardMtu(mtuMax = usualMtu): Promise<number | undefined> {
  const mtu = Math.min(mtuMax, await defaultRouteMtu());
  return mtu < usualMtu ? mtu : undefined;
}

async function defaultRouteMtu(): Promise<number> {
  const list = <T>(...args: string[]) => listJson<T>(undefined, "ip", args).catch(() => []);
  for (const address of farAddresses) {
    const [route] = await list<Route>("route", "get", address);
    if (route?.dev === undefined) continue;
    const [link] = await list<{ mtu?: number }>("link", "show", "dev", route.dev);
    return Math.min(route.metrics?.[0]?.mtu || usualMtu, link?.mtu ?? usualMtu);
  }
  return usualMtu;
}

/** Pure: the MTU of a bridge's link, lowered to the outward MTU, but not so far that the link loses IPv6. */
export function loweredMtu(mtu: number, outwardMtu: number | undefined, hasIpv6: boolean): number {
  return Math.min(mtu, Math.max(outwardMtu ?? mtu, hasIpv6 ? ipv6MtuMin : 0));
}
