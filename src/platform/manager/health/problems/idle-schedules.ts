import { stackLabel } from "../../../../api/syntax/stack-label.ts";
import { backupLabels } from "../../../../api/syntax/volume-labels.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import { hasBackupSchedule } from "../../../../model/backups/backup-labels.ts";
import { hostnameOf, inventoryOf } from "../../../../model/volumes/copies.ts";
import { nameTestsOf } from "../../../../model/volumes/task-volumes.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { idleSchedulesOf } from "../../data/volumes/backup-warnings.ts";
import { problemOf, serviceSubject } from "./problem.ts";

/** Pure: the schedules of volumes that the cluster does not keep with a task, and so never backs up. */
export function* idleScheduleProblems(view: StoreView): Generator<readonly Problem[]> {
  const mounted: ((name: string) => boolean)[] = [];
  for (const service of [...view.all("service")]) {
    const { container, oneOff } = service.spec?.task ?? {};
    const mounts = container?.mounts.filter(({ type }) => type === "VOLUME") ?? [];
    if (mounts.length === 0 || service.pendingDelete || oneOff) continue;
    mounted.push(...mounts.map(({ source }) => source).map(nameTestsOf(service)));
    const subject = serviceSubject(service);
    const texts = idleSchedulesOf(view, service);
    yield texts.length === 0
      ? []
      : [problemOf(subject, "backup", `service ${subject.name}: ${texts.join("; ")}`)];
  }
  const named = new Set<string>();
  for (const node of [...view.all("node")]) {
    yield (inventoryOf(node)?.copies ?? []).flatMap(({ name, labels }) => {
      // The labels of a stack come from its mounts, and end with them.
      if (!hasBackupSchedule(labels) || stackLabel in labels || named.has(name)) return [];
      named.add(name);
      if (view.volumesNamed(name).length > 0 || mounted.some((fits) => fits(name))) return [];
      const subject = { object: "volume", objectId: name, name, stack: "" };
      const text = `volume ${name} on node ${hostnameOf(node)} has the label ${backupLabels.schedule}, but is not backed up: mount it in a service, or remove it`;
      return problemOf(subject, "backup", text);
    });
  }
}
