import { isWithin } from "../../../../api/syntax/storage-path.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import { databaseOf } from "../../../../model/database.ts";
import { databaseTraitsOf } from "../../../../model/database-traits.ts";
import { isInService } from "../../../../model/managed/managed-volumes.ts";
import {
  anonymousFoldersOf,
  managedSlotOf,
  managedVolumeNameOf,
} from "../../../../model/mounts/managed-paths.ts";
import { isUnconfiguredRedis } from "../../../../model/mounts/persistent-paths.ts";
import { nameOf } from "../../../../model/object-name.ts";
import { desiredReplicas } from "../../../../model/service-mode.ts";
import { timestampMs } from "../../../../model/time.ts";
import { activeCopyOn } from "../../../../model/volumes/copies.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { problemOf, serviceSubject } from "./problem.ts";

/** A node reports a task's new volume well within this time. */
const reportDelayMs = 30_000;

/** Reports a running database whose data is in its container's own file system, and ends with it. */
export function unsavedDatabaseProblems(
  view: StoreView,
  service: Service,
  nowMs: number,
): Problem[] {
  if (!service.spec?.replicated || !databaseOf(service.spec).usesAnonymousVolume) return [];
  const [text] = view
    .tasksOfService(service.id)
    .filter(
      (task) => isInService(task) && timestampMs(task.status?.runningAt) + reportDelayMs < nowMs,
    )
    .flatMap((task) => describeUnsaved(view, service, task) ?? []);
  return text === undefined
    ? []
    : [problemOf(serviceSubject(service), "volume", text, "no-volume")];
}

function describeUnsaved(view: StoreView, service: Service, task: Task): string | undefined {
  const spec = { task: task.spec, annotations: task.serviceAnnotations };
  const [database, traits] = [databaseOf(spec), databaseTraitsOf(spec)];
  const { engine, directory, image, usesAnonymousVolume } = database;
  const [slot, node] = [managedSlotOf(task), view.get("node", task.nodeId)];
  if (!image?.isInspected || !usesAnonymousVolume || !slot || !node) return undefined;
  if (isUnconfiguredRedis(task.spec, traits, database)) return undefined;
  const name = nameOf(service);
  if (!image.persistentPaths.some((path) => directory === "" || isWithin(directory, path))) {
    // Without a directory, any mount may hold the data. NATS stores nothing unless it is told to.
    const mayBeSafe = directory === "" && (traits.writablePaths.length > 0 || engine === "nats");
    if (mayBeSafe) return undefined;
    const where = directory === "" ? "its data directory" : directory;
    return `database ${name} stores its data on no volume, so each new task starts empty; mount a volume at ${where}; or a tmpfs, if the data may be lost; or give it the label skep.database=false`;
  }
  const hasOwnVolume = anonymousFoldersOf(task.spec, image.traits?.volumes ?? []).includes(
    directory,
  );
  const isAdded = image.persistentPaths.includes(directory) && !hasOwnVolume;
  const volume = managedVolumeNameOf(slot, directory);
  if (!isAdded || activeCopyOn(node, volume)) return undefined;
  const replicas = desiredReplicas(service);
  const steps = [
    `"skep service exec ${name} tar -cC ${directory} . > saved.tar"`,
    `"skep service restart ${name}"`,
    `"skep service scale ${name}=0"`,
    `"skep volume cp - ${volume}:/ < saved.tar"`,
    `"skep service scale ${name}=${replicas}"`,
  ].join("; then ");
  return `database ${name} stores its data on no volume, and its next task gets an empty one; to keep the data, let the server save it, and run ${steps}`;
}
