import { formatDuration } from "../../../../base/duration.ts";
import { elapsedInWords } from "../../../../base/elapsed.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { NodeForecast } from "../../../../gen/skep/NodeForecast.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import type { VolumeCopy } from "../../../../gen/skep/VolumeCopy.ts";
import type { VolumeRisk } from "../../../../gen/skep/VolumeRisk.ts";
import { isLive } from "../../../../manager/orchestrator/task-queries.ts";
import { backupDoubtOf } from "../../../../model/backups/repository-state.ts";
import { unavoidableLossOf } from "../../../../model/backups/restore-limits.ts";
import { pathKindOn } from "../../../../model/host-paths/path-reports.ts";
import { volumePolicyOf } from "../../../../model/mounts/volume-policy.ts";
import { nameOf } from "../../../../model/object-name.ts";
import { timestampMs } from "../../../../model/time.ts";
import { hostnameOf, inventoryOf } from "../../../../model/volumes/copies.ts";
import { namedVolumesOf, taskOfSlot } from "../../../../model/volumes/task-volumes.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { backupBlocker } from "../../../backups/manager/backup-blocker.ts";
import { backupPolicyOf } from "../../../backups/manager/backup-policy.ts";
import { drainBlocker } from "../../../storage/manager/volumes/plan-move.ts";
import { databaseHostPathsOf, databasesOf } from "../../../storage/model/database-storage.ts";
import { limitRemedy } from "../detection/metadata-losses.ts";
import type { RestoreForecast, RestoreForecasts } from "./restore-risks.ts";

/**
 * Finds the volumes that would be lost with the node: managed volumes whose home copy (the one valid copy) is there,
 * and unmanaged local volumes that contain data.
 */
export function* volumeRisks(
  view: StoreView,
  node: Node,
  nowMs: number,
  checksDrain: boolean,
  restores?: RestoreForecasts,
): Generator<void, Pick<NodeForecast, "volumes" | "localVolumes">> {
  const homed = [...view.all("volume")]
    .filter(({ home }) => home?.nodeId === node.id)
    .sort((a, b) => (a.id < b.id ? -1 : 1));
  const volumes: VolumeRisk[] = [];
  for (const volume of homed) {
    const backedUpAt = lastBackupOf(view, volume);
    const backup = backupText(view, volume, nowMs);
    const restore = restores?.get(volume.id);
    const risk = {
      text: `volume ${volume.id} is lost, and ${backup}${restoreText(restore)}`,
      remedy: volumeRemedy(view, volume, restore),
    };
    const blocker = checksDrain ? drainBlocker(view, volume) : "";
    volumes.push({ risk, volume: volume.id, backedUpAt, obstacle: blocker });
    yield;
  }
  const localVolumes = localCopies(view, node, homed).map(({ name }) => ({
    risk: {
      text: `this host's own volume ${name} is lost, and the cluster makes no backups of it`,
      remedy: `save the folder that "skep volume inspect ${name}" names on ${hostnameOf(node)}`,
    },
    volume: name,
    backedUpAt: null,
    obstacle: "",
  }));
  return { volumes, localVolumes: [...localVolumes, ...hostPathRisks(view, node)] };
}

// Goes by the services' specs, so a path counts even before the node has created or reported it.
function hostPathRisks(view: StoreView, node: Node): VolumeRisk[] {
  const databaseByPath = new Map(
    view.tasksOfNode(node.id).flatMap((task) => {
      const service = view.get("service", task.serviceId);
      if (service === undefined) return [];
      const paths = databaseHostPathsOf(taskOfSlot(service, task.slot));
      const isReplacement = (other: Task) =>
        isLive(other) &&
        other.slot === task.slot &&
        other.nodeId !== "" &&
        other.nodeId !== node.id;
      const hasLeft = () => !isLive(task) && view.tasksOfService(service.id).some(isReplacement);
      return paths.length === 0 || hasLeft()
        ? []
        : paths.map((path) => [path, nameOf(service)] as const);
    }),
  );
  return [...databaseByPath]
    .filter(([path]) => pathKindOn(node, path) !== "PATH_SHARED")
    .map(([path, database]) => ({
      risk: {
        text: `the data of database ${database} in the host path ${path} is lost, and it has no backup`,
        remedy: "keep it in a volume, or back it up yourself",
      },
      volume: path,
      backedUpAt: null,
      obstacle: "",
    }));
}

/** Suggests the next step towards making the volume survive the loss of its host. */
export function volumeRemedy(view: StoreView, volume: Volume, restore?: RestoreForecast): string {
  const backUp = `"skep volume backup ${volume.id}"`;
  if (backupDoubtOf(view.cluster(), volume)) return 'to see why, run "skep swarm repository show"';
  if (lastBackupOf(view, volume) && unavoidableLossOf(view.all("node"), volume))
    return limitRemedy(volume.id);
  if (restore && "afterMs" in restore)
    return `no command is needed; ${backUp} makes a newer backup`;
  if (!view.cluster()?.repository)
    return `run "skep swarm repository set LOCATION --password-secret SECRET", then ${backUp}`;
  const blocker = backupBlocker(view, volume);
  if (blocker?.isTransient === false) return `${blocker.reason}; then run ${backUp}`;
  if (backupPolicyOf(view, volume).source === "none")
    return `run ${backUp}, and give the volume a schedule, such as the label skep.backup=@daily`;
  if (!lastBackupOf(view, volume) || volume.backups?.error) return `run ${backUp}`;
  return `${backUp} makes a newer backup; after the loss, run "skep volume restore ${volume.id}"`;
}

function backupText(view: StoreView, volume: Volume, nowMs: number): string {
  const at = lastBackupOf(view, volume);
  const doubt = backupDoubtOf(view.cluster(), volume);
  if (at === null) {
    const databases = databasesOf(volume).join(", ");
    return doubt
      ? `its backups are unknown, because ${doubt}`
      : `it has no backup${databases && `, although it holds the data of database ${databases}`}`;
  }
  const loss = unavoidableLossOf(view.all("node"), volume);
  return [
    `its last backup was made ${elapsedInWords(nowMs - timestampMs(at)).toLowerCase()} ago`,
    doubt && `, but ${doubt}`,
    loss && `; no other node can restore it exactly: ${loss}`,
  ].join("");
}

function restoreText(restore: RestoreForecast | undefined): string {
  if (restore === undefined) return "";
  return "reason" in restore
    ? `; Skep does not restore it, because ${restore.reason}`
    : `; Skep restores it on node ${restore.hostname} after ${formatDuration(restore.afterMs * 1e6)}`;
}

function lastBackupOf(view: StoreView, { backups }: Volume): VolumeRisk["backedUpAt"] {
  return view.cluster()?.repository && backups && !backups.missing ? backups.lastAt : null;
}

// The node's non-empty unmanaged volumes. They belong to global services, standalone containers, or replicas that each
// have their own copy.
function localCopies(view: StoreView, node: Node, homed: readonly Volume[]): VolumeCopy[] {
  const mountLabelsByVolume = new Map(
    view
      .tasksOfNode(node.id)
      .flatMap((task) => namedVolumesOf(task).map(({ name, labels }) => [name, labels] as const)),
  );
  const managedNames = new Set(homed.map(({ name }) => name));
  // An outdated copy of a managed volume, which another copy has superseded.
  const isReplaced = ({ id, name }: VolumeCopy) =>
    view.volumesNamed(name).some(({ replaced }) => replaced.some(({ copyId }) => copyId === id));
  return (inventoryOf(node)?.copies ?? []).filter(
    (copy) =>
      copy.state === "COPY_ACTIVE" &&
      !copy.isEmpty &&
      !managedNames.has(copy.name) &&
      !isReplaced(copy) &&
      volumePolicyOf({ ...copy.labels, ...mountLabelsByVolume.get(copy.name) }) !== "cache",
  );
}
