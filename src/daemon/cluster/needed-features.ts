import { byText } from "../../base/lists.ts";
import type { Cluster } from "../../gen/skep/Cluster.ts";
import { requiredFeaturesOfTask } from "../../model/features/features.ts";
import type { AssignmentSet } from "../../worker/agent/assignment-set.ts";
import type { MemberState } from "../state/member-file.ts";

/**
 * The sorted features that a Skep version must support to run with this node's state. A worker needs the features of
 * its tasks. A node with a Raft log also needs every feature that the cluster has ever used.
 */
export function neededFeatures(
  state: Pick<MemberState, "raftId" | "features">,
  cluster: Cluster | undefined,
  assigned: Pick<AssignmentSet, "task">,
): string[] {
  const hasRaftLog = state.raftId !== 0;
  const names = new Set([
    ...(hasRaftLog ? [...(state.features ?? []), ...(cluster?.features ?? [])] : []),
    ...[...assigned.task.values()].flatMap((task) => requiredFeaturesOfTask(task)),
  ]);
  return [...names].sort(byText);
}
