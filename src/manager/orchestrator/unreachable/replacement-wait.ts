import type { Node } from "../../../gen/skep/Node.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { isDatabase } from "../../../model/database.ts";
import { isJob } from "../../../model/service-mode.ts";
import { isUnreachable } from "../../../model/unreachable.ts";
import { hasAnonymousVolumes, isSoleWriter } from "../task-data.ts";
import { createdAtMs, isUnassigned, type NodeLookup, runsUnattended } from "../task-facts.ts";

/** How long a leader that has lost all other nodes at once takes that for a fault of its own link. */
export const isolationTimeoutMs = 120_000;

/** Pure: the earliest time at which a task may run beside the unreachable tasks of its slot. It may be infinite. */
export function besideUnreachableMs(
  service: Service,
  task: Task,
  tasksOfSlot: readonly Task[],
  nodes: NodeLookup,
): number {
  const timeOf = (original: Task): number => {
    // Its place may turn out to be beside the original, in the moment when that one's node returns.
    if (isUnassigned(task)) return Number.POSITIVE_INFINITY;
    const node = nodes.get(original.nodeId);
    if (node === undefined || !mustRunOnce(service, original, node)) return 0;
    if (runsUnattended(node)) return Number.POSITIVE_INFINITY;
    const latestMs = createdAtMs(task) + isolationTimeoutMs;
    if (nodes.isLeaderIsolated?.()) return latestMs;
    return Math.min(latestMs, nodes.isolationRuledOutAtMs?.(createdAtMs(task)) ?? 0);
  };
  return Math.max(0, ...tasksOfSlot.filter(isUnreachable).map(timeOf));
}

function mustRunOnce(service: Service, task: Task, node: Node): boolean {
  // A database's replacement would start empty, and one of the two would lose its data.
  const wouldDiverge = isDatabase(service.spec) && hasAnonymousVolumes(task, node);
  return isJob(service) || wouldDiverge || isSoleWriter(service, task, node);
}
