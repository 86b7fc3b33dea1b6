import { addressOf, ipToNumber } from "../base/ip.ts";

// The names of network interfaces ("links") and nftables tables. Linux limits those of links to 15 bytes. Several
// daemons may share the host's network namespace, so the names there contain the daemon's instance. The namespaces that
// a daemon creates for overlay networks and containers belong to it alone, so all daemons use the same names there.

/** The bridge inside an overlay network's namespace. */
export const networkBridge = "br0";
/** The VXLAN device inside an overlay network's namespace. */
export const networkVxlan = "vxlan0";
/** The link to the host inside the ingress network's namespace; it carries connections to published ports. */
export const ingressUplink = "uplink0";
/** The nftables table in the namespaces of sandboxes and of overlay networks. */
export const sandboxTable = "skep";
/** The nftables table in a sandbox that keeps its macvlan and ipvlan links from the cloud's metadata service. */
export const metadataTable = "skep_metadata";
/** The nftables table in an overlay network's namespace that delivers the frames for the node's MAC address. */
export const deliveryTable = "skep_delivery";

/** Prefix of all nftables tables that Skep daemons create in the host's namespace. */
export const hostTablePrefix = "skep_";

/** The names of a daemon's links and nftables tables in the host's namespace. */
export type HostNames = Readonly<ReturnType<typeof hostNames>>;

/** `instance` distinguishes the daemons of a host. Its first six letters and digits become part of each name. */
export function hostNames(instance: string) {
  const tag = instance.replace(/[^A-Za-z0-9]/g, "").slice(0, 6);
  const prefix = `sk${tag}`;
  return {
    /** Prefix of all links of this daemon. */
    linkPrefix: prefix,
    /** The egress bridge: it connects tasks to the outside, and the host to the tasks' ports in host mode. */
    bridge: `${prefix}br`,
    /** The host's end of the link into the ingress network's namespace. */
    ingress: `${prefix}up`,
    /** The WireGuard device, which is created in the host's namespace and then moved into its own. */
    tunnel: `${prefix}wg`,
    /** The nftables table for the ports and addresses of tasks. */
    table: `skep_${tag}`,
    /** Prefix of the host's ends of links between the egress bridge and sandboxes. */
    egressPrefix: `${prefix}e`,
    /** Prefix of the bridges of local networks, unless an option names the bridge. */
    localBridgePrefix: `${prefix}n`,
    /** Prefix of the host's ends of links between local networks and sandboxes. */
    localPortPrefix: `${prefix}v`,
    /** The nftables table of local networks. It is separate because they remain when the node leaves the swarm. */
    localTable: `skep_${tag}_local`,
    /** The nftables table for the containers' outbound addresses on an IPv6-only host. */
    outboundTable: `skep_${tag}_outbound`,
    /** The nftables table that exempts VXLAN from connection tracking. */
    vxlanTable: `skep_${tag}_vxlan`,
    /** Prefix of the nftables tables that exist while a joining node tests the WireGuard port. */
    joinProbePrefix: `skep_${tag}_join`,
    /** The nftables tables that keep containers away from the nodes' VXLAN port. */
    isolationTable: `skep_${tag}_wall`,
    /** The nftables tables that check the sources of frames on the egress bridge, and on the bridges of local networks. */
    egressSourcesTable: `skep_${tag}_sources`,
    localSourcesTable: `skep_${tag}_local_sources`,
  };
}

/** The name of the host's end of the link to the sandbox that has this address on the egress bridge. */
export function egressPort(names: HostNames, bridgeAddress: string): string {
  // The addresses of a bridge's subnet differ only in their lower 20 bits.
  return `${names.egressPrefix}${(ipToNumber(bridgeAddress) & 0xfffff).toString(36)}`;
}

/** The name of the bridge port in the network's namespace that leads to the sandbox with this address. */
export function networkPort(address: string): string {
  return `p${ipToNumber(addressOf(address)).toString(16).padStart(8, "0")}`;
}
