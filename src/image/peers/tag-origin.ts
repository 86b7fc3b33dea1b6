import type { StoredImage, TagOrigin } from "../image-index.ts";

/** How an image got one of its tags. For an index of an earlier version, this follows from the image's digests. */
export function originOf(image: StoredImage, tag: string): TagOrigin {
  const kind = repositoryDigest(image, tag) === "" ? "made" : "pulled";
  return image.tagOrigins?.[tag] ?? { kind, atMs: 0 };
}

/** Records the origin of `tags`, and forgets that of tags which their images no longer have. */
export function withOrigin(
  images: readonly StoredImage[],
  tags: readonly string[],
  origin: TagOrigin,
): StoredImage[] {
  return images.map((image) => ({
    ...image,
    tagOrigins: Object.fromEntries(
      image.tags.map((tag) => [tag, tags.includes(tag) ? origin : originOf(image, tag)]),
    ),
  }));
}

/** Records that a tag of the image was pushed. */
export function withPushedTag(image: StoredImage, tag: string): StoredImage {
  const origin = { ...originOf(image, tag), isPushed: true };
  return { ...image, tagOrigins: { ...image.tagOrigins, [tag]: origin } };
}

/** The latest digest that the image has in the repository of `tag`; "" when it has none. */
export function repositoryDigest(image: StoredImage, tag: string): string {
  const prefix = `${tag.slice(0, tag.lastIndexOf(":"))}@`;
  return image.digests.findLast((name) => name.startsWith(prefix))?.slice(prefix.length) ?? "";
}
