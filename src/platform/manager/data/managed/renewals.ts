import { renewalIn, renewalLabel } from "../../../../api/syntax/managed-volume.ts";
import type { ContainerSpec } from "../../../../gen/skep/ContainerSpec.ts";
import type { CreateReleaseRequest } from "../../../../gen/skep/CreateReleaseRequest.ts";
import type { Mount } from "../../../../gen/skep/Mount.ts";
import type { ReleaseStep } from "../../../../gen/skep/ReleaseStep.ts";
import { writerOf } from "../../../../model/handover/storages.ts";
import { imageVolumesOf, type PlannedImages } from "../../../../model/managed/managed-volumes.ts";
import { dataOwnerNamed } from "../../../../model/managed/records.ts";
import type { ComposeSlot } from "../../../../model/mounts/managed-paths.ts";
import {
  composeSlotOf,
  managedFoldersOf,
  managedVolumeNameOf,
  namesManagedVolume,
  targetOf,
} from "../../../../model/mounts/managed-paths.ts";
import type { StoreView } from "../../../../store/store-view.ts";

/**
 * Pure: the request with new anonymous volumes if it asks for them, and otherwise with those of the last renewal. A
 * client does not know of that after `stack rm`, or if it is older.
 */
export function withRenewals(
  view: StoreView,
  request: CreateReleaseRequest,
  newId: () => string,
): CreateReleaseRequest {
  const names = new Map<string, string>();
  const labelled = request.services.map((step) => {
    const composeSlot = composeSlotOf({ ...writerOf(step.spec), slot: 1 });
    const { labels, mounts = [] } = composeSlot?.spec?.container ?? {};
    const name = step.spec?.annotations?.name ?? "";
    const present = dataOwnerNamed(view, name)?.spec?.task;
    if (!composeSlot) return step;
    const renews =
      request.renewsVolumes &&
      !request.dependencies.includes(name) &&
      mayHaveAnonymous(view, composeSlot, request);
    const renewal = renews ? newId() : renewalIn(present?.container?.labels);
    if (renewal === "") return step;
    const changed = withContainer(step, { labels: { ...labels, [renewalLabel]: renewal } });
    const renewed = { ...composeSlot, spec: changed.spec?.task ?? null };
    for (const path of mounts.map(targetOf))
      names.set(managedVolumeNameOf(composeSlot, path), managedVolumeNameOf(renewed, path));
    return changed;
  });
  if (names.size === 0) return { ...request, services: labelled };
  // The client gives a `- /data` its name, also in the services that have it by `volumes_from`.
  const renamed = (mount: Mount) => ({
    ...mount,
    source: mount.source.replace(/^[^{]+/, (name) => names.get(name) ?? name),
  });
  const services = labelled.map((step) =>
    withContainer(step, { mounts: step.spec?.task?.container?.mounts.map(renamed) ?? [] }),
  );
  return { ...request, services };
}

function mayHaveAnonymous(view: StoreView, composeSlot: ComposeSlot, plan: PlannedImages): boolean {
  const ofImage = imageVolumesOf(view.all("node"), composeSlot.spec, plan);
  if (ofImage === undefined || managedFoldersOf(composeSlot.spec, ofImage).length > 0) return true;
  return (
    composeSlot.spec?.container?.mounts.some((mount) => namesManagedVolume(composeSlot, mount)) ??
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
