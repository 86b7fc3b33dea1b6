import { isDeepStrictEqual } from "node:util";
import { storagePathOf } from "../../api/syntax/storage-path.ts";
import type { KeptVolume } from "../../gen/skep/KeptVolume.ts";
import type { Mount } from "../../gen/skep/Mount.ts";
import type { ReleaseStep } from "../../gen/skep/ReleaseStep.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import type { Task } from "../../gen/skep/Task.ts";
import type { TaskSpec } from "../../gen/skep/TaskSpec.ts";
import { hasComposeSemantics, mayHaveManagedVolumes, targetOf } from "../mounts/managed-paths.ts";
import { activeReleaseOf, stackOfSpec } from "../releases.ts";
import { isGlobal } from "../service-mode.ts";
import { namedVolumesOf } from "../volumes/task-volumes.ts";
import type { VolumeView } from "../volumes/volume-view.ts";
import {
  type DataOwner,
  destinationMountOf,
  type FoundManagedVolume,
  managedVolumesOf,
} from "./managed-volumes.ts";
import { dataOwnerNamed, dataRecordsOf } from "./records.ts";

// A release (one deploy of a stack) may replace a database's anonymous volume with a named volume that a migration job
// mounts first. The job's task then copies the data, and the database stays stopped until it has the new mount too
// (decision 0125).

const firstSlot = 1;

/** All managed volumes that a task needs: its own, and those that it copies on behalf of other services. */
export function requiredManagedVolumesOf(
  view: VolumeView,
  service: Service,
  task: Task,
  found?: readonly FoundManagedVolume[],
): KeptVolume[] {
  const ownVolumes = managedVolumesOf(view, service, task, found);
  if (isGlobal(service) || task.spec?.oneOff) return ownVolumes;
  const partnerVolumes = mountPartnersOf(view, service.spec)
    .flatMap((partner) => dataRecordsOf(view, partner, firstSlot))
    .flatMap(({ source, copyFrom }) => {
      const path = copyFrom && containerPathOf(task.spec, source);
      return copyFrom && path ? { ...copyFrom, path } : [];
    });
  return [...ownVolumes, ...partnerVolumes];
}

/** Whether the volume loop has yet to write the result of `requiredManagedVolumesOf` into the task's `kept` field. */
export function lacksManagedVolumes(view: VolumeView, service: Service, task: Task): boolean {
  // The task of a dry run or of `service run` is not stored, so it would wait for ever.
  if (!mayHaveManagedVolumes(task.spec) || view.get("task", task.id) === undefined) return false;
  return !isDeepStrictEqual(
    task.kept?.volumes ?? [],
    requiredManagedVolumesOf(view, service, task),
  );
}

/** The other services that will share a mount with this spec after the release in progress, with their new specs. */
export function mountPartnersOf(view: VolumeView, ownSpec: ServiceSpec | null): DataOwner[] {
  const sources = (ownSpec?.task?.container?.mounts ?? []).flatMap(({ source }) => source || []);
  if (!ownSpec || !hasComposeSemantics(ownSpec.task) || sources.length === 0) return [];
  const isShared = ({ source }: Mount) => sources.some((prefix) => source.startsWith(prefix));
  return activeReleaseSteps(view, ownSpec)
    .filter(({ name, spec }) => name !== ownSpec.annotations?.name && spec?.replicated)
    .filter(({ spec }) => spec?.task?.container?.mounts.some(isShared))
    .map(({ name, spec }) => ({ id: "", ...dataOwnerNamed(view, name), spec }));
}

/** Whether the task would write to a volume that a task of another service has copied, or is about to. */
export function writesCopiedVolume(view: VolumeView, service: Service, task: Task): boolean {
  const names = namedVolumesOf(task).map(({ name }) => name);
  const steps = names.length > 0 ? activeReleaseSteps(view, service.spec) : [];
  const ownStep = steps.find(({ serviceId }) => serviceId === service.id);
  if (!ownStep?.spec) return false;
  const isCopiedByTask = (name: string) =>
    destinationMountOf(task, name) ||
    task.kept?.volumes.some((volume) => volume.name === name && volume.isSource);
  const isMountedByAnotherBegunStep = (source: string) =>
    steps.some(
      (step) => step !== ownStep && step.begunAt && containerPathOf(step.spec?.task, source),
    );
  // With `volumes_from`, the volume may belong to a partner service that is already running on the copy.
  const owners = [{ ...service, spec: ownStep.spec }, ...mountPartnersOf(view, ownStep.spec)];
  const copiesByOthers = owners
    .flatMap((owner) => dataRecordsOf(view, { ...owner, kept: null }, firstSlot))
    .filter(
      ({ copyFrom }) => copyFrom && names.includes(copyFrom.name) && !isCopiedByTask(copyFrom.name),
    );
  return copiesByOthers.some(({ source }) => isMountedByAnotherBegunStep(source));
}

function activeReleaseSteps(view: VolumeView, spec: ServiceSpec | null): ReleaseStep[] {
  const release = activeReleaseOf(view, stackOfSpec(spec));
  if (release?.state !== "RELEASE_DEPLOYING") return [];
  return release.steps.filter(({ action }) => action !== "STEP_KEEP");
}

// The container path at which the whole storage path is visible, if the spec mounts it.
function containerPathOf(spec: TaskSpec | null | undefined, storage: string): string | undefined {
  for (const mount of spec?.container?.mounts ?? []) {
    const mountSource = storagePathOf(mount.type, mount.source, mount.volume?.subpath);
    if (mountSource && `${storage}/`.startsWith(`${mountSource}/`))
      return targetOf(mount) + storage.slice(mountSource.length);
  }
  return undefined;
}
