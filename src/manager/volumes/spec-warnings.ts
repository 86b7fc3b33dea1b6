import { isDeepStrictEqual } from "node:util";
import type { Service } from "../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import { nodesWithoutInventory } from "../../model/volumes/home-state.ts";
import { ownerOfSlot } from "../../model/volumes/task-volumes.ts";
import {
  dataVolumesOf,
  isSingle,
  trackedVolumesOf,
  volumeOfUser,
} from "../../model/volumes/tracking.ts";
import { listOf } from "../../model/volumes/volume-notes.ts";
import { policyLabel } from "../../model/volumes/volume-policy.ts";
import type { StoreView } from "../../store/store-view.ts";
import { backupWarnings } from "./backup-warnings.ts";
import { optionWarnings } from "./option-warnings.ts";
import { volumeFor } from "./users.ts";

/** Pure: what a user should know about the volumes of a spec. `view` does not have the spec yet. */
export function volumeWarnings(
  view: StoreView,
  service: Pick<Service, "id" | "spec">,
  before: ServiceSpec | null,
): string[] {
  const known = before === null ? [] : sharedNames(view, { ...service, spec: before });
  const shared = sharedNames(view, service).filter((name) => !known.includes(name));
  const isSame = isDeepStrictEqual(
    [before?.task, before?.update?.order],
    [service.spec?.task, service.spec?.update?.order],
  );
  return [
    ...shared.map(
      (name) =>
        `volume ${name} is mounted by several replicas, so each node has its own data under that name, which is neither moved nor backed up: name it ${name}-{{.Task.Slot}} to give each replica a volume that stays with it, or add the label ${policyLabel}=cache if its data may be lost`,
    ),
    ...(isSame ? [] : twoWriters(view, service)),
    ...separateVolumes(view, service),
    ...optionWarnings(view, service),
    ...backupWarnings(view, service),
    ...unseenCopies(view, service),
  ];
}

function sharedNames(view: StoreView, service: Pick<Service, "id" | "spec">): string[] {
  if (isSingle(service)) return [];
  const volumes = dataVolumesOf(view, service, ownerOfSlot(service, 1));
  return volumes.filter(({ isPerSlot }) => !isPerSlot).map(({ name }) => name);
}

function twoWriters(view: StoreView, service: Pick<Service, "id" | "spec">): string[] {
  if (service.spec?.update?.order !== "START_FIRST") return [];
  return trackedVolumesOf(view, service, ownerOfSlot(service, 1))
    .filter(({ isWritable }) => isWritable)
    .map(
      ({ name }) =>
        `with the update order start-first, two tasks will write to volume ${name} at once, which damages most databases: use stop-first unless the program allows it`,
    );
}

function separateVolumes(view: StoreView, service: Pick<Service, "id" | "spec">): string[] {
  const serviceName = service.spec?.annotations?.name ?? "";
  return trackedVolumesOf(view, service, ownerOfSlot(service, 1)).flatMap(({ name }) => {
    const { id } = volumeFor(view, service, name);
    if (id === name || volumeOfUser(view, serviceName, name)?.id === id) return [];
    const host = view.get("volume", name)?.home?.hostname;
    const where = host === undefined ? "with another service" : `on node ${host}`;
    return `volume ${name} is ${where}, where the constraints of service ${serviceName} do not allow it to run: the service gets its node's own volume with other data, which is listed as ${id}`;
  });
}

function unseenCopies(view: StoreView, service: Pick<Service, "id" | "spec">): string[] {
  const unknown = trackedVolumesOf(view, service, ownerOfSlot(service, 1)).filter(
    ({ name }) => view.volumesNamed(name).length === 0,
  );
  return unknown.flatMap(({ name }) => {
    const nodes = nodesWithoutInventory(view.all("node"));
    if (nodes.length === 0) return [];
    return `Skep on ${listOf(nodes)} is too old to report its volumes: if volume ${name} has data there, the task may start without it`;
  });
}
