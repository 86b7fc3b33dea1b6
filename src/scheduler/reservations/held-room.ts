import type { Node } from "../../gen/skep/Node.ts";
import type { Volume } from "../../gen/skep/Volume.ts";
import { stackOfSpec } from "../../model/releases.ts";
import { isDown } from "../../model/volumes/copies.ts";
import type { VolumeView } from "../../model/volumes/volume-view.ts";
import type { StoreEvent } from "../../store/objects.ts";
import { countsAsReplica, isSameSlot, type NodeInfo, NodeLoad, usageOf } from "../node-info.ts";
import { Pipeline } from "../pipeline.ts";
import { chooseGeneric } from "../scheduling-pass.ts";
import { ServiceTallies } from "../service-tallies.ts";
import {
  storedTasksOf,
  tasksToPlace,
  type User,
  type UserTasks,
  waitsForNode,
} from "./user-tasks.ts";

// A volume's reservation holds room on a node for the tasks that will follow the volume there (decision 0230).

/** The node on which the volume's reservation holds room; "" if it has none, or if that is obsolete. */
export function reservedNodeIdOf(view: VolumeView, volume: Volume): string {
  const { reservation, transfer, home } = volume;
  if (!reservation) return "";
  const { nodeId, transferId } = reservation;
  if (transfer !== null) return transfer.id === transferId ? nodeId : "";
  if (transferId === "") return nodeId;
  if (home?.nodeId !== nodeId) return ""; // The transfer was cancelled.
  return home.isNew ||
    usersOf(view, volume).some((user) => storedTasksOf(view, user).some(waitsForNode))
    ? nodeId
    : "";
}

/** The nodes with their reservations counted like tasks. */
export function* withReservations(
  view: VolumeView,
  infos: Iterable<NodeInfo>,
): Generator<NodeInfo> {
  const volumes = reservingVolumes(view);
  for (const info of infos) {
    const reserving = volumes.get(info.node.id);
    yield reserving ? withRoomHeld(info, reservedTasksOf(view, reserving)) : info;
  }
}

/** `withReservations` for one node. */
export function withReservationsOn(view: VolumeView, info: NodeInfo): NodeInfo {
  const [held = info] = withReservations(view, [info]);
  return held;
}

/** By node id, the volumes that hold room there. */
export function reservingVolumes(view: VolumeView): Map<string, Volume[]> {
  const volumes = [...view.all("volume")].filter(({ reservation }) => reservation);
  volumes.sort((a, b) => (a.id < b.id ? -1 : 1));
  return Map.groupBy(volumes, (volume) => reservedNodeIdOf(view, volume));
}

/** The tasks of the volumes' users. Those of other stacks than a volume's own are optional, as they do not place it. */
export function reservedTasksOf(view: VolumeView, volumes: readonly Volume[]): UserTasks {
  const all = volumes.flatMap((volume) => {
    const users = usersOf(view, volume);
    const isOwn = ({ service }: User) =>
      ["", volume.owner?.stack].includes(stackOfSpec(service.spec));
    return users.map((user) => {
      const { required, optional } = tasksToPlace(view, user);
      return isOwn(user) || !users.some(isOwn)
        ? { required, optional }
        : { required: [], optional: [...required, ...optional] };
    });
  });
  return {
    required: all.flatMap(({ required }) => required),
    optional: all.flatMap(({ optional }) => optional),
  };
}

/** Adds the tasks that fit, unless their slot has arrived. A required task may have yet to get new constraints. */
export function withRoomHeld(info: NodeInfo, { required, optional }: UserTasks): NodeInfo {
  const load = new NodeLoad(info, new ServiceTallies());
  for (const [at, task] of [...required, ...optional].entries()) {
    if (load.holders.some((it) => isSameSlot(it, task) && countsAsReplica(it))) continue;
    const pipeline = new Pipeline(task);
    if (!(at < required.length ? pipeline.hasCapacity(load) : pipeline.fits(load))) continue;
    const generic = [...chooseGeneric(load, task)];
    load.reserve(usageOf(task), generic);
    load.count(task.serviceId);
    load.holders = [
      ...load.holders,
      { ...task, nodeId: load.id, assignedGenericResources: generic },
    ];
  }
  return load;
}

/** Whether the node's tasks are replaced elsewhere, and its volumes cannot follow them. */
export function isLost(node: Node | undefined): boolean {
  return isDown(node) || node?.description?.shuttingDown === true;
}

/** Whether any volume has a reservation, or may need one. */
export function mayReserve(view: VolumeView): boolean {
  for (const { reservation, home } of view.all("volume"))
    if (reservation || (home && isLost(view.get("node", home.nodeId)))) return true;
  return false;
}

/** Whether no further task may be placed before the reservations are updated. */
export function outdatesReservations({ table, object, previous }: StoreEvent): boolean {
  if (table === "node") return previous !== undefined && !isLost(previous) && isLost(object);
  if (table !== "volume") return false;
  return (
    object.transfer?.id !== previous?.transfer?.id ||
    object.reservation?.nodeId !== previous?.reservation?.nodeId ||
    // Nodes may have gained room while this was written.
    object.reservation?.obstacle !== previous?.reservation?.obstacle
  );
}

function usersOf(view: VolumeView, { users }: Volume): User[] {
  return users.flatMap(({ service: name, slot, isCurrent }) => {
    const service = isCurrent ? view.byName("service", name) : undefined;
    return service ? { service, slot } : [];
  });
}
