import { isIPv4 } from "node:net";
import { type NetworkInterfaceInfo, networkInterfaces } from "node:os";
import { canonicalIp, isLoopback } from "../../base/ip.ts";
import { tryIn } from "../../network/kernel/commands.ts";
import { listLinks } from "../../network/kernel/list-links.ts";
import { usualMtu } from "../../network/kernel/outward-mtu.ts";

/** The host's side of VXLAN traffic. The underlay is the network that carries the VXLAN packets. */
export interface Underlay {
  /** The address to which other nodes send, in canonical form. */
  readonly local: string;
  /**
   * The address from which this host sends: `local`, unless the host is behind NAT and does not have it. Then
   * it is "" for IPv4, which lets the kernel choose.
   */
  readonly source: string;
  /** MTU of the link that carries the traffic. */
  readonly mtu: number;
}

/** Size of the headers that VXLAN adds: the inner frame's Ethernet header, VXLAN, UDP and IP. */
const headerBytes = { ipv4: 50, ipv6: 70 } as const;

/** The largest MTU inside overlay networks for this underlay. */
export function maxInnerMtu({ local, mtu }: Pick<Underlay, "local" | "mtu">): number {
  return mtu - (isIPv4(local) ? headerBytes.ipv4 : headerBytes.ipv6);
}

/** Finds the host's underlay. It asks the kernel again only after the address or its link has changed. */
export class UnderlayFinder {
  #end: Underlay = { local: "", source: "", mtu: usualMtu };
  #link = "";

  /** `address` is the node's data path address, "" while it has none. */
  async find(address: string): Promise<Underlay> {
    const local = canonicalIp(address) ?? address;
    const link = linkWith(local, networkInterfaces());
    if (local === this.#end.local && link === this.#link) return this.#end;
    this.#end = await endAt(local, link);
    this.#link = link;
    return this.#end;
  }
}

/** Pure: the name of the link that has the address, or "". */
export function linkWith(
  ip: string,
  interfaces: Readonly<Record<string, readonly NetworkInterfaceInfo[] | undefined>>,
): string {
  const found = Object.entries(interfaces).find(([, entries]) =>
    entries?.some(({ address }) => canonicalIp(address) === ip),
  );
  return found?.[0] ?? "";
}

async function endAt(local: string, link: string): Promise<Underlay> {
  // The MTU of loopback is larger than a bridge accepts, and says nothing about the real network.
  if (local === "" || isLoopback(local)) return { local, source: local, mtu: usualMtu };
  if (link !== "") return { local, source: local, mtu: await mtuOf(link) };
  const [route] = await listed<{ dev?: string; prefsrc?: string }>(["route", "get", local]);
  const mtu = route?.dev === undefined ? usualMtu : await mtuOf(route.dev);
  // A VXLAN device without a source address uses IPv4, so IPv6 always needs one.
  const source = isIPv4(local) ? "" : (canonicalIp(route?.prefsrc ?? "") ?? "::1");
  return { local, source, mtu };
}

async function mtuOf(link: string): Promise<number> {
  // Node names an address that has a label by that label, such as "eth0:1".
  const [name] = link.split(":");
  return (await listLinks(undefined)).find(({ ifname }) => ifname === name)?.mtu ?? usualMtu;
}

/** The output of `ip`; empty if there is no such link or route. */
async function listed<T>(args: readonly string[]): Promise<readonly T[]> {
  const { exitCode, stdout } = await tryIn(undefined, "ip", ["-j", ...args]);
  return exitCode === 0 && stdout.trim() !== "" ? (JSON.parse(stdout) as readonly T[]) : [];
}
