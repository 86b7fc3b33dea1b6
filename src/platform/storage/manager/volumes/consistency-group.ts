import type { Volume } from "../../../../gen/skep/Volume.ts";
import type { VolumeUser } from "../../../../gen/skep/VolumeUser.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { directlyLinkedVolumesOf } from "./linked-volumes.ts";
import { usersOf } from "./volume-tasks.ts";

/**
 * The other volumes that must be rolled back to the same point in time when `volume` is restored or switched to an
 * older copy. The relation is not transitive, so a volume shared by two services does not tie their other volumes
 * together (decision 0215). For an unused volume, the caller narrows the result to the volumes that were backed up or
 * replaced together with it.
 */
export function consistencyGroupOf(view: StoreView, volume: Volume): Volume[] {
  const candidates = isUnused(view, volume)
    ? [...view.all("volume")].filter((other) => other.id !== volume.id && isUnused(view, other))
    : directlyLinkedVolumesOf(view, volume, "written");
  return candidates.filter((other) => mustRollBackWith(volume, other));
}

/** Whether no existing service mounts the volume. */
export function isUnused(view: StoreView, volume: Volume): boolean {
  return usersOf(view, volume).length === 0;
}

function mustRollBackWith(volume: Volume, other: Volume): boolean {
  const [writers, otherWriters] = [writersOf(volume), writersOf(other)];
  // Nothing is known about a deleted volume, so the two could be a database's data and log.
  if (writers.length === 0 || otherWriters.length === 0) return true;
  const common = otherWriters.filter((user) => writers.some((writer) => isSameTask(writer, user)));
  if (common.length === 0) return false;
  if (common.some(({ isDatabase }) => isDatabase)) return true;
  // After the loss of a node, a shared volume may already have been restored elsewhere for its other writers.
  const isElsewhere = other.home !== null && other.home.nodeId !== volume.home?.nodeId;
  const outsiders = otherWriters.filter((user) => !common.includes(user));
  return !outsiders.some(({ isDatabase }) => isDatabase || isElsewhere);
}

// Falls back to the previous writers, because people often remove a stack before restoring its data.
function writersOf({ users }: Volume): VolumeUser[] {
  const current = users.filter(({ isCurrent }) => isCurrent);
  return (current.length > 0 ? current : users).filter(({ isReadOnly }) => !isReadOnly);
}

// Slot 0 stands for all replicas.
function isSameTask(a: VolumeUser, b: VolumeUser): boolean {
  return a.service === b.service && (a.slot === b.slot || a.slot === 0 || b.slot === 0);
}
