import type { ClusterVolumeJson } from "../../api/wire/cluster-volume.ts";
import { ignoring } from "../../client/routes/api-error.ts";
import { filterQuery, type Session } from "../session.ts";
import { knowingVolumes } from "./older-versions/unknown-routes.ts";

type FilterValues = Readonly<Record<string, readonly string[]>>;

/** The volume with this name. There are several if nodes have their own. */
export function getVolumes(session: Session, name: string): Promise<ClusterVolumeJson[]> {
  return knowingVolumes(session.client.clusterVolumes.inspect(name));
}

/** For commands that also work without: no volumes if the daemon or the leader is too old to know them. */
export async function volumesIfKnown(
  session: Session,
  filters: FilterValues,
): Promise<ClusterVolumeJson[]> {
  const call = session.client.clusterVolumes.list({ filters: filterQuery([], filters) });
  return (await call.catch(ignoring(404, 501))) ?? [];
}
