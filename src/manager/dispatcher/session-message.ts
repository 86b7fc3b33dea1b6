import type { Peer } from "../../gen/skep/Peer.ts";
import type { SessionMessageInput } from "../../gen/skep/SessionMessage.ts";
import { logCollectorOf } from "../../model/log-collector.ts";
import type { StoreView } from "../../store/store-view.ts";
import { formerRaftIds } from "../membership/removed-members.ts";
import { cachedTrustBundle } from "./root-bundle.ts";

/** Builds the session message fields that describe the node itself and the cluster. */
export function baseSessionMessage(
  view: StoreView,
  nodeId: string,
  peers: readonly Peer[],
): SessionMessageInput {
  const cluster = view.cluster();
  return {
    node: view.get("node", nodeId) ?? null,
    managers: peers.map((peer) => ({ peer, weight: 1 })),
    rootCa: cluster?.rootCa ? cachedTrustBundle(cluster.rootCa) : Buffer.alloc(0),
    logCollector: logCollectorOf(cluster?.spec) ?? null,
    formerRaftIds: formerRaftIds(cluster, nodeId),
    ...(cluster?.users && { hasUsers: true }),
  };
}
