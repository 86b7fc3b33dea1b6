import type { HeldImage } from "../../gen/skep/HeldImage.ts";
import { imageKey } from "../../model/images/image-key.ts";
import { imagesOfRelease } from "../../model/releases.ts";
import { atLeast } from "../../model/task-state.ts";
import type { StoreView } from "../../store/store-view.ts";
import { namesOf } from "./holdings.ts";

/**
 * Pure: the ids of the images that a service runs or would roll back to, that a kept release has, or that a task of
 * an older spec still has. Every copy counts, because such a task may come to any node.
 */
export function neededImages(view: StoreView, images: readonly HeldImage[]): string[] {
  const references = new Set<string | undefined>();
  for (const { spec, previousSpec } of view.all("service")) {
    references.add(spec?.task?.container?.image).add(previousSpec?.task?.container?.image);
  }
  for (const image of [...view.all("release")].flatMap(imagesOfRelease)) references.add(image);
  for (const { spec, desiredState } of view.all("task")) {
    if (!atLeast(desiredState, "SHUTDOWN")) references.add(spec?.container?.image);
  }
  const keys = [...references].map((reference) => imageKey(reference ?? ""));
  const names = new Set(keys.map(({ digest, tag }) => digest || tag));
  // A service may also name an image by the beginning of its id.
  const prefixes = [...references].flatMap(
    (text) => /^(?:sha256:)?([0-9a-f]{2,63})$/.exec(text ?? "")?.[1] ?? [],
  );
  const isNeeded = (image: HeldImage): boolean =>
    namesOf(image).some((name) => names.has(name)) ||
    prefixes.some((prefix) => image.id.startsWith(`sha256:${prefix}`));
  return images.filter(isNeeded).map(({ id }) => id);
}
