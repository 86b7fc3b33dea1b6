import { ClusterError } from "../../base/errors.ts";
import { replaceManager } from "../../raft/core/replace-manager.ts";
import type { StoreView } from "../../store/store-view.ts";
import type { MemberState } from "../state/member-file.ts";

/** The keys of another cluster cannot open an encrypted Raft log, but old versions did not encrypt theirs. */
export function checkLogIsOwn(view: StoreView, { clusterId }: MemberState): void {
  const found = view.cluster()?.id ?? clusterId;
  if (found === clusterId) return;
  throw new ClusterError(
    "DATA_LOSS",
    `the raft log of this manager is of cluster ${found}, but the node is in cluster ${clusterId}; put back the folder that was here, or ${replaceManager}`,
  );
}
