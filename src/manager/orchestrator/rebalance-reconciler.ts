import type { Task } from "../../gen/skep/Task.ts";
import { localDataOf } from "../../model/host-paths/host-mounts.ts";
import { pathConstraintOf } from "../../model/host-paths/path-constraint.ts";
import { isPlacedByHostPaths } from "../../model/host-paths/pinning.ts";
import { isOnVolumeHome } from "../../model/volumes/tracking.ts";
import { isPlaceholder, nodeInfoOf } from "../../scheduler/node-info.ts";
import { withReservations } from "../../scheduler/reservations/held-room.ts";
import type { StoreEvent } from "../../store/objects.ts";
import type { Reconciler } from "../../store/reconcile-loop.ts";
import type { StoreView } from "../../store/store-view.ts";
import { nextRebalanceStep, wantsRebalancing } from "./rebalance.ts";

/**
 * Marks tasks of unevenly distributed services for moving. The service reconciler then replaces them start-first. Keys
 * are service ids.
 */
export const rebalanceReconciler: Reconciler = {
  name: "rebalance",
  keysOf,
  allKeys: servicesToRebalance,
  reconcile(view, key, { nowMs }) {
    const service = view.get("service", key);
    if (service === undefined || !wantsRebalancing(service)) return { changes: [] };
    const nodes = () => loadedNodes(view);
    const isPinnedToNode = (task: Task): boolean => {
      if (isOnVolumeHome(view, task)) return true; // The node holds the task's volume.
      const requiresHostPaths = pathConstraintOf(view, task).nodes !== undefined;
      if (requiresHostPaths) return true;
      const hasLocalData = localDataOf(task, view.get("node", task.nodeId)).length > 0;
      return hasLocalData && isPlacedByHostPaths(view, service);
    };
    const step = nextRebalanceStep(service, view.tasksOfService(key), nodes, nowMs, isPinnedToNode);
    if (step.kind === "move") {
      const task = view.get("task", step.taskId);
      if (task === undefined) return { changes: [] };
      return { changes: [(tx) => tx.update("task", { ...task, moving: true })] };
    }
    if (step.kind === "wait" || !service.rebalancing) return { changes: [] };
    // The tasks are evenly distributed, which completes a one-time rebalance request.
    return { changes: [(tx) => tx.update("service", { ...service, rebalancing: false })] };
  },
};

// Reserved room is taken, so the placeholders count as tasks.
function loadedNodes(view: StoreView) {
  const infos = [...view.all("node")].map((node) => nodeInfoOf(node, view.tasksOfNode(node.id)));
  return [...withReservations(view, infos)].map(({ node, holders }) => ({
    node,
    tasks: [...view.tasksOfNode(node.id), ...holders.filter(isPlaceholder)],
  }));
}

function* keysOf(event: StoreEvent, view: StoreView): Iterable<string> {
  if (event.table === "service") {
    if (event.kind !== "remove" && wantsRebalancing(event.object)) yield event.object.id;
  } else if (event.table === "task") {
    const service = view.get("service", event.object.serviceId);
    if (service !== undefined && wantsRebalancing(service)) yield service.id;
  } else if (event.table === "node" && isNewlyAvailable(event)) {
    yield* servicesToRebalance(view);
  }
}

// Whether the node accepts tasks now and did not before.
function isNewlyAvailable(event: StoreEvent & { readonly table: "node" }): boolean {
  const acceptsTasks = ({ status, spec }: typeof event.object): boolean =>
    status?.state === "READY_NODE" && spec?.availability === "ACTIVE";
  if (event.kind === "remove" || !acceptsTasks(event.object)) return false;
  return event.previous === undefined || !acceptsTasks(event.previous);
}

function* servicesToRebalance(view: StoreView): Iterable<string> {
  for (const service of view.all("service")) if (wantsRebalancing(service)) yield service.id;
}
