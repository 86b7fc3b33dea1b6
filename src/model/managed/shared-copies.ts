import { isDeepStrictEqual } from "node:util";
import { storagePathOf } from "../../api/syntax/storage-path.ts";
import type { KeptVolume } from "../../gen/skep/KeptVolume.ts";
import type { Mount } from "../../gen/skep/Mount.ts";
import type { ReleaseStep } from "../../gen/skep/ReleaseStep.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import type { Task } from "../../gen/skep/Task.ts";
import type { TaskSpec } from "../../gen/skep/TaskSpec.ts";
import { hasFeature } from "../features/features.ts";
import { isOfCompose, targetOf } from "../mounts/managed-paths.ts";
import { releasesOf, stackOfSpec } from "../releases.ts";
import { isGlobal } from "../service-mode.ts";
import { namedVolumesOf } from "../volumes/task-volumes.ts";
import type { VolumeView } from "../volumes/volume-view.ts";
import {
  type DataOwner,
  destinationMountOf,
  type FoundData,
  managedVolumesOf,
} from "./managed-volumes.ts";
import { dataOwnerNamed, recordsOf } from "./records.ts";

// A release may replace a database's anonymous volume by a named one that a migration job mounts first. The job's task
// then copies the data, and the database stays stopped until it has the new mount too (decision 0125).

/** Pure: all volumes that a task needs beside those of its spec: its own, and those that it copies for others. */
export function requiredManagedVolumesOf(
  view: VolumeView,
  service: Service,
  task: Task,
  found?: readonly FoundData[],
): KeptVolume[] {
  const own = managedVolumesOf(view, service, task, found);
  if (isGlobal(service) || task.spec?.oneOff) return own;
  const ofOthers = partnersOf(view, service.spec)
    .flatMap((partner) => recordsOf(view, partner, 1))
    .flatMap(({ source, copyFrom }) => {
      const path = copyFrom && pathIn(task.spec, source);
      return copyFrom && path ? { ...copyFrom, path } : [];
    });
  return [...own, ...ofOthers];
}

/** Pure: whether the volume loop has yet to write the result of `requiredManagedVolumesOf` into the task. */
export function lacksManagedVolumes(view: VolumeView, service: Service, task: Task): boolean {
  // The task of a dry run or of `service run` is not stored, so it would wait for ever.
  if (!isOfCompose(task.spec) || view.get("task", task.id) === undefined) return false;
  return !isDeepStrictEqual(
    task.kept?.volumes ?? [],
    requiredManagedVolumesOf(view, service, task),
  );
}

/** Pure: the services that the running release gives a mount of this spec too, each as it is going to be. */
export function partnersOf(view: VolumeView, own: ServiceSpec | null): DataOwner[] {
  const sources = (own?.task?.container?.mounts ?? []).flatMap(({ source }) => source || []);
  if (!own || !isOfCompose(own.task) || sources.length === 0) return [];
  const isShared = ({ source }: Mount) => sources.some((prefix) => source.startsWith(prefix));
  return stepsOf(view, own)
    .filter(({ name, spec }) => name !== own.annotations?.name && spec?.replicated)
    .filter(({ spec }) => spec?.task?.container?.mounts.some(isShared))
    .map(({ name, spec }) => ({ id: "", ...dataOwnerNamed(view, name), spec }));
}

/** Pure: whether the task would write to a volume that a task of another service has copied, or is about to. */
export function writesCopiedVolume(view: VolumeView, service: Service, task: Task): boolean {
  const names = namedVolumesOf(task).map(({ name }) => name);
  const steps = names.length > 0 ? stepsOf(view, service.spec) : [];
  const own = steps.find(({ serviceId }) => serviceId === service.id);
  if (!own?.spec) return false;
  const copies = (name: string) =>
    destinationMountOf(task, name) ||
    task.kept?.volumes.some((volume) => volume.name === name && volume.isSource);
  // With `volumes_from`, the volume may be that of a partner, which may run with its copy already.
  return [{ ...service, spec: own.spec }, ...partnersOf(view, own.spec)]
    .flatMap((owner) => recordsOf(view, { ...owner, kept: null }, 1))
    .filter(({ copyFrom }) => copyFrom && names.includes(copyFrom.name) && !copies(copyFrom.name))
    .some(({ source }) =>
      steps.some((step) => step !== own && step.begunAt && pathIn(step.spec?.task, source)),
    );
}

function stepsOf(view: VolumeView, spec: ServiceSpec | null): ReleaseStep[] {
  const [release] = releasesOf(view, stackOfSpec(spec));
  if (release?.state !== "RELEASE_DEPLOYING") return [];
  return release.steps.filter(({ action }) => action !== "STEP_KEEP");
}

// Where the containers of a spec see all of a storage path.
function pathIn(spec: TaskSpec | null | undefined, storage: string): string | undefined {
  for (const mount of spec?.container?.mounts ?? []) {
    const own = storagePathOf(mount.type, mount.source, mount.volume?.subpath);
    if (own && `${storage}/`.startsWith(`${own}/`))
      return targetOf(mount) + storage.slice(own.length);
  }
  return undefined;
}

/** Whether every node copies volumes for other services, and redirects a `- /data` to the volume into which its data has moved. */
export function allNodesCopy(view: VolumeView): boolean {
  return [...view.all("node")].every(({ description }) => hasFeature(description, "shared-copies"));
}
