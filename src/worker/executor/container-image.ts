import type { ImageStore } from "../../image/image-store.ts";
import type { ContainerSpec } from "../../runtime/container-spec.ts";

export type ImageFinder = Pick<ImageStore, "find">;

/** The image that a task's container was created from, even if its tag has moved since. Undefined if it was removed. */
export function imageOfContainer(
  { imageId }: Pick<ContainerSpec, "imageId">,
  images: ImageFinder,
): ReturnType<ImageStore["find"]> {
  return imageId === undefined ? undefined : images.find(imageId);
}
