import type { Task } from "../../gen/skep/Task.ts";
import { type Filter, nodes } from "./filter.ts";

/** Checks the maximum number of replicas per node. */
export const maxReplicasFilter: Filter = {
  isFixed: false,
  appliesTo: (task) => (task.spec?.placement?.maxReplicasPerNode ?? 0) > 0 && !isGlobal(task),
  check(task) {
    const most = task.spec?.placement?.maxReplicasPerNode ?? 0;
    return (info) => info.countOf(task.serviceId) < most;
  },
  explain: (count) => `max replicas per node limit reached on ${nodes(count)}`,
};

// The limit would keep the start-first successor of a global task from the only node that it can have.
function isGlobal({ slot, nodeId, jobIteration }: Task): boolean {
  return slot === 0 && nodeId !== "" && !jobIteration;
}
