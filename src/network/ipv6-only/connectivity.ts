import { createSocket } from "node:dgram";
import { familyOf, type IpFamily } from "../../base/cidr.ts";
import { errnoCode } from "../../base/errors.ts";
import { isHostAddress, isLoopback } from "../../base/ip.ts";
import { listJson } from "../kernel/commands.ts";
import { documentationAddresses } from "../kernel/outward-mtu.ts";
import { hostAddresses } from "../ports/host-addresses.ts";

/** How far the host's packets of one address family get, from least to most. */
const reaches = ["none", "subnets", "default-route"] as const;
type Reach = (typeof reaches)[number];

/** The errors of routes of the types blackhole, unreachable and prohibit. A missing route gives ENETUNREACH. */
const rejectionCodes = ["EINVAL", "EHOSTUNREACH", "EACCES"];

interface Route {
  /** Unicast if absent. */
  readonly type?: string;
  readonly dev?: string;
  readonly nexthops?: readonly { readonly dev?: string }[];
}

/** What the host can send from. */
export interface HostSources {
  /** See `defaultRouteSources`. */
  readonly ofDefaultRoutes: readonly string[];
  /** The addresses of all links that are not for containers. */
  readonly ofLinks: readonly string[];
}

/**
 * Whether the host is IPv6-only, which means that it gets further with IPv6 than with IPv4 (decision 0027). A host
 * without any usable address is booting or has lost its link, so the `previous` answer stays.
 */
export function nextIsIpv6Only(previous: boolean, sources: HostSources): boolean {
  const [ipv4, ipv6] = [reachOf(4, sources), reachOf(6, sources)];
  if (ipv4 === "none" && ipv6 === "none") return previous;
  return reaches.indexOf(ipv6) > reaches.indexOf(ipv4);
}

/**
 * The source addresses of the default routes of both families. A route lookup finds them without starting a program,
 * unless a more specific route discards the packets, as in a bogon list. Then the routing tables are read.
 */
export async function defaultRouteSources(): Promise<string[]> {
  const sources = documentationAddresses.map(async (destination) => {
    const found = await lookUpSource(destination);
    const isDiscarded = found === "rejected" || found.some(isLoopback);
    return isDiscarded ? await listDefaultRouteSources(familyOf(destination)) : found;
  });
  return (await Promise.all(sources)).flat();
}

function reachOf(family: IpFamily, { ofDefaultRoutes, ofLinks }: HostSources): Reach {
  const counts = (ip: string) => isRoutable(ip) && familyOf(ip) === family;
  if (ofDefaultRoutes.some(counts)) return "default-route";
  return ofLinks.some(counts) ? "subnets" : "none";
}

// Without an answer from DHCP, some clients assign a link-local address, with a default route that leads nowhere.
function isRoutable(ip: string): boolean {
  return isHostAddress(ip) && !isLoopback(ip) && !ip.startsWith("169.254.");
}

// Connecting a UDP socket sends nothing. It looks up the route, as `ip route get` does.
function lookUpSource(destination: string): Promise<string[] | "rejected"> {
  const socket = createSocket(familyOf(destination) === 6 ? "udp6" : "udp4");
  return new Promise<string[] | "rejected">((resolve) => {
    socket.on("connect", () => resolve([socket.address().address]));
    socket.on("error", (error) =>
      resolve(rejectionCodes.includes(errnoCode(error) ?? "") ? "rejected" : []),
    );
    socket.connect(9, destination);
  }).finally(() => socket.close());
}

async function listDefaultRouteSources(family: IpFamily): Promise<string[]> {
  const args = [`-${family}`, "route", "show", "table", "all", "default"];
  const links = (await listJson<Route>(undefined, "ip", args))
    .filter(({ type = "unicast" }) => type === "unicast")
    .flatMap((route) => route.nexthops ?? [route])
    .map(({ dev }) => dev);
  return hostAddresses((link) => links.includes(link)).filter((ip) => familyOf(ip) === family);
}
