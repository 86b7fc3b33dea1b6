import type { Service } from "../../gen/skep/Service.ts";
import { backupLabels, hasBackupSchedule } from "../../model/backups/backup-labels.ts";
import { namedVolumesOf, ownerOfSlot } from "../../model/volumes/task-volumes.ts";
import { ownLabelsOf, trackedVolumesOf } from "../../model/volumes/tracking.ts";
import type { StoreView } from "../../store/store-view.ts";
import { noRepositoryText } from "../repository/no-repository.ts";

/** Pure: a warning for each volume of a service whose schedule would lead to no backup. */
export function backupWarnings(view: StoreView, service: Pick<Service, "id" | "spec">): string[] {
  const task = ownerOfSlot(service, 1);
  const tracked = new Set(trackedVolumesOf(view, service, task).map(({ name }) => name));
  const mounts = task.spec?.container?.mounts ?? [];
  return mounts.flatMap((mount) => {
    const spec = task.spec?.container && {
      ...task.spec,
      container: { ...task.spec.container, mounts: [mount] },
    };
    const [named] = namedVolumesOf({ ...task, spec: spec ?? null });
    const labels = { ...(named && ownLabelsOf(view, named.name)), ...mount.volume?.labels };
    if (!hasBackupSchedule(labels)) return [];
    const start = `volume ${mount.source || `at ${mount.target}`} has the label ${backupLabels.schedule}, but`;
    if (!tracked.has(named?.name ?? "")) {
      return `${start} is not backed up: only named local volumes of a service with one replica, or with a name for each slot, are`;
    }
    return view.cluster()?.repository ? [] : `${start} ${noRepositoryText}`;
  });
}
