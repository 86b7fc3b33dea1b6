import type { HeldImage } from "../../../gen/skep/HeldImage.ts";
import { imageKey } from "../../../model/images/image-key.ts";
import { imagesOfSpec } from "../../../model/images/spec-images.ts";
import { archiveImages } from "../../../model/project-files.ts";
import { imagesOfRelease } from "../../../model/releases.ts";
import { atLeast } from "../../../model/task-state.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { heldName, namesOf } from "./holdings.ts";

/** Pure: the images that a service runs or would roll back to, that a kept release has, or that an older task still has. */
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

/** Pure: the ids of those images. Every copy counts, because a task may come to any node. */
export function neededImages(view: StoreView, images: readonly HeldImage[]): string[] {
  const references = neededReferences(view);
  const names = new Set([...references].map(heldName));
  // A service may also name an image by the beginning of its id.
  const prefixes = [...references].flatMap(
    (text) => /^(?:sha256:)?([0-9a-f]{2,63})$/.exec(text)?.[1] ?? [],
  );
  const isNeeded = (image: HeldImage): boolean =>
    namesOf(image).some((name) => names.has(name)) ||
    prefixes.some((prefix) => image.id.startsWith(`sha256:${prefix}`));
  return images.filter(isNeeded).map(({ id }) => id);
}

/** Pure: the tags of the images that no service or release has, as when a removed stack shared an image with another. */
export function unusedTags(view: StoreView, images: readonly HeldImage[]): string[] {
  const used = new Set(
    [...neededReferences(view)].map((text) => imageKey(text.replace(/@.*/, "")).tag),
  );
  return images.flatMap(({ tags }) => tags.map(({ name }) => name)).filter((tag) => !used.has(tag));
}
