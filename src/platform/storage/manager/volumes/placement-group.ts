import type { Volume } from "../../../../gen/skep/Volume.ts";
import { isLive } from "../../../../manager/orchestrator/task-queries.ts";
import { isSwitchedOff } from "../../../../model/stopped-service.ts";
import { volumesOfTask } from "../../../../model/volumes/tracking.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { ownUsersOf } from "./foreign-users.ts";
import { type ActiveVolumeUser, tasksOf, usersOf } from "./volume-tasks.ts";

/** The services that move with a volume in a drain. Those of other stacks count only if the owner does not mount it. */
export function usersToMove(view: StoreView, volume: Volume): ActiveVolumeUser[] {
  const ownerUsers = ownUsersOf(view, volume);
  return ownerUsers.length > 0 ? ownerUsers : usersOf(view, volume);
}

/** `usersToMove` for several volumes, without duplicates. */
export function usersToMoveAll(view: StoreView, volumes: readonly Volume[]): ActiveVolumeUser[] {
  const found = new Map<string, ActiveVolumeUser>();
  for (const user of volumes.flatMap((volume) => usersToMove(view, volume))) {
    const key = `${user.service.id}/${user.next.slot}`;
    // Among duplicates, prefer the entry that has already used its volume.
    if (found.get(key)?.hasUsed !== true) found.set(key, user);
  }
  return [...found.values()];
}

/** Whether none of the volumes' services is meant to run. */
export function areUsersStopped(view: StoreView, volumes: readonly Volume[]): boolean {
  return usersToMoveAll(view, volumes).every(({ service }) => isSwitchedOff(service));
}

/**
 * The placement group, sorted by id: the volumes that must be on one node with `first`, because tasks mount them
 * together.
 */
export function placementGroupOf(view: StoreView, first: Volume): Volume[] {
  const needed = [...colocatedClosure(view, first).values()];
  const hasForeignUsers = needed.some(
    (volume) => usersToMove(view, volume).length < usersOf(view, volume).length,
  );
  // A service of another stack links volumes in one direction only. Keep the volumes that lead back to `first`.
  return needed
    .filter((volume) => !hasForeignUsers || colocatedClosure(view, volume).has(first.id))
    .sort((a, b) => (a.id < b.id ? -1 : 1));
}

/** The volumes of other stacks that the group's services mount. The group follows them, not the other way round. */
export function foreignVolumesOf(view: StoreView, group: readonly Volume[]): Volume[] {
  const ids = new Set(group.map(({ id }) => id));
  return group.flatMap((volume) => mountedWith(view, volume)).filter(({ id }) => !ids.has(id));
}

function colocatedClosure(view: StoreView, first: Volume): Map<string, Volume> {
  const found = new Map([[first.id, first]]);
  for (const volume of found.values()) {
    for (const other of mountedWith(view, volume))
      if (!found.has(other.id)) found.set(other.id, other);
  }
  return found;
}

function mountedWith(view: StoreView, volume: Volume): Volume[] {
  return usersToMove(view, volume)
    .flatMap((user) => [user.next, ...tasksOf(view, user).filter(isLive)])
    .flatMap((task) => volumesOfTask(view, task))
    .filter(({ home }) => home !== null);
}
