import { stackLabel } from "../../../api/syntax/stack-label.ts";
import { backupLabels, policyLabel } from "../../../api/syntax/volume-labels.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import { hasBackupSchedule } from "../../../model/backups/backup-labels.ts";
import { nameOf } from "../../../model/object-name.ts";
import { declaredOwnerOf } from "../../../model/volumes/owner.ts";
import { namedVolumesOf, taskOfSlot, volumeOfMount } from "../../../model/volumes/task-volumes.ts";
import { ownLabelsOf, trackedVolumesOf } from "../../../model/volumes/tracking.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { isForeignUser, ownUsersOf } from "../../storage/manager/volumes/foreign-users.ts";
import { volumeFor } from "../../storage/manager/volumes/users.ts";
import { databaseHostPathsOf } from "../../storage/model/database-storage.ts";
import { backupPolicyOf } from "./backup-policy.ts";
import { noRepositoryText } from "./repository/no-repository.ts";

type PlannedService = Pick<Service, "id" | "spec">;

/** Warns about each volume of a service whose backup labels would have no effect. */
export function backupWarnings(view: StoreView, service: PlannedService): string[] {
  const lackingRepository = view.cluster()?.repository
    ? []
    : schedulesOf(view, service).filter(({ isTracked }) => isTracked);
  return [
    ...ineffectiveScheduleWarnings(view, service),
    ...lackingRepository.map(({ prefix }) => `${prefix} ${noRepositoryText}`),
    ...foreignUserWarnings(view, service),
    ...separateBackupWarnings(view, service),
  ];
}

/** Warns about each volume that has a backup schedule, but no single valid copy that could be backed up. */
export function ineffectiveScheduleWarnings(view: StoreView, service: PlannedService): string[] {
  return schedulesOf(view, service).flatMap(({ prefix, isTracked }) =>
    isTracked
      ? []
      : `${prefix} is not backed up: only named local volumes whose tasks share one node, or with a name for each slot, are; change that, or set the label to "off"`,
  );
}

/** In a swarm that makes backups, warns about a database whose data is in a host path. */
export function databaseBackupWarnings(view: StoreView, service: PlannedService): string[] {
  if (!view.cluster()?.repository) return [];
  return databaseHostPathsOf(taskOfSlot(service, 1)).map(
    (path) =>
      `database ${nameOf(service)} has no backup: its data is in the host path ${path}; only volumes are backed up`,
  );
}

function schedulesOf(
  view: StoreView,
  service: PlannedService,
): { prefix: string; isTracked: boolean }[] {
  const task = taskOfSlot({ id: service.id, spec: service.spec }, 1);
  const mounts = task.spec?.container?.mounts ?? [];
  return mounts.flatMap((mount) => {
    const named = volumeOfMount(task, mount);
    const nodeLabels = named ? ownLabelsOf(view, named.name) : {};
    // Ignore the on-node labels of a stack's volume: they date from its first mount, and may be gone from the file.
    const inheritedLabels = stackLabel in nodeLabels ? {} : nodeLabels;
    if (!hasBackupSchedule({ ...inheritedLabels, ...mount.volume?.labels })) return [];
    const isTrackedForService = trackedVolumesOf(view, service, task).some(
      ({ name }) => name === named?.name,
    );
    const readsBackedUpVolume =
      named?.isWritable === false &&
      view
        .volumesNamed(named.name)
        .some((volume) => backupPolicyOf(view, volume).source !== "none");
    return {
      prefix: `volume ${mount.source || `at ${mount.target}`} has the label ${backupLabels.schedule}, but`,
      isTracked: isTrackedForService || readsBackedUpVolume,
    };
  });
}

// Warns if volumes are backed up at different times, since a database cannot recover from mismatched data and log.
function separateBackupWarnings(view: StoreView, service: PlannedService): string[] {
  const written = namedVolumesOf(taskOfSlot(service, 1)).filter(({ isWritable }) => isWritable);
  const stackVolume = written.find(({ labels }) => stackLabel in labels);
  return written.flatMap(({ name, labels }) => {
    if (stackVolume === undefined || stackLabel in labels) return [];
    const volume = volumeFor(view, service, name);
    const isBackedUpSeparately =
      hasBackupSchedule(volume.labels) &&
      isForeignUser(view, volume, service) &&
      ownUsersOf(view, volume).length === 0;
    return isBackedUpSeparately
      ? `volume ${name} is not this stack's, so its backups do not include volume ${stackVolume.name}: if they belong together, take it over with "name" in place of "external"`
      : [];
  });
}

/** Warns about labels that are ignored because the volume belongs to another stack. */
function foreignUserWarnings(view: StoreView, service: PlannedService): string[] {
  return namedVolumesOf(taskOfSlot(service, 1)).flatMap(({ name, labels }) => {
    const keys = [policyLabel, ...Object.values(backupLabels)].filter((key) => key in labels);
    const volume = keys.length > 0 ? volumeFor(view, service, name) : undefined;
    if (volume === undefined || !isForeignUser(view, volume, service)) return [];
    const isOrphan = ownUsersOf(view, volume).length === 0;
    const becomesOwner = isOrphan && (stackLabel in labels || declaredOwnerOf(volume) === "");
    if (becomesOwner) return [];
    const ignored = keys.filter((key) => volume.labels[key] !== labels[key]);
    const advice = isOrphan
      ? 'take it over with "name" in place of "external"'
      : "label it in the owner's file";
    return ignored.length === 0
      ? []
      : `volume ${name} has another owner, so this mount cannot set ${ignored.join(", ")}: ${advice}`;
  });
}
