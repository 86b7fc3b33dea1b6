import { bySwarm } from "../../api/syntax/network-settings.ts";
import { readSubnet } from "../../api/syntax/routes/route-text.ts";
import { canonicalIp, splitHostPort } from "../../base/ip.ts";
import { byText } from "../../base/lists.ts";
import type { NetworkAssignment } from "../../gen/skep/NetworkAssignment.ts";
import { defaultSwarmPort, defaultVxlanPort } from "../../model/defaults.ts";
import { asksForEncryption } from "../../model/networks/encrypted-network.ts";
import type { ClusterTraffic } from "../../network/firewall/expected-packets.ts";
import type { DataPath } from "../../network/isolation/vxlan-rules.ts";
import type { AssignmentSet } from "../../worker/agent/assignment-set.ts";
import type { SwarmMember, SwarmView } from "../state/swarm-view.ts";

/** The address and ports that the other nodes of the swarm send to; empty while this node runs in none. */
export function clusterTraffic(member: SwarmMember | undefined): ClusterTraffic {
  if (member === undefined) return { address: "", managerPort: 0, vxlanPort: 0 };
  const { dataPathAddress, listenAddress, vxlanPort } = member.state;
  const networks = [...(member.worker()?.assigned().network.values() ?? [])];
  const manager = member.manager();
  const defaults = manager?.store.view().cluster()?.networkDefaults;
  const isManager = manager !== undefined || member.isNewManager;
  return {
    address: dataPathAddress,
    imagePort: member.worker()?.platform?.sharing.port ?? 0,
    sitePorts: member.worker()?.platform?.edge.proxy.status?.ports ?? [],
    managerPort: isManager ? splitHostPort(listenAddress, defaultSwarmPort).port : 0,
    vxlanPort: networks[0]?.vxlanPort || defaults?.vxlanPort || vxlanPort || defaultVxlanPort,
    wireguardPort: networks.find(({ tunnel }) => tunnel)?.tunnel?.port ?? 0,
    // `bySwarm` marks a network that is encrypted because the whole swarm is.
    isAllEncrypted: networks.some(({ driverOptions }) => driverOptions["encrypted"] === bySwarm),
  };
}

/**
 * The overlay (VXLAN and WireGuard) endpoints that this node's containers must not send to. "none" if the node is in no
 * swarm, and "unknown" until its assignments are available.
 */
export function dataPathOf({ member, hasLeft }: SwarmView): DataPath | "none" | "unknown" {
  if (member === undefined) return hasLeft ? "none" : "unknown";
  const assigned = member.worker()?.assigned();
  if (assigned === undefined) return "unknown";
  const { vxlanPort, wireguardPort = 0 } = clusterTraffic(member);
  const [addresses, extraSources] = [new Set<string>(), new Set<string>()];
  for (const { dataPathAddress, sources } of assigned.endpoint.values()) {
    addresses.add(dataPathAddress);
    for (const source of sources?.addresses ?? []) extraSources.add(source);
  }
  const nodes = sortedUniqueIps(addresses);
  // A guarded network accepts VXLAN packets only from known nodes and from the subnets in `senders`, which are the same
  // for all networks.
  const guarded = unencryptedNetworks(assigned).filter(({ senders, vni }) => senders && vni !== 0);
  if (guarded.length === 0) return { vxlanPort, wireguardPort, nodes };
  const subnets = guarded[0]?.senders?.addresses.flatMap((text) => readSubnet(text) ?? []) ?? [];
  const sources = [...sortedUniqueIps([...addresses, ...extraSources]), ...subnets];
  const vnis = guarded.map(({ vni }) => vni).sort((a, b) => a - b);
  return { vxlanPort, wireguardPort, nodes, senders: { sources, vnis } };
}

function unencryptedNetworks({ network }: AssignmentSet): NetworkAssignment[] {
  return [...network.values()].filter(
    ({ localSpec, driverOptions }) => !localSpec && !asksForEncryption(driverOptions),
  );
}

function sortedUniqueIps(addresses: Iterable<string>): string[] {
  return [...new Set([...addresses].flatMap((address) => canonicalIp(address) ?? []))].sort(byText);
}
