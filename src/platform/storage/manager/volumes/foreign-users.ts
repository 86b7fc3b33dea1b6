import { mergeLabels } from "../../../../api/syntax/project-files/marks.ts";
import { stackLabel } from "../../../../api/syntax/stack-label.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { withoutStalePolicy } from "../../../../model/backups/backup-labels.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import { stackOfTask } from "../../../../model/volumes/foreign-task.ts";
import { declaredOwnerOf } from "../../../../model/volumes/owner.ts";
import { volumeNamed } from "../../../../model/volumes/task-volumes.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { ownerOf } from "./owner.ts";
import { type ActiveVolumeUser, tasksMounting, usersOf } from "./volume-tasks.ts";

// A volume's users are the services that mount it. A foreign user belongs to a stack other than the volume's owner.

type Labels = Volume["labels"];

/** A service without a stack is never foreign, since only administrators can create one. */
export function isForeignUser(
  view: StoreView,
  volume: Volume,
  service: Pick<Service, "spec">,
): boolean {
  return !["", ownerOf(view, volume)].includes(stackOfSpec(service.spec));
}

/** The users that belong to the volume's stack, or to no stack. */
export function ownUsersOf(view: StoreView, volume: Volume): ActiveVolumeUser[] {
  return usersOf(view, volume).filter(({ service }) => !isForeignUser(view, volume, service));
}

/** Whether the volume belongs to a stack, but none of that stack's services currently mounts it. */
export function isUnusedByOwner(view: StoreView, volume: Volume): boolean {
  return ownerOf(view, volume) !== "" && ownUsersOf(view, volume).length === 0;
}

/** The tasks of foreign users that may be running on the node with a volume of this name. */
export function foreignTasksOn(view: StoreView, volume: Volume, nodeId: string): Task[] {
  const owner = ownerOf(view, volume);
  if (owner === "" && ownUsersOf(view, volume).length === 0) return [];
  return tasksMounting(view, nodeId, volume.name).filter(
    (task) => !["", owner].includes(stackOfTask(task)),
  );
}

/**
 * The foreign tasks that a transfer kills if they stop too slowly. A drain kills none while only foreign
 * users mount the volume.
 */
export function evictableTasksOn(view: StoreView, volume: Volume, nodeId: string): Task[] {
  const { home, transfer } = volume;
  if (transfer === null || ![home?.nodeId, transfer.toNodeId].includes(nodeId)) return [];
  return transfer.isRequested || !isUnusedByOwner(view, volume)
    ? foreignTasksOn(view, volume, nodeId)
    : [];
}

/** The merged labels of a volume. While its owner does not mount it, the last labels stay, so that backups continue. */
export function effectiveLabelsOf(view: StoreView, volume: Volume): Labels {
  const mounted = ownUsersOf(view, volume)
    .flatMap(({ next }) => volumeNamed(next, volume.name) ?? [])
    .map(({ labels }) => labels);
  const labelSets =
    mounted.length === 0 ? [volume.labels] : [withoutStalePolicy(volume.ownLabels), ...mounted];
  const stack = declaredOwnerOf(volume);
  if (stack !== "") labelSets.push({ [stackLabel]: stack });
  return labelSets.reduce(mergeLabels, {});
}
