import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import type { VolumeUser } from "../../../../gen/skep/VolumeUser.ts";
import { isLive, isUnassigned } from "../../../../manager/orchestrator/task-queries.ts";
import { mayStillRun } from "../../../../model/may-still-run.ts";
import { homeStateOf } from "../../../../model/volumes/home-state.ts";
import {
  type TaskOfSlot,
  taskOfSlot,
  volumeNamed,
} from "../../../../model/volumes/task-volumes.ts";
import { volumesOfTask } from "../../../../model/volumes/tracking.ts";
import type { StoreView } from "../../../../store/store-view.ts";

/** A volume user: a service that currently mounts the volume. `slot` is 0 unless each slot has its own volume. */
export interface ActiveVolumeUser extends Pick<VolumeUser, "slot" | "hasUsed"> {
  readonly service: Service;
  /** A template of the task that the service would create next. */
  readonly next: TaskOfSlot;
}

export function usersOf(view: StoreView, volume: Volume): ActiveVolumeUser[] {
  return volume.users.flatMap((user) => {
    const service = user.isCurrent ? view.byName("service", user.service) : undefined;
    return service ? { ...user, service, next: taskOfSlot(service, user.slot || 1) } : [];
  });
}

/** The tasks of a user, including its history. */
export function tasksOf(view: StoreView, { service, slot }: ActiveVolumeUser): readonly Task[] {
  return slot > 0 ? view.tasksOfSlot(service.id, slot) : view.tasksOfService(service.id);
}

/** The tasks of any service that may be running with the volume's home copy (its one valid copy). */
export function tasksAtHome(view: StoreView, volume: Volume): Task[] {
  if (volume.home === null) return [];
  return tasksMounting(view, volume.home.nodeId, volume.name);
}

/** The tasks that may be running on the node with a volume of this name. */
export function tasksMounting(view: StoreView, nodeId: string, name: string): Task[] {
  return view
    .tasksOfNode(nodeId)
    .filter((task) => !isUnassigned(task) && mayStillRun(task) && volumeNamed(task, name));
}

/** The live tasks with the wrong data: a stale home copy, or a per-node copy from when replicas did not share one. */
export function tasksOnWrongCopy(view: StoreView, volume: Volume): Task[] {
  if (volume.home === null) return [];
  const isOutdated = homeStateOf(view, volume.name, volume.home).kind === "outdated";
  return usersOf(view, volume)
    .filter(({ hasUsed }) => hasUsed)
    .flatMap((user) => tasksOf(view, user))
    .filter(isPlaced)
    .filter((task) => isOutdated || task.nodeId !== volume.home?.nodeId)
    .filter((task) => volumesOfTask(view, task).some(({ id }) => id === volume.id));
}

/** Whether the task is live and assigned to a node. */
export function isPlaced(task: Task): boolean {
  return isLive(task) && !isUnassigned(task);
}

/** The labels with which the user mounts the volume. */
export function mountLabels({ next }: ActiveVolumeUser, { name }: Volume): Volume["labels"] {
  return volumeNamed(next, name)?.labels ?? {};
}
