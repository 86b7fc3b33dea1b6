import type { Service } from "../../../../gen/skep/Service.ts";
import { allows } from "../../../../model/volumes/allowed-nodes.ts";
import { namedVolumesOf, taskOfSlot } from "../../../../model/volumes/task-volumes.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { separateVolumes } from "./spec-warnings.ts";
import { planUsers } from "./users.ts";
import { putVolume } from "./volume-reconciler.ts";

/**
 * Warns of services that were written together, and that their constraints keep from sharing a volume. No single spec
 * shows that, because users are recorded only later. This records them, so `trial` must never be committed.
 */
export function jointWarnings(trial: Transaction, services: readonly Service[]): string[] {
  const users = services.filter((service) => namesOf(service).length > 0);
  if (!users.some(({ spec }) => spec?.task?.placement?.constraints.length)) return [];
  const away = users.filter((service) => isKeptFromHome(trial, service));
  return [...users.filter((service) => !away.includes(service)), ...away].flatMap((service) => {
    const warnings = separateVolumes(trial, service);
    for (const volume of planUsers(trial, service.spec?.annotations?.name ?? ""))
      putVolume(trial, volume);
    return warnings;
  });
}

function isKeptFromHome(view: StoreView, service: Service): boolean {
  return namesOf(service)
    .flatMap((name) => view.volumesNamed(name))
    .some(
      ({ home }) => home !== null && !allows(service.spec?.task, view.get("node", home.nodeId)),
    );
}

function namesOf(service: Service): string[] {
  return namedVolumesOf(taskOfSlot(service, 1)).map(({ name }) => name);
}
