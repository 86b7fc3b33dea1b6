import type { ClusterVolumeJson } from "../../api/wire/cluster-volume.ts";
import { hasReason, ignoring } from "../../client/routes/api-error.ts";
import { filterQuery, type Session } from "../session.ts";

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

/** Awaits a call below /swarm/volumes, and explains the answer of a daemon that lacks the route. */
export function knowingVolumes<T>(call: Promise<T>): Promise<T> {
  return knowing(call, "the volumes of the cluster", "0.3.0");
}

/** The same for the routes that verify, fetch, and restore into another volume. */
export function knowingRestores<T>(call: Promise<T>): Promise<T> {
  return knowing(call, "this request", "0.4.0");
}

/** The same for any route, which `version` has brought. */
export async function knowing<T>(call: Promise<T>, what: string, version: string): Promise<T> {
  try {
    return await call;
  } catch (error) {
    if (!hasReason(error, "unknown-route")) throw error;
    throw new Error(
      `this daemon does not know ${what}; that needs Skep ${version} or later on the managers`,
    );
  }
}
