import type { ImageStore } from "../../image/image-store.ts";
import type { ContainerSpec } from "../../runtime/container-spec.ts";

export type ImageFinder = Pick<ImageStore, "find" | "list"> & {
  readonly layers: Pick<ImageStore["layers"], "path">;
};

/** The image from which a task's container was made, whatever its tag means by now. Undefined if it was removed. */
export function imageOfContainer(
  { imageId, layerPaths, log }: Pick<ContainerSpec, "imageId" | "layerPaths" | "log">,
  images: ImageFinder,
): ReturnType<ImageStore["find"]> {
  if (imageId !== undefined) return images.find(imageId);
  const wanted = [...layerPaths].reverse().join();
  return [images.find(log?.image ?? ""), ...images.list()].find(
    (image) => image?.layers.map((diffId) => images.layers.path(diffId)).join() === wanted,
  );
}
