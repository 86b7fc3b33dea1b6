import type { SavedImage } from "../../../../gen/skep/SavedImage.ts";
import type { CompleteSnapshots } from "../../restic/listing.ts";
import type { Snapshot } from "../../restic/output.ts";

/** The tag of image snapshots. Each contains one archive for `skep load` (decision 0095 has the exception). */
export const imageTag = "skep-image";
export const imageFile = "image.tar";

const idKey = "id=";

/** The tags of an image's snapshot. */
export function imageTags(id: string): string[] {
  return [imageTag, `${idKey}${id}`];
}

/** The tags by which a cluster backup references its images, so that they do not expire. */
export function imageReferenceTags(images: readonly Pick<SavedImage, "id">[]): string[] {
  return [...new Set(images.map(({ id }) => `needs=${id.slice("sha256:".length).slice(0, 12)}`))];
}

/** The snapshots of an image, newest first. */
export function snapshotsOfImage(snapshots: readonly Snapshot[], id: string): Snapshot[] {
  return snapshots.filter((snapshot) => imageIdOf(snapshot) === id).reverse();
}

/**
 * The ids of the image snapshots of `host` that neither the cluster nor any cluster backup references. Their age is
 * irrelevant.
 */
export function expiredImages(
  snapshots: CompleteSnapshots,
  host: string,
  needed: readonly Pick<SavedImage, "id">[],
): string[] {
  const neededTags = new Set([
    ...imageReferenceTags(needed),
    ...snapshots.flatMap(({ tags }) => tags),
  ]);
  return snapshots.flatMap((snapshot) => {
    const id = snapshot.host === host ? imageIdOf(snapshot) : undefined;
    if (id === undefined) return [];
    const isNeeded = imageReferenceTags([{ id }]).some((tag) => neededTags.has(tag));
    return isNeeded ? [] : snapshot.id;
  });
}

function imageIdOf({ tags }: Snapshot): string | undefined {
  return tags.includes(imageTag)
    ? tags.find((tag) => tag.startsWith(idKey))?.slice(idKey.length)
    : undefined;
}
