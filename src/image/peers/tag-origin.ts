import type { StoredImage, TagOrigin } from "../image-index.ts";

/** How an image got a tag. A tag that it has lost in the meantime counts as made here. */
export function originOf(image: StoredImage, tag: string): TagOrigin {
  return image.tagOrigins?.[tag] ?? { kind: "made", atMs: 0 };
}

/** Sets the origin of `tags`, and drops the origins of removed tags. */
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
