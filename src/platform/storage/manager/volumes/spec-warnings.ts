import { describeStorage } from "../../../../api/syntax/storage-path.ts";
import { exclusiveFilesOf, secondWriterAdvice } from "../../../../model/database-files.ts";
import { nameOf } from "../../../../model/object-name.ts";
import { constraintsAllow } from "../../../../model/volumes/allowed-nodes.ts";
import { nodesWithoutInventory } from "../../../../model/volumes/home-state.ts";
import { isSingleReplica, type VolumeService } from "../../../../model/volumes/sharing.ts";
import { taskOfSlot } from "../../../../model/volumes/task-volumes.ts";
import {
  currentUsersOf,
  trackedVolumesOf,
  volumeOfUser,
} from "../../../../model/volumes/tracking.ts";
import { nodeListText } from "../../../../model/volumes/volume-notes.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { canMoveForDeploy } from "./deploy-moves.ts";
import { volumeFor } from "./users.ts";

/** A separate volume that a service gets, with different data than other services see under that name. */
export interface DuplicateVolume {
  readonly service: string;
  readonly name: string;
  readonly id: string;
  readonly warning: string;
}

export function startFirstWarnings(view: StoreView, service: VolumeService): string[] {
  if (service.spec?.update?.order !== "START_FIRST") return [];
  const files = exclusiveFilesOf(service.spec);
  if (files !== undefined)
    return [
      `service ${service.spec.annotations?.name} is updated stop-first, because start-first would run a second database server in ${describeStorage(files.path)}; ${secondWriterAdvice}`,
    ];
  return trackedVolumesOf(view, service, taskOfSlot(service, 1))
    .filter(({ isWritable, isPerSlot }) => isWritable && (isPerSlot || isSingleReplica(service)))
    .map(
      ({ name }) =>
        `with the update order start-first, two tasks will write to volume ${name} at once, which damages most databases: use stop-first unless the program allows it`,
    );
}

/** The duplicates that the service would get, and does not have yet. */
export function duplicateVolumesOf(view: StoreView, service: VolumeService): DuplicateVolume[] {
  const serviceName = nameOf(service);
  return trackedVolumesOf(view, service, taskOfSlot(service, 1)).flatMap(({ name }) => {
    const { id } = volumeFor(view, service, name);
    // The first volume of a name has that name as its id. A separate volume has the id NAME@SERVICE.
    const isSeparate = id !== name;
    const isAlreadyUsed = volumeOfUser(view, serviceName, name)?.id === id;
    if (!isSeparate || isAlreadyUsed) return [];
    const host = view.get("volume", name)?.home?.hostname;
    const node = host === undefined ? "another service's node" : `node ${host}`;
    const warning = `volume ${name} is on ${node}, but the constraints of service ${serviceName} exclude that node: the service gets its own volume with different data, listed as ${id}`;
    return { service: serviceName, name, id, warning };
  });
}

export function moveWarnings(view: StoreView, service: VolumeService): string[] {
  const serviceName = nameOf(service);
  return trackedVolumesOf(view, service, taskOfSlot(service, 1)).flatMap(({ name }) => {
    const volume = volumeFor(view, service, name);
    const users = currentUsersOf(volume);
    const isMoved =
      users.length > 0 &&
      !users.includes(serviceName) &&
      !constraintsAllow(service.spec?.task, view.get("node", volume.home?.nodeId ?? "")) &&
      canMoveForDeploy(view, volume, service);
    if (!isMoved) return [];
    return `volume ${volume.id} moves from node ${volume.home?.hostname} to a node where service ${serviceName} may run, which restarts ${users.join(", ")}`;
  });
}

export function missingInventoryWarnings(view: StoreView, service: VolumeService): string[] {
  return trackedVolumesOf(view, service, taskOfSlot(service, 1)).flatMap(({ name }) => {
    const nodes = nodesWithoutInventory(view.all("node"));
    if (nodes.length === 0 || view.volumesNamed(name).length > 0) return [];
    return `the volumes on ${nodeListText(nodes)} are not known yet: if volume ${name} has data there, the task may start without it`;
  });
}
