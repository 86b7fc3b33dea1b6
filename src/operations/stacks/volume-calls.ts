import type { ClusterVolumeJson } from "../../api/wire/cluster-volume.ts";
import { ignoreUnknownRoute } from "../../client/routes/api-error.ts";
import { encodeFilters, type Filters } from "../../client/routes/filters.ts";
import type { OperationSession } from "../session.ts";

/** The volumes with this name. There are several if nodes have independent local volumes of that name. */
export function getVolumes(session: OperationSession, name: string): Promise<ClusterVolumeJson[]> {
  return session.client.clusterVolumes.inspect(name);
}

/** Lists cluster volumes. Empty with dockerd. */
export async function listVolumes(
  session: OperationSession,
  filters: Filters,
): Promise<ClusterVolumeJson[]> {
  const call = session.client.clusterVolumes.list({ filters: encodeFilters(filters) });
  return (await call.catch(ignoreUnknownRoute)) ?? [];
}
