import type { Volume } from "../../gen/skep/Volume.ts";
import { volumesOfTask } from "../../model/volumes/tracking.ts";
import type { StoreView } from "../../store/store-view.ts";
import { ownConsumersOf } from "./guests.ts";
import { isLive } from "./users.ts";
import { type Consumer, consumersOf, tasksOf } from "./volume-tasks.ts";

/** The consumers that a volume goes with in a drain. Guests count only while its owner does not mount it. */
export function residentsOf(view: StoreView, volume: Volume): Consumer[] {
  const own = ownConsumersOf(view, volume);
  return own.length > 0 ? own : consumersOf(view, volume);
}

/** The residents of all these volumes, each once. */
export function residentsOfAll(view: StoreView, volumes: readonly Volume[]): Consumer[] {
  const found = new Map<string, Consumer>();
  for (const consumer of volumes.flatMap((volume) => residentsOf(view, volume))) {
    const key = `${consumer.service.id}/${consumer.next.slot}`;
    if (found.get(key)?.user.hasUsed !== true) found.set(key, consumer);
  }
  return [...found.values()];
}

/** The volumes with a home that move with this one, because each needs the others on its node. By id. */
export function groupOf(view: StoreView, first: Volume): Volume[] {
  const needed = [...neededBy(view, first).values()];
  const hasGuests = needed.some(
    (one) => residentsOf(view, one).length < consumersOf(view, one).length,
  );
  return needed
    .filter((one) => !hasGuests || neededBy(view, one).has(first.id))
    .sort((a, b) => (a.id < b.id ? -1 : 1));
}

/** The volumes of other stacks that the group's services mount as guests. The group follows them. */
export function followedBy(view: StoreView, group: readonly Volume[]): Volume[] {
  const ids = new Set(group.map(({ id }) => id));
  return group.flatMap((volume) => mountedWith(view, volume)).filter(({ id }) => !ids.has(id));
}

function neededBy(view: StoreView, first: Volume): Map<string, Volume> {
  const found = new Map([[first.id, first]]);
  for (const volume of found.values()) {
    for (const other of mountedWith(view, volume))
      if (!found.has(other.id)) found.set(other.id, other);
  }
  return found;
}

function mountedWith(view: StoreView, volume: Volume): Volume[] {
  return residentsOf(view, volume)
    .flatMap((consumer) => [consumer.next, ...tasksOf(view, consumer).filter(isLive)])
    .flatMap((owner) => volumesOfTask(view, owner))
    .filter(({ home }) => home !== null);
}
