import type { ClusterVolumeJson } from "../../api/wire/cluster-volume.ts";
import { filterQuery, type Session } from "../../cli/session.ts";
import { ignoreUnknownRoute } from "../../client/routes/api-error.ts";

type FilterValues = Readonly<Record<string, readonly string[]>>;

/** The volumes with this name. There are several if nodes have independent local volumes of that name. */
export function getVolumes(session: Session, name: string): Promise<ClusterVolumeJson[]> {
  return session.client.clusterVolumes.inspect(name);
}

/** Lists cluster volumes. Empty with dockerd. */
export async function listVolumes(
  session: Session,
  filters: FilterValues,
): Promise<ClusterVolumeJson[]> {
  const call = session.client.clusterVolumes.list({ filters: filterQuery([], filters) });
  return (await call.catch(ignoreUnknownRoute)) ?? [];
}
