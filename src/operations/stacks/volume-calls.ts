import type { ClusterVolumeJson } from "../../api/wire/cluster-volume.ts";
import { filterQuery } from "../../cli/session.ts";
import { ignoreUnknownRoute } from "../../client/routes/api-error.ts";
import type { OperationSession } from "../session.ts";

type FilterValues = Readonly<Record<string, readonly string[]>>;

/** The volumes with this name. There are several if nodes have independent local volumes of that name. */
export function getVolumes(session: OperationSession, name: string): Promise<ClusterVolumeJson[]> {
  return session.client.clusterVolumes.inspect(name);
}

/** Lists cluster volumes. Empty with dockerd. */
export async function listVolumes(
  session: OperationSession,
  filters: FilterValues,
): Promise<ClusterVolumeJson[]> {
  const call = session.client.clusterVolumes.list({ filters: filterQuery([], filters) });
  return (await call.catch(ignoreUnknownRoute)) ?? [];
}
