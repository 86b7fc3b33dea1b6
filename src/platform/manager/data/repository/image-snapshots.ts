import type { Snapshot } from "../../../../base/restic/output.ts";
import type { SavedImage } from "../../../../gen/skep/SavedImage.ts";
import type { StoreView } from "../../../../store/store-view.ts";

/** The tag of the snapshots of images. Each has one file, an archive for `skep load` unless decision 0095 applies. */
export const imageTag = "skep-image";
export const imageFile = "image.tar";

const idKey = "id=";

/** The images that the repository must have, as the cluster has stored them. */
export function savedImagesOf(view: Pick<StoreView, "all">): readonly SavedImage[] {
  const [cluster] = view.all("cluster");
  return cluster?.savedImages?.images ?? [];
}

/** Pure: the tags of an image's snapshot. */
export function imageTags(id: string): string[] {
  return [imageTag, `${idKey}${id}`];
}

/** Pure: the tags by which a backup of the swarm keeps its images from expiring. */
export function needTags(images: readonly Pick<SavedImage, "id">[]): string[] {
  return [...new Set(images.map(({ id }) => `needs=${id.slice("sha256:".length).slice(0, 12)}`))];
}

/** Pure: the snapshots of an image, newest first. */
export function snapshotsOfImage(snapshots: readonly Snapshot[], id: string): Snapshot[] {
  return snapshots.filter((snapshot) => imageIdOf(snapshot) === id).reverse();
}

/**
 * Pure: the ids of the snapshots of `host` whose images are needed neither now nor by any backup of a swarm among
 * `snapshots`. No clock counts.
 */
export function expiredImages(
  snapshots: readonly Snapshot[],
  host: string,
  needed: readonly Pick<SavedImage, "id">[],
): string[] {
  const neededTags = new Set([...needTags(needed), ...snapshots.flatMap(({ tags }) => tags)]);
  return snapshots.flatMap((snapshot) => {
    const id = snapshot.host === host ? imageIdOf(snapshot) : undefined;
    return id === undefined || needTags([{ id }]).some((tag) => neededTags.has(tag))
      ? []
      : snapshot.id;
  });
}

function imageIdOf({ tags }: Snapshot): string | undefined {
  return tags.includes(imageTag)
    ? tags.find((tag) => tag.startsWith(idKey))?.slice(idKey.length)
    : undefined;
}
