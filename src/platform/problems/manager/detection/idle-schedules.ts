import { stackLabel } from "../../../../api/syntax/stack-label.ts";
import { backupLabels } from "../../../../api/syntax/volume-labels.ts";
import { fewNames } from "../../../../base/lists.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import { hasBackupSchedule } from "../../../../model/backups/backup-labels.ts";
import { fileVolumesOf } from "../../../../model/mounts/file-volumes.ts";
import { hostnameOf, inventoryOf } from "../../../../model/volumes/copies.ts";
import { taskOfSlot, volumeNameMatchersOf } from "../../../../model/volumes/task-volumes.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { ineffectiveScheduleWarnings } from "../../../backups/manager/backup-warnings.ts";
import { unsavedVolumesOf, untrackedDataOf } from "../../../backups/manager/default-coverage.ts";
import { problemOf, serviceSubject } from "./problem.ts";

/** Reports backup schedules, also the default, that have no effect because the cluster does not track their volume. */
export function* idleScheduleProblems(view: StoreView): Generator<readonly Problem[]> {
  yield* unsavedVolumeProblems(view);
  const mountMatchers: ((name: string) => boolean)[] = [];
  for (const service of [...view.all("service")]) {
    const { container, oneOff } = service.spec?.task ?? {};
    const mounts = container?.mounts.filter(({ type }) => type === "VOLUME") ?? [];
    if (mounts.length === 0 || service.pendingDelete || oneOff) continue;
    mountMatchers.push(...mounts.map(({ source }) => source).map(volumeNameMatchersOf(service)));
    const subject = serviceSubject(service);
    const texts = ineffectiveScheduleWarnings(view, service);
    yield texts.length === 0
      ? []
      : [problemOf(subject, "backup", `service ${subject.name}: ${texts.join("; ")}`)];
  }
  // Also report volumes on the nodes that have a schedule, but that no service mounts.
  const seenNames = new Set<string>();
  for (const node of [...view.all("node")]) {
    yield (inventoryOf(node)?.copies ?? []).flatMap(({ name, labels }) => {
      // Skip stack volumes: their labels come from service mounts, and only apply while those exist.
      if (!hasBackupSchedule(labels) || stackLabel in labels || seenNames.has(name)) return [];
      seenNames.add(name);
      const isManaged = view.volumesNamed(name).length > 0;
      if (isManaged || mountMatchers.some((matches) => matches(name))) return [];
      const subject = { object: "volume", objectId: name, name, stack: "" };
      const text = `volume ${name} on node ${hostnameOf(node)} has the label ${backupLabels.schedule}, but is not backed up: mount it in a service, or remove it`;
      return problemOf(subject, "backup", text);
    });
  }
}

function* unsavedVolumeProblems(view: StoreView): Generator<readonly Problem[]> {
  if (!view.cluster()?.repository) return;
  const data = untrackedDataOf(view);
  if (data.size === 0) return;
  for (const service of [...view.all("service")]) {
    // The mount of a project file takes no labels, so the user could not end the problem.
    const files = fileVolumesOf(taskOfSlot(service, 0)).map(({ name }) => name);
    const names = unsavedVolumesOf(view, service, data).filter((name) => !files.includes(name));
    const subject = serviceSubject(service);
    const text = `service ${subject.name} has no backup of volume ${fewNames(names)}, because each node has its own copy; use one replica, or a volume for each slot; or accept that with the label ${backupLabels.schedule}=off on the mount`;
    yield names.length === 0 ? [] : [problemOf(subject, "backup", text, "unsaved")];
  }
}
