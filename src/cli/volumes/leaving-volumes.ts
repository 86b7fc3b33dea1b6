import { type ClusterVolumeJson, isTracked } from "../../api/wire/cluster-volume.ts";
import type { Session } from "../session.ts";
import { volumesIfKnown } from "./volume-calls.ts";

/** The volumes of a drained node. */
export interface LeavingVolumes {
  /** Services name them, and they are on their way or about to be. */
  readonly moving: readonly ClusterVolumeJson[];
  /** Services name them, but they cannot leave. Their notes say why. */
  readonly stuck: readonly ClusterVolumeJson[];
  /** No service names them, so they stay. */
  readonly idle: readonly ClusterVolumeJson[];
  /** They are elsewhere now, and the node has an old copy. */
  readonly gone: readonly ClusterVolumeJson[];
}

export async function readLeavingVolumes(
  session: Session,
  nodeId: string,
): Promise<LeavingVolumes> {
  const volumes = await volumesIfKnown(session, { node: [nodeId] });
  const services = volumes.length === 0 ? [] : await session.client.services.list();
  return leavingVolumes(nodeId, volumes, new Set(services.map(({ Spec }) => Spec.Name)));
}

/** Pure: sorts the volumes that have a copy on the node. `services` are the names of all services. */
export function leavingVolumes(
  nodeId: string,
  volumes: readonly ClusterVolumeJson[],
  services: ReadonlySet<string>,
): LeavingVolumes {
  const here = volumes.filter((volume) => isTracked(volume) && volume.NodeID === nodeId);
  const named = here.filter(
    ({ Users, Transfer }) => Transfer || Users.some((user) => services.has(user)),
  );
  const stuck = named.filter(({ State }) =>
    ["blocked", "unreachable", "lost", "outdated", "unfinished"].includes(State),
  );
  return {
    moving: named.filter((volume) => !stuck.includes(volume)),
    stuck,
    idle: here.filter((volume) => !named.includes(volume) && volume.State !== "removing"),
    gone: volumes.filter((volume) => isTracked(volume) && ![nodeId, ""].includes(volume.NodeID)),
  };
}
