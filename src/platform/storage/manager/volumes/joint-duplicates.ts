import type { Service } from "../../../../gen/skep/Service.ts";
import { managedSlotOf, sharedVolumeNamesOf } from "../../../../model/mounts/managed-paths.ts";
import { nameOf } from "../../../../model/object-name.ts";
import { constraintsAllow } from "../../../../model/volumes/allowed-nodes.ts";
import { namedVolumesOf, taskOfSlot } from "../../../../model/volumes/task-volumes.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { planManagedVolumes } from "../managed/plan-managed.ts";
import { type DuplicateVolume, duplicateVolumesOf } from "./spec-warnings.ts";
import { planUsers } from "./users.ts";
import { putVolume } from "./volume-reconciler.ts";

/**
 * Finds the services that are deployed together, but whose constraints prevent them from sharing a volume. That only
 * shows once each service is recorded on its volumes. This function does so, so `scratch` must never be committed.
 * Returns the duplicates, and calls `check` for each service before it is recorded.
 */
export function jointDuplicates(
  scratch: Transaction,
  services: readonly Service[],
  check: (service: Service) => void = () => {},
): DuplicateVolume[] {
  const users = services
    .map((service) => withManagedVolumes(scratch, service))
    .filter((service) => volumeNamesOf(service).length > 0);
  if (!users.some(({ spec }) => spec?.task?.placement?.constraints.length)) return [];
  // Services that can run on their volumes' nodes go first, so that the others get the duplicates.
  const excluded = users.filter((service) => isExcludedFromHome(scratch, service));
  return [...users.filter((service) => !excluded.includes(service)), ...excluded].flatMap(
    (service) => {
      check(service);
      const duplicates = duplicateVolumesOf(scratch, service);
      for (const volume of planUsers(scratch, nameOf(service))) putVolume(scratch, volume);
      return duplicates;
    },
  );
}

// A project file shared with other services also becomes a volume once it has been written to.
function withManagedVolumes(scratch: Transaction, service: Service): Service {
  if (sharedVolumeNamesOf(managedSlotOf(taskOfSlot(service, 1))).length === 0) return service;
  const [planned] = planManagedVolumes(scratch, service).services;
  if (planned !== undefined) scratch.update("service", planned);
  return planned ?? service;
}

function isExcludedFromHome(view: StoreView, service: Service): boolean {
  return volumeNamesOf(service)
    .flatMap((name) => view.volumesNamed(name))
    .some(
      ({ home }) =>
        home !== null && !constraintsAllow(service.spec?.task, view.get("node", home.nodeId)),
    );
}

function volumeNamesOf(service: Service): string[] {
  return namedVolumesOf(taskOfSlot(service, 1)).map(({ name }) => name);
}
