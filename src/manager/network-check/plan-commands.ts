import { ipToNumber, numberToIp } from "../../base/ip.ts";
import type { Network, NetworkInput } from "../../gen/skep/Network.ts";
import type { Probe } from "../../gen/skep/Probe.ts";
import type { TrialNetwork } from "../../gen/skep/TrialNetwork.ts";
import { messageCodec } from "../../rpc/load-proto.ts";
import type { ProbeCommand } from "../dispatcher/probe-commands.ts";
import type { Member, Pair } from "./plan-probes.ts";

/** Id and name of the temporary test network (`TrialNetwork` on the wire). No real network can have either. */
export const testNetworkId = "(vxlan)";
/** The test network has its own namespace, so its addresses cannot conflict with others. */
const firstAddress = ipToNumber("100.64.0.1");
/** Test network VNIs are in the gap between Docker's range and Skep's (decision 0029). */
const firstVni = 4_194_304;

const codec = messageCodec<NetworkInput, Network>("Network");

/** Makes the hosts members of a temporary network, to test VXLAN between nodes that share no network yet. */
export function testNetworkGroup(hosts: readonly Member[]): Member[] {
  const network = codec.decode(
    codec.encode({ id: testNetworkId, spec: { annotations: { name: testNetworkId } } }),
  );
  return hosts.map((host, index) => ({
    ...host,
    network,
    address: numberToIp(firstAddress + index),
  }));
}

/**
 * Builds the probe command for each node that sends probes, or gets them on the temporary network. The 16-bit `vniSalt`
 * distinguishes that network from those of earlier rounds.
 */
export function planProbeCommands(
  byNode: ReadonlyMap<string, readonly Pair[]>,
  vxlanPort: number,
  vniSalt: number,
): Map<string, ProbeCommand> {
  const testNetworks = new Map<string, TrialNetwork>();
  const connect = ({ node, network, address }: Member, peer: Member): void => {
    if (network?.id !== testNetworkId) return;
    const dataPathAddress = node.description?.dataPathAddress ?? "";
    const testNetwork: TrialNetwork = testNetworks.get(node.id) ?? {
      id: testNetworkId,
      vni: firstVni + vniSalt,
      port: vxlanPort,
      address,
      dataPathAddress,
      peers: {},
    };
    testNetwork.peers[peer.address] = peer.node.description?.dataPathAddress ?? "";
    testNetworks.set(node.id, testNetwork);
  };
  for (const { from, to } of [...byNode.values()].flat()) {
    connect(from, to);
    connect(to, from);
  }
  return new Map(
    [...byNode.keys(), ...testNetworks.keys()].map((nodeId) => [
      nodeId,
      { probes: (byNode.get(nodeId) ?? []).map(probeOf), trial: testNetworks.get(nodeId) ?? null },
    ]),
  );
}

function probeOf({ from, to }: Pair): Probe {
  return {
    networkId: from.network?.id ?? "",
    taskId: from.taskId,
    source: from.address,
    target: to.address,
  };
}
