import type { HeldImage } from "../../../gen/skep/HeldImage.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import type { Volume } from "../../../gen/skep/Volume.ts";
import { imageKey } from "../../../model/images/image-key.ts";
import { imagesOfSpec } from "../../../model/images/spec-images.ts";
import { archiveImages } from "../../../model/project-files.ts";
import { imagesOfRelease } from "../../../model/releases.ts";
import { atLeast } from "../../../model/task-state.ts";
import { currentUsersOf } from "../../../model/volumes/tracking.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { imageNamesOf, inventoryNameOf } from "./image-inventory.ts";

/**
 * The image references in use: by services, their rollback specs, retained releases, or older tasks that are still
 * live.
 */
export function neededReferences(view: StoreView): Set<string> {
  const specs = new Set(
    [...view.all("service")].flatMap(({ spec, previousSpec }) => [spec?.task, previousSpec?.task]),
  );
  for (const { spec, desiredState } of view.all("task")) {
    if (!atLeast(desiredState, "SHUTDOWN")) specs.add(spec);
  }
  return new Set([
    ...[...specs].flatMap(imagesOfSpec),
    ...archiveImages(view),
    ...[...view.all("release")].flatMap(imagesOfRelease),
  ]);
}

/**
 * The services whose images the target of a volume's transfer pulls first. That shortens the downtime of a move, and
 * keeps an automatic restore from dropping writes for a service that cannot start.
 */
export function servicesToPullFor(view: StoreView, volume: Volume): Service[] {
  const pulls = volume.transfer?.kind === "TRANSFER_MOVE" || volume.transfer?.automatic;
  return (pulls ? currentUsersOf(volume) : []).flatMap(
    (name) => view.byName("service", name) ?? [],
  );
}

/** The ids of the given images that are in use. Every node's copy counts, because a task may be scheduled anywhere. */
export function neededImages(view: StoreView, images: readonly HeldImage[]): string[] {
  const references = neededReferences(view);
  const names = new Set([...references].map(inventoryNameOf));
  // A service may also refer to an image by an id prefix.
  const prefixes = [...references].flatMap(
    (text) => /^(?:sha256:)?([0-9a-f]{2,63})$/.exec(text)?.[1] ?? [],
  );
  const isNeeded = (image: HeldImage): boolean =>
    imageNamesOf(image).some((name) => names.has(name)) ||
    prefixes.some((prefix) => image.id.startsWith(`sha256:${prefix}`));
  return images.filter(isNeeded).map(({ id }) => id);
}

/**
 * The images' tags that no service or release uses, such as a removed stack's tag on an image that another stack
 * shares.
 */
export function unusedTags(view: StoreView, images: readonly HeldImage[]): string[] {
  const used = new Set(
    [...neededReferences(view)].map((text) => imageKey(text.replace(/@.*/, "")).tag),
  );
  return images.flatMap(({ tags }) => tags.map(({ name }) => name)).filter((tag) => !used.has(tag));
}
