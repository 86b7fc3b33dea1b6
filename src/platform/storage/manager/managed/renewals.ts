import { renewalIn, renewalLabel } from "../../../../api/syntax/managed-volume.ts";
import type { ContainerSpec } from "../../../../gen/skep/ContainerSpec.ts";
import type { CreateReleaseRequest } from "../../../../gen/skep/CreateReleaseRequest.ts";
import type { Mount } from "../../../../gen/skep/Mount.ts";
import type { ReleaseStep } from "../../../../gen/skep/ReleaseStep.ts";
import { taskStorageSpecOf } from "../../../../model/handover/storages.ts";
import { imageVolumesOf } from "../../../../model/managed/managed-volumes.ts";
import { dataOwnerNamed } from "../../../../model/managed/records.ts";
import type { ManagedSlot } from "../../../../model/mounts/managed-paths.ts";
import {
  managedFoldersOf,
  managedSlotOf,
  managedVolumeNameOf,
  namesManagedVolume,
  targetOf,
} from "../../../../model/mounts/managed-paths.ts";
import { nameOf } from "../../../../model/object-name.ts";
import type { StoreView } from "../../../../store/store-view.ts";

/**
 * Sets each service's renewal label, which determines the names of its anonymous volumes. The label gets a new id if
 * the request asks for fresh volumes, and otherwise keeps its last value. Clients cannot do this themselves: old ones
 * do not know the label, and none can read it after `stack rm`.
 */
export function withRenewals(
  view: StoreView,
  request: CreateReleaseRequest,
  newId: () => string,
): CreateReleaseRequest {
  const newVolumeNames = new Map<string, string>();
  const labelled = request.services.map((step) => {
    const managedSlot = managedSlotOf({ ...taskStorageSpecOf(step.spec), slot: 1 });
    const { labels, mounts = [] } = managedSlot?.spec?.container ?? {};
    const name = nameOf(step);
    const currentTask = dataOwnerNamed(view, name)?.spec?.task;
    if (!managedSlot) return step;
    const renews =
      request.renewsVolumes &&
      !request.dependencies.includes(name) &&
      mayHaveAnonymous(view, managedSlot);
    const renewal = renews ? newId() : renewalIn(currentTask?.container?.labels);
    if (renewal === "") return step;
    const changed = withContainer(step, { labels: { ...labels, [renewalLabel]: renewal } });
    const renewed = { ...managedSlot, spec: changed.spec?.task ?? null };
    for (const path of mounts.map(targetOf))
      newVolumeNames.set(
        managedVolumeNameOf(managedSlot, path),
        managedVolumeNameOf(renewed, path),
      );
    return changed;
  });
  if (newVolumeNames.size === 0) return { ...request, services: labelled };
  // The client has already named anonymous mounts (`- /data`), including those shared by `volumes_from`. Rename them.
  const renamed = (mount: Mount) => ({
    ...mount,
    // Only the part before any template, such as {{.Task.Slot}}, is looked up.
    source: mount.source.replace(/^[^{]+/, (name) => newVolumeNames.get(name) ?? name),
  });
  const services = labelled.map((step) =>
    withContainer(step, { mounts: step.spec?.task?.container?.mounts.map(renamed) ?? [] }),
  );
  return { ...request, services };
}

function mayHaveAnonymous(view: StoreView, managedSlot: ManagedSlot): boolean {
  const imageVolumes = imageVolumesOf(view.all("node"), managedSlot.spec);
  if (imageVolumes === undefined || managedFoldersOf(managedSlot.spec, imageVolumes).length > 0)
    return true;
  return (
    managedSlot.spec?.container?.mounts.some((mount) => namesManagedVolume(managedSlot, mount)) ??
    false
  );
}

/** The step with these fields of its container replaced. */
export function withContainer(step: ReleaseStep, fields: Partial<ContainerSpec>): ReleaseStep {
  const { spec } = step;
  if (!spec?.task?.container) return step;
  const container = { ...spec.task.container, ...fields };
  return { ...step, spec: { ...spec, task: { ...spec.task, container } } };
}
