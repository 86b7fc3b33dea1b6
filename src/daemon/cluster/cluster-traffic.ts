import { canonicalIp, splitHostPort } from "../../base/ip.ts";
import { defaultVxlanPort } from "../../model/defaults.ts";
import type { ClusterTraffic } from "../../network/firewall/expected-packets.ts";
import type { DataPath } from "../../network/walls/vxlan-rules.ts";
import { defaultSwarmPort } from "../config/addresses.ts";
import type { SwarmMember, SwarmView } from "./swarm-view.ts";

/** The address and ports that the other nodes of the swarm send to; empty while this node runs in none. */
export function clusterTraffic(member: SwarmMember | undefined): ClusterTraffic {
  if (member === undefined) return { address: "", managerPort: 0, vxlanPort: 0 };
  const { dataPathAddress, listenAddress, vxlanPort } = member.state;
  const networks = [...(member.worker()?.assigned().network.values() ?? [])];
  const manager = member.manager();
  const defaults = manager?.store.view().cluster()?.networkDefaults;
  return {
    address: dataPathAddress,
    imagePort: member.worker()?.sharing.port ?? 0,
    sitePorts: member.worker()?.proxy.status?.ports ?? [],
    managerPort: manager === undefined ? 0 : splitHostPort(listenAddress, defaultSwarmPort).port,
    vxlanPort: networks[0]?.vxlanPort || defaults?.vxlanPort || vxlanPort || defaultVxlanPort,
    wireguardPort: networks.find(({ tunnel }) => tunnel)?.tunnel?.port ?? 0,
  };
}

/** What this node's containers must not send to. See `VxlanWallOptions` for the two words. */
export function dataPathOf({ member, hasLeft }: SwarmView): DataPath | "none" | "unknown" {
  if (member === undefined) return hasLeft ? "none" : "unknown";
  const { vxlanPort, wireguardPort = 0 } = clusterTraffic(member);
  const addresses = new Set<string>();
  for (const endpoint of member.worker()?.assigned().endpoint.values() ?? []) {
    addresses.add(endpoint.dataPathAddress);
  }
  const nodes = [...addresses].flatMap((address) => canonicalIp(address) ?? []).sort();
  return { vxlanPort, wireguardPort, nodes };
}
