import { ipToNumber, numberToIp } from "../../base/ip.ts";
import type { Network, NetworkInput } from "../../gen/skep/Network.ts";
import type { Probe } from "../../gen/skep/Probe.ts";
import type { TrialNetwork } from "../../gen/skep/TrialNetwork.ts";
import { messageCodec } from "../../rpc/load-proto.ts";
import type { Order } from "../dispatcher/probe-orders.ts";
import type { Member, Pair } from "./plan-probes.ts";

/** No network of the store can have this id or name. */
export const trialId = "(vxlan)";
/** The trial network has a namespace of its own, so its addresses conflict with no others. */
const firstAddress = ipToNumber("100.64.0.1");
/** Its identifiers lie between Docker's and those of Skep's networks (decision 0029). */
const firstVni = 4_194_304;

const codec = messageCodec<NetworkInput, Network>("Network");

/**
 * Pure: the hosts as members of a network that exists only during the check, so that VXLAN is tried between nodes that
 * share no network yet. The 16 bits of `salt` tell it from the network of the check before.
 */
export function trialGroup(hosts: readonly Member[], salt: number): Member[] {
  const network = codec.decode(
    codec.encode({ id: trialId, vni: firstVni + salt, spec: { annotations: { name: trialId } } }),
  );
  return hosts.map((host, at) => ({ ...host, network, address: numberToIp(firstAddress + at) }));
}

/** Pure: the order for each node. */
export function planOrders(
  byNode: ReadonlyMap<string, readonly Pair[]>,
  vxlanPort: number,
): Map<string, Order> {
  const trials = new Map<string, TrialNetwork>();
  const connect = ({ node, network, address }: Member, peer: Member): void => {
    if (network?.id !== trialId) return;
    const dataPathAddress = node.description?.dataPathAddress ?? "";
    const trial: TrialNetwork = trials.get(node.id) ?? {
      id: trialId,
      vni: network.vni,
      port: vxlanPort,
      address,
      dataPathAddress,
      peers: {},
    };
    trial.peers[peer.address] = peer.node.description?.dataPathAddress ?? "";
    trials.set(node.id, trial);
  };
  for (const { from, to } of [...byNode.values()].flat()) {
    connect(from, to);
    connect(to, from);
  }
  return new Map(
    [...byNode].map(([nodeId, pairs]) => [
      nodeId,
      { probes: pairs.map(probeOf), trial: trials.get(nodeId) ?? null },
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
