import { type ClusterVolumeJson, isTracked } from "../../api/wire/cluster-volume.ts";
import type { ServiceJson } from "../../api/wire/service.ts";

/** The volumes that `volume restore --all` restores: those of databases, then the others in use, then the unused ones. */
export function lostVolumesInOrder(
  volumes: readonly ClusterVolumeJson[],
  givesUpHost = false,
): ClusterVolumeJson[] {
  const rank = ({ Databases, Users }: ClusterVolumeJson) =>
    Number(Databases === undefined) + Number(Users.length === 0);
  const isWaiting = ({ Transfer }: ClusterVolumeJson) =>
    Transfer?.Kind === "restore" && Transfer.Wait;
  return volumes
    .filter((volume) => hasLostItsData(volume) || (givesUpHost && isWaiting(volume)))
    .sort((a, b) => rank(a) - rank(b));
}

/** Says who waits for a volume that has no backup. `reason` is the daemon's message. */
export function noBackupText({ ID, Users, Databases }: ClusterVolumeJson, reason: string): string {
  if (Users.length === 0) return `no service uses volume ${ID}, and it is not restored: ${reason}`;
  const who = Databases ? `database ${Databases.join(", ")}` : `service ${Users.join(", ")}`;
  return `${who} stays down: ${reason}; or start without the data with "skep volume use ${ID} NODE --empty"`;
}

/** Names each database whose data no restore can bring back, because it is in a host path. */
export function hostPathDatabaseTexts(services: readonly ServiceJson[]): string[] {
  return services.flatMap(({ Spec, Database }) =>
    (Database?.HostPaths ?? []).map(
      (path) =>
        `database ${Spec.Name} keeps its data in the host path ${path}, which has no backup and is not restored; if its host is lost, copy the data there yourself`,
    ),
  );
}

// A volume removed by a user has no NodeID and is skipped. An "undecided" volume needs a restore only if it has no
// stale copy to choose from.
function hasLostItsData(volume: ClusterVolumeJson): boolean {
  const { State, NodeID, StaleCopies } = volume;
  if (!isTracked(volume)) return false;
  if (State === "undecided") return StaleCopies.length === 0;
  return ["unreachable", "lost"].includes(State) && NodeID !== "";
}
