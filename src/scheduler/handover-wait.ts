import { describeStorage } from "../api/syntax/storage-path.ts";
import type { Node } from "../gen/skep/Node.ts";
import type { Task } from "../gen/skep/Task.ts";
import { barringPathOf, isBarred } from "../model/handover/bars.ts";
import { namesOf, pathsOf, type Storage, storagesOf } from "../model/handover/storages.ts";
import { isExternalMount } from "../model/host-paths/host-mounts.ts";
import { overlapsOnNodes } from "../model/host-paths/locations.ts";
import { mayStillRun } from "../model/may-still-run.ts";
import { atLeast } from "../model/task-state.ts";
import { hostnameOf } from "../model/volumes/copies.ts";
import type { StoreView } from "../store/store-view.ts";
import type { Placements, Unplaced } from "./scheduling-pass.ts";

type View = Pick<StoreView, "get" | "tasksOfService">;

/** Pure: divides tasks into those that may be placed, and those that wait for a handover. */
export function holdForHandovers(
  view: View,
  tasks: readonly Task[],
): { readonly batch: readonly Task[]; readonly held: Placements } {
  const batch: Task[] = [];
  const unplaced: Unplaced[] = [];
  for (const task of tasks) {
    const explanation = handoverWaitOf(view, task);
    if (explanation === undefined) batch.push(task);
    else unplaced.push({ taskId: task.id, explanation, heldBy: "handover" });
  }
  return { batch, held: { assignments: [], unplaced } };
}

/** Pure: why a task may get no node while data changes hands between services; undefined if it may. */
export function handoverWaitOf(view: View, task: Task): string | undefined {
  if (!task.spec?.container?.mounts.length) return undefined;
  const service = view.get("service", task.serviceId);
  if (!service?.handover) return undefined;
  const yielded = barringPathOf(service, task);
  const { heldBackBy } = service.handover;
  if (yielded !== undefined && heldBackBy) {
    return `${describeStorage(yielded)} is written by service ${heldBackBy}, which is not in the files: if this service replaces it, deploy with --prune; to run both, give both to one "docker stack deploy"`;
  }
  if (yielded !== undefined) {
    return `${describeStorage(yielded)} was handed over to another service: to get it back, take it from that one and update this one`;
  }
  for (const id of service.handover.awaitedServiceIds) {
    const formerWriter = view.get("service", id);
    for (const other of view.tasksOfService(id)) {
      if (!atLeast(other.status?.state ?? "NEW", "ASSIGNED") || !mayStillRun(other)) continue;
      if (
        formerWriter !== undefined &&
        !formerWriter.pendingDelete &&
        !isBarred(formerWriter, other)
      )
        continue;
      const paths = pathsOf(other);
      const node = view.get("node", other.nodeId);
      if (node === undefined) continue;
      const storage = storagesOf(task).find(
        (own) =>
          namesOf(own).some((path) => overlapsOnNodes([node], path, paths)) &&
          mayMeet(node, own, task, other),
      );
      if (storage !== undefined) return waitNote(view, storage, other);
    }
  }
  return undefined;
}

// Whether both tasks could reach the same files. A task with a local volume waits for the volume's home in any case,
// unless the user has chosen another copy. A bind mount may be a share.
function mayMeet(node: Node, { mount }: Storage, task: Task, other: Task): boolean {
  if (node.status?.state !== "DOWN") return true;
  // A service that is created again is like one that restarts, which does not wait for such a node either.
  if (task.serviceAnnotations?.name === other.serviceAnnotations?.name) return false;
  const isGlobal = task.slot === 0 && task.nodeId !== "";
  if (mount.type === "BIND") return !isGlobal;
  return isExternalMount(node, mount);
}

function waitNote(view: View, { path }: Storage, { nodeId, serviceAnnotations }: Task): string {
  const node = view.get("node", nodeId);
  const start = `${describeStorage(path)} is still in use by service ${serviceAnnotations?.name}`;
  if (node?.status?.state !== "DOWN") return `${start}, which is stopping`;
  return `${start} on node ${hostnameOf(node)}, which is down: bring the node back, or switch it off and remove it with "skep node rm"`;
}
