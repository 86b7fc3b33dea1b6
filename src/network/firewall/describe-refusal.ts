import type { Refusal } from "./refusals.ts";

/** A setting of this host that stops part of Skep from working. */
export interface HostProblem {
  readonly problem: string;
  readonly effect: string;
  /** The command that solves the problem. */
  readonly remedy: string;
}

/**
 * Explains to administrators which traffic a firewall blocks, and how to allow it. `localSubnet` is the subnet (CIDR)
 * of this node's address, "" if unknown.
 */
export function describeRefusal(
  refusal: Refusal,
  localSubnet: string,
  wireguardPort = 0,
): HostProblem {
  const { packet } = refusal;
  const { protocol, port } = packet;
  const name = firewallName(refusal);
  const isForwarded = packet.to !== undefined;
  if (isForwarded) {
    return {
      problem: `${name} refuses what containers send to other hosts`,
      effect: "Containers cannot reach anything outside this host.",
      remedy: allowOutgoing(refusal),
    };
  }
  if (protocol === "udp" && port === wireguardPort) {
    return {
      problem: `${name} refuses ${port}/udp, which carries encrypted networks between nodes`,
      effect: "Containers on encrypted networks may not reach containers on other nodes.",
      remedy: allowIncoming(refusal, ""),
    };
  }
  if (packet.carriesSites) {
    return {
      problem: `${name} refuses ${port}/${protocol}, on which this node serves routes`,
      effect: "Visitors do not reach the sites at this node.",
      remedy: allowIncoming(refusal, ""),
    };
  }
  if (packet.carriesImages) {
    return {
      problem: `${name} refuses ${port}/${protocol}, on which this worker serves images to other nodes`,
      effect: "An image that only this node has does not run on other nodes.",
      remedy: allowIncoming(refusal, ""),
    };
  }
  // Managers and WireGuard authenticate their peers, so their ports may be open to everyone. VXLAN does not, so its
  // port is opened to the node's own subnet only.
  const isVxlan = protocol === "udp";
  return {
    problem: `${name} refuses ${port}/${protocol}, ${isVxlan ? "which carries overlay networks between nodes" : "on which this manager serves the cluster"}`,
    effect: isVxlan
      ? "Containers cannot reach containers on other nodes, and published ports of services answer only on nodes that run a task."
      : "Other hosts cannot join, and nodes cannot reach this manager.",
    remedy: allowIncoming(refusal, isVxlan ? localSubnet : ""),
  };
}

function firewallName({ firewall, chain }: Refusal): string {
  return firewall === "nftables" ? `the nftables chain "${chain}"` : firewall;
}

/** The command that opens the packet's port to `sourceSubnet`, or to everyone if that is "". */
function allowIncoming({ firewall, chain, packet }: Refusal, sourceSubnet: string): string {
  const { protocol, port } = packet;
  switch (firewall) {
    case "ufw":
      return sourceSubnet === ""
        ? `ufw allow ${port}/${protocol}`
        : `ufw allow proto ${protocol} from ${sourceSubnet} to any port ${port}`;
    case "firewalld":
      return sourceSubnet === ""
        ? `firewall-cmd --permanent --add-port=${port}/${protocol} && firewall-cmd --reload`
        : `firewall-cmd --permanent --add-rich-rule='rule family=ipv4 source address=${sourceSubnet} port port=${port} protocol=${protocol} accept' && firewall-cmd --reload`;
    case "iptables":
    case "iptables-legacy":
    case "ip6tables":
    case "ip6tables-legacy":
      return `${firewall} -I INPUT ${sourceSubnet === "" ? "" : `-s ${sourceSubnet} `}-p ${protocol} --dport ${port} -j ACCEPT`;
    case "nftables":
      return `nft insert rule ${chain} ${sourceSubnet === "" ? "" : `ip saddr ${sourceSubnet} `}${protocol} dport ${port} accept`;
  }
}

function allowOutgoing({ firewall, chain, packet: { from: bridge, family } }: Refusal): string {
  switch (firewall) {
    case "firewalld":
      return `firewall-cmd --zone=trusted --add-interface=${bridge}`;
    case "ufw":
      return `ip${family ?? ""}tables -I FORWARD -i ${bridge} -j ACCEPT`;
    case "iptables":
    case "iptables-legacy":
    case "ip6tables":
    case "ip6tables-legacy":
      return `${firewall} -I FORWARD -i ${bridge} -j ACCEPT`;
    case "nftables":
      return `nft insert rule ${chain} iifname ${bridge} accept`;
  }
}
