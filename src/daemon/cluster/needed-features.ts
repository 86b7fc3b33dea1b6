import { byText } from "../../base/lists.ts";
import type { Cluster } from "../../gen/skep/Cluster.ts";
import { needsOfTask } from "../../model/features/uses.ts";
import type { AssignmentSet } from "../../worker/agent/assignment-set.ts";
import type { MemberState } from "../state/member-file.ts";

/**
 * Pure: the features that a version must have to run with this node's state, sorted. A worker needs those of its tasks
 * and networks. A manager also needs all that the cluster has used, for as long as it has its Raft log.
 */
export function neededFeatures(
  state: Pick<MemberState, "raftId" | "features">,
  cluster: Cluster | undefined,
  assigned: Pick<AssignmentSet, "task" | "network">,
): string[] {
  const names = new Set([
    ...(state.raftId === 0 ? [] : [...(state.features ?? []), ...(cluster?.features ?? [])]),
    ...[...assigned.task.values()].flatMap(needsOfTask),
    ...[...assigned.network.values()].flatMap(({ needs }) => needs?.names ?? []),
  ]);
  return [...names].sort(byText);
}
