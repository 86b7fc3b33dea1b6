import { createHash } from "node:crypto";
import { isIPv4 } from "node:net";
import { macOf } from "../../base/ip.ts";
import type { NetworkState, OverlayNetwork } from "./network-state.ts";

/** Pure: the MAC address that leads to a node on every overlay network, whichever tasks it has (decision 0193). */
export function nodeMacOf(dataPathAddress: string): string {
  const fourBytes = isIPv4(dataPathAddress)
    ? dataPathAddress
    : createHash("sha256").update(dataPathAddress).digest().subarray(0, 4).join(".");
  return macOf(fourBytes).replace("02:42", "02:43");
}

/** Pure: where the network's packets for each known node would go, by its data path address. */
export function otherNodes(network: OverlayNetwork, state: NetworkState): Map<string, string> {
  const nodes = new Map<string, string>();
  // Connections on the ingress network come from the nodes' own addresses.
  if (network.ingress) return nodes;
  for (const { local, dataPathAddress, peer } of state.endpoints) {
    const via = network.encrypted ? peer?.address : dataPathAddress;
    if (!local && via) nodes.set(dataPathAddress, via);
  }
  return nodes;
}
