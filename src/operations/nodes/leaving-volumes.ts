import { type ClusterVolumeJson, isTracked } from "../../api/wire/cluster-volume.ts";
import type { OperationSession } from "../session.ts";
import { listVolumes } from "../stacks/volume-calls.ts";

/** The volumes of a drained node. */
export interface LeavingVolumes {
  /** Volumes in use that are moving or about to move. */
  readonly moving: readonly ClusterVolumeJson[];
  /** Volumes in use that cannot move. `Note` has the reason. */
  readonly stuck: readonly ClusterVolumeJson[];
  /** Volumes that no service uses, which stay on the node. */
  readonly unused: readonly ClusterVolumeJson[];
  /** Volumes that have moved, leaving a stale copy on the node. */
  readonly moved: readonly ClusterVolumeJson[];
}

export async function readLeavingVolumes(
  session: OperationSession,
  nodeId: string,
): Promise<LeavingVolumes> {
  const volumes = await listVolumes(session, { node: [nodeId] });
  const services = volumes.length === 0 ? [] : await session.client.services.list();
  return leavingVolumes(nodeId, volumes, new Set(services.map(({ Spec }) => Spec.Name)));
}

/** Classifies the volumes that have a copy on the node. `services` are the names of all services. */
export function leavingVolumes(
  nodeId: string,
  volumes: readonly ClusterVolumeJson[],
  services: ReadonlySet<string>,
): LeavingVolumes {
  // A tracked volume has one valid ("home") copy. `NodeID` is that copy's node, or "" if there is none.
  const here = volumes.filter((volume) => isTracked(volume) && volume.NodeID === nodeId);
  const inUse = here.filter(
    ({ Users, Transfer }) => Transfer || Users.some((user) => services.has(user)),
  );
  const stuck = inUse.filter(({ State }) =>
    ["blocked", "unreachable", "lost", "outdated", "unfinished"].includes(State),
  );
  return {
    moving: inUse.filter((volume) => !stuck.includes(volume)),
    stuck,
    unused: here.filter((volume) => !inUse.includes(volume) && volume.State !== "removing"),
    moved: volumes.filter((volume) => isTracked(volume) && ![nodeId, ""].includes(volume.NodeID)),
  };
}
