import type { Node } from "../../../gen/skep/Node.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { desiredReplicas, isJob } from "../../../model/service-mode.ts";
import { isUnreachable } from "../../../model/unreachable.ts";
import { isExternalMount } from "../../../model/volumes/external-mount.ts";
import { createdAtMs, isUnassigned, type NodeLookup, runsUnattended } from "../task-facts.ts";

/** How long a leader that has lost all other nodes at once takes that for a fault of its own link. */
export const isolationPatienceMs = 120_000;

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
    if (node === undefined || !(isJob(service) || isSoleWriter(service, original, node))) return 0;
    if (runsUnattended(node)) return Number.POSITIVE_INFINITY;
    return nodes.isLeaderIsolated?.() ? createdAtMs(task) + isolationPatienceMs : 0;
  };
  return Math.max(0, ...tasksOfSlot.filter(isUnreachable).map(timeOf));
}

/** Whether the task is its service's only writer of a volume that a replacement would mount from another node. */
export function isSoleWriter(service: Service, task: Task, node: Node): boolean {
  return (task.spec?.container?.mounts ?? []).some(
    (mount) =>
      mount.type === "VOLUME" &&
      !mount.readOnly &&
      (desiredReplicas(service) === 1 || mount.source.includes(".Task.Slot")) &&
      isExternalMount(node, mount),
  );
}
