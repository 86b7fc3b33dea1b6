import { ClusterError, errorMessage } from "../base/errors.ts";
import type { FindNeededImagesResponse } from "../gen/skep/FindNeededImagesResponse.ts";
import type { StoredImage } from "../image/image-index.ts";
import type { ImageStore } from "../image/image-store.ts";
import { imageKey } from "../model/images/image-key.ts";
import type { ImageSharing } from "../platform/images/worker/image-sharing.ts";
import type { ContainerData } from "../rest/backend/containers.ts";

const imagesPerCall = 500;

export interface UnneededImagesDeps {
  readonly images: ImageStore;
  readonly containers: () => Promise<
    readonly Pick<ContainerData, "id" | "image" | "imageId" | "isTask">[]
  >;
  /** The folders of a container's layers, topmost first; undefined if it has been removed. */
  readonly layersOf: (containerId: string) => readonly string[] | undefined;
  /** Whether the node is in a swarm, even if it is locked or cut off. */
  readonly isMember: () => boolean;
  /** Undefined while the node has no leader. */
  readonly sharing: () => Pick<ImageSharing, "catalog" | "heldImages"> | undefined;
}

/** The ids of the images from which the containers of this node were made, whether they run or not. */
export async function imagesOfContainers(deps: UnneededImagesDeps): Promise<Set<string>> {
  const containers = await deps.containers();
  // A task without a digest refers to its image by a tag, which may have moved. Treat any image with the same layers as
  // in use.
  const unpinnedLayers = new Set(
    containers
      .filter(
        ({ isTask, image, imageId }) => isTask && (imageId === "" || imageKey(image).digest === ""),
      )
      .map(({ id }) => deps.layersOf(id)?.join()),
  );
  const sameLayers = deps.images
    .storedImages()
    .filter((image) => unpinnedLayers.has(deps.images.foldersOf(image).join()));
  return new Set([...containers.map(({ imageId }) => imageId), ...sameLayers.map(({ id }) => id)]);
}

/**
 * The IDs of the `candidates` that no local container, service or rollback needs. Throws UNAVAILABLE if the node is in
 * a swarm and cannot get an answer from the leader.
 */
export async function unneededImages(
  candidates: readonly StoredImage[],
  deps: UnneededImagesDeps,
): Promise<Set<string>> {
  const ids = new Set(candidates.map(({ id }) => id));
  if (ids.size === 0) return ids;
  if (deps.isMember()) for (const id of (await findNeededInSwarm(ids, deps)).ids) ids.delete(id);
  for (const id of await imagesOfContainers(deps)) ids.delete(id);
  return ids;
}

/** Asks the leader which of the images are needed, and which of their tags are not. Throws UNAVAILABLE. */
export async function findNeededInSwarm(
  ids: ReadonlySet<string>,
  deps: UnneededImagesDeps,
): Promise<FindNeededImagesResponse> {
  const sharing = deps.sharing();
  try {
    if (sharing === undefined) throw new Error("the node has no leader");
    const held = sharing.heldImages().filter(({ id }) => ids.has(id));
    const needed: FindNeededImagesResponse = { ids: [], unusedTags: [] };
    for (let at = 0; at < held.length; at += imagesPerCall) {
      const images = held.slice(at, at + imagesPerCall);
      const response = await sharing.catalog.findNeededImages({ images });
      needed.ids.push(...response.ids);
      needed.unusedTags.push(...response.unusedTags);
    }
    return needed;
  } catch (cause) {
    throw new ClusterError(
      "UNAVAILABLE",
      `all images stay, because it is unknown which ones services need: ${errorMessage(cause)}`,
      { cause },
    );
  }
}
