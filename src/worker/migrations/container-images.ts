import { errorMessage } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import type { ImageStore } from "../../image/image-store.ts";
import type { ContainerRuntime } from "../../runtime/container-runtime.ts";
import type { ContainerSpec } from "../../runtime/container-spec.ts";

export interface RecordImagesDeps {
  readonly runtime: Pick<ContainerRuntime, "list" | "spec" | "amendSpec">;
  readonly images: Pick<ImageStore, "find" | "list"> & {
    readonly layers: Pick<ImageStore["layers"], "path">;
  };
  readonly log: Logger;
}

/** Versions before 0.6.0 did not record the image of a task's container, so it is found by its layers. Never rejects. */
export async function recordImages({ runtime, images, log }: RecordImagesDeps): Promise<void> {
  for (const { id, labels } of runtime.list()) {
    if (labels["com.docker.swarm.task.id"] === undefined) continue;
    const spec = runtime.spec(id);
    if (spec.imageId !== undefined) continue;
    const imageId = imageIdByLayers(spec, images);
    if (imageId === undefined) continue;
    await runtime.amendSpec(id, { imageId }).catch((error: unknown) => {
      const fields = { containerId: id, err: errorMessage(error) };
      log.warn(fields, "could not store the image of a container");
    });
  }
}

/** Several images may have the same layers, so the one that the container's tag names is preferred. */
function imageIdByLayers(
  { layerPaths, log }: Pick<ContainerSpec, "layerPaths" | "log">,
  images: RecordImagesDeps["images"],
): string | undefined {
  const expectedLayers = [...layerPaths].reverse().join();
  return [images.find(log?.image ?? ""), ...images.list()].find(
    (image) => image?.layers.map((diffId) => images.layers.path(diffId)).join() === expectedLayers,
  )?.id;
}
