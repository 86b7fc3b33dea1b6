import type { FreshBuild } from "../image/fresh-builds.ts";
import { leftOverTags } from "../image/spare-images.ts";
import { findNeededInSwarm, type UnneededImagesDeps } from "./unneeded-images.ts";

/** The fresh builds that are due for a check, and to which a release refers. Throws UNAVAILABLE. */
export async function releasedBuilds(deps: UnneededImagesDeps): Promise<FreshBuild[]> {
  const due = deps.images.maintenance.fresh.takeDue();
  if (due.length === 0 || deps.sharing() === undefined) return [];
  const { ids, unusedTags } = await findNeededInSwarm(new Set(due.map(({ id }) => id)), deps);
  return due.filter(
    ({ id, tags }) => ids.includes(id) && tags.some((tag) => !unusedTags.includes(tag)),
  );
}

/** Removes the tags of deleted stacks from images that have other tags too, and returns them. Throws UNAVAILABLE. */
export async function dropLeftOverTags(
  deps: UnneededImagesDeps,
  beforeMs: number,
): Promise<{ id: string; name: string }[]> {
  const { images } = deps;
  const multiTagged = images.storedImages().filter(({ tags }) => tags.length > 1);
  if (multiTagged.length === 0 || deps.sharing() === undefined) return [];
  const unused = new Set(
    (await findNeededInSwarm(new Set(multiTagged.map(({ id }) => id)), deps)).unusedTags,
  );
  const dropped: { id: string; name: string }[] = [];
  for (const { id } of multiTagged.filter(
    (image) => leftOverTags(image, unused, beforeMs).length > 0,
  )) {
    await images.update(id, (image) => {
      const toDrop = images.maintenance.fresh.has(id) ? [] : leftOverTags(image, unused, beforeMs);
      dropped.push(...toDrop.map((name) => ({ id, name })));
      const stays = (tag: string) => !toDrop.includes(tag);
      const origins = Object.entries(image.tagOrigins ?? {}).filter(([tag]) => stays(tag));
      return { ...image, tags: image.tags.filter(stays), tagOrigins: Object.fromEntries(origins) };
    });
  }
  return dropped;
}
