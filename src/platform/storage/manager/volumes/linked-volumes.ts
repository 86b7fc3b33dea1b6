import type { Service } from "../../../../gen/skep/Service.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { nameOf } from "../../../../model/object-name.ts";
import { namedVolumesOf, writtenNamesOf } from "../../../../model/volumes/task-volumes.ts";
import { volumeOfUser } from "../../../../model/volumes/tracking.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { isForeignUser, ownUsersOf } from "./foreign-users.ts";
import { ownerOf } from "./owner.ts";
import { usersToMove } from "./placement-group.ts";

type LinkKind = "mounted" | "written";

/** The transitive closure of `directlyLinkedVolumesOf`, without the volume itself. */
export function linkedVolumesOf(view: StoreView, first: Volume, linkKind: LinkKind): Volume[] {
  const found = new Map([[first.id, first]]);
  // The loop also visits the entries that it adds.
  for (const volume of found.values()) {
    for (const other of directlyLinkedVolumesOf(view, volume, linkKind)) found.set(other.id, other);
  }
  return [...found.values()].slice(1);
}

/** The other volumes that some task mounts, or writes to, along with `volume`. They may not be on any node yet. */
export function directlyLinkedVolumesOf(
  view: StoreView,
  volume: Volume,
  linkKind: LinkKind,
): Volume[] {
  const found = new Map<string, Volume>();
  for (const { next, service } of usersToMove(view, volume)) {
    const names =
      linkKind === "written" ? writtenNamesOf(next) : namedVolumesOf(next).map(({ name }) => name);
    if (!names.includes(volume.name)) continue;
    for (const name of names) {
      const other = volumeOfUser(view, nameOf(service), name);
      if (other === undefined || other.id === volume.id) continue;
      if (linkKind === "mounted" || linksBackups(view, service, volume, other))
        found.set(other.id, other);
    }
  }
  return [...found.values()];
}

// A service of another stack does not link its volumes to the owner's, because its backups would pause the owner's
// tasks and expire the owner's backups. The exception is a pair that the owner no longer mounts, which may be a
// database's data and log.
function linksBackups(view: StoreView, service: Service, a: Volume, b: Volume): boolean {
  if (!isForeignUser(view, a, service) && !isForeignUser(view, b, service)) return true;
  return (
    ownerOf(view, a) === ownerOf(view, b) &&
    [a, b].every((volume) => ownUsersOf(view, volume).length === 0)
  );
}
