import { stackLabel } from "../../../../api/syntax/stack-label.ts";
import { backupLabels, policyLabel } from "../../../../api/syntax/volume-labels.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import { hasBackupSchedule } from "../../../../model/backups/backup-labels.ts";
import { declaredOwnerOf } from "../../../../model/volumes/owner.ts";
import {
  namedVolumesOf,
  taskOfSlot,
  volumeOfMount,
} from "../../../../model/volumes/task-volumes.ts";
import { ownLabelsOf, trackedVolumesOf } from "../../../../model/volumes/tracking.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { noRepositoryText } from "../repository/no-repository.ts";
import { isForeignUser, ownUsersOf, withForeignSchedule } from "./foreign-users.ts";
import { volumeFor } from "./users.ts";

type Planned = Pick<Service, "id" | "spec">;

/** Pure: a warning for each volume of a service whose labels would not have their effect. */
export function backupWarnings(view: StoreView, service: Planned): string[] {
  const waiting = view.cluster()?.repository
    ? []
    : schedulesOf(view, service).filter(({ isTracked }) => isTracked);
  return [
    ...idleSchedulesOf(view, service),
    ...waiting.map(({ start }) => `${start} ${noRepositoryText}`),
    ...foreignUserWarnings(view, service),
    ...apartWarnings(view, service),
  ];
}

/** Pure: a sentence for each volume of a service that has a schedule, and no valid copy to back up. */
export function idleSchedulesOf(view: StoreView, service: Planned): string[] {
  return schedulesOf(view, service).flatMap(({ start, isTracked }) =>
    isTracked
      ? []
      : `${start} is not backed up: only named local volumes whose tasks share one node, or with a name for each slot, are; change that, or set the label to "off"`,
  );
}

function schedulesOf(view: StoreView, service: Planned): { start: string; isTracked: boolean }[] {
  const task = taskOfSlot({ id: service.id, spec: service.spec }, 1);
  const mounts = task.spec?.container?.mounts ?? [];
  return mounts.flatMap((mount) => {
    const named = volumeOfMount(task, mount);
    const own = named ? ownLabelsOf(view, named.name) : {};
    // A stack's volume keeps the labels of its first mount on its node, also when the file no longer has them.
    if (!hasBackupSchedule({ ...(stackLabel in own ? {} : own), ...mount.volume?.labels }))
      return [];
    return {
      start: `volume ${mount.source || `at ${mount.target}`} has the label ${backupLabels.schedule}, but`,
      isTracked:
        trackedVolumesOf(view, service, task).some(({ name }) => name === named?.name) ||
        (named?.isWritable === false &&
          view.volumesNamed(named.name).some(({ labels }) => hasBackupSchedule(labels))),
    };
  });
}

// A database cannot recover from data and a log of different instants.
function apartWarnings(view: StoreView, service: Planned): string[] {
  const written = namedVolumesOf(taskOfSlot(service, 1)).filter(({ isWritable }) => isWritable);
  const own = written.find(({ labels }) => stackLabel in labels);
  return written.flatMap(({ name, labels }) => {
    if (own === undefined || stackLabel in labels) return [];
    const volume = volumeFor(view, service, name);
    const isApart =
      hasBackupSchedule(volume.labels) &&
      isForeignUser(view, volume, service) &&
      ownUsersOf(view, volume).length === 0;
    return isApart
      ? `volume ${name} is not this stack's, so its backups do not include volume ${own.name}: if they belong together, take it over with "name" in place of "external"`
      : [];
  });
}

function foreignUserWarnings(view: StoreView, service: Planned): string[] {
  return namedVolumesOf(taskOfSlot(service, 1)).flatMap(({ name, labels }) => {
    const keys = [policyLabel, ...Object.values(backupLabels)].filter((key) => key in labels);
    const volume = keys.length > 0 ? volumeFor(view, service, name) : undefined;
    if (volume === undefined || !isForeignUser(view, volume, service)) return [];
    const isOrphan = ownUsersOf(view, volume).length === 0;
    if (isOrphan && (stackLabel in labels || declaredOwnerOf(volume) === "")) return [];
    const valid = withForeignSchedule(volume.labels, labels);
    const ignored = keys.filter((key) => valid[key] !== labels[key]);
    const wayOut = isOrphan
      ? 'take it over with "name" in place of "external"'
      : "label it in the owner's file";
    return ignored.length === 0
      ? []
      : `volume ${name} has another owner, so this mount cannot set ${ignored.join(", ")}: ${wayOut}`;
  });
}
