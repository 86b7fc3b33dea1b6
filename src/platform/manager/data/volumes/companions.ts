import type { Service } from "../../../../gen/skep/Service.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { namedVolumesOf, writtenNamesOf } from "../../../../model/volumes/task-volumes.ts";
import { volumeOfUser } from "../../../../model/volumes/tracking.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { isGuest, ownUsersOf } from "./guests.ts";
import { ownerOf } from "./owner.ts";
import { usersToMove } from "./volume-group.ts";

/** Pure: the other volumes that tasks mount or write together with this one, or with one of those. They may have no home. */
export function companionsOf(view: StoreView, first: Volume, use: "mounted" | "written"): Volume[] {
  const found = new Map([[first.id, first]]);
  for (const volume of found.values()) {
    for (const { next, service } of usersToMove(view, volume)) {
      const names =
        use === "written" ? writtenNamesOf(next) : namedVolumesOf(next).map(({ name }) => name);
      for (const name of names.includes(volume.name) ? names : []) {
        const other = volumeOfUser(view, service.spec?.annotations?.name ?? "", name);
        if (other === undefined || found.has(other.id)) continue;
        if (use === "mounted" || ties(view, service, volume, other)) found.set(other.id, other);
      }
    }
  }
  return [...found.values()].slice(1);
}

// A guest's backups would pause the owner's tasks and push out the owner's backups. But a database that another stack
// has inherited still needs its data and its log from one instant.
function ties(view: StoreView, service: Service, a: Volume, b: Volume): boolean {
  if (!isGuest(view, a, service) && !isGuest(view, b, service)) return true;
  return (
    ownerOf(view, a) === ownerOf(view, b) &&
    [a, b].every((one) => ownUsersOf(view, one).length === 0)
  );
}
