import { ClusterError } from "../../base/errors.ts";
import { replaceManager } from "../../raft/core/replace-manager.ts";
import type { StoreView } from "../../store/store-view.ts";
import type { MemberState } from "../state/member-file.ts";

/**
 * Throws if the Raft log belongs to another cluster. Decryption normally catches that, but a stored log may be
 * in plain text.
 */
export function checkLogMatchesCluster(view: StoreView, { clusterId }: MemberState): void {
  const found = view.cluster()?.id ?? clusterId;
  if (found === clusterId) return;
  throw new ClusterError(
    "DATA_LOSS",
    `the raft log of this manager is of cluster ${found}, but the node is in cluster ${clusterId}; put back the folder that was here, or ${replaceManager}`,
  );
}
