import type { StoredImage, TagOrigin } from "../image-index.ts";
import { repositoryDigest } from "../peers/tag-origin.ts";
import { hasUserTag } from "../spare-images.ts";

/** Completes an entry of the index file that lacks the origins of its tags, or the flag `isSpare`. */
export function convertImage(stored: StoredImage): StoredImage {
  const tagOrigins = Object.fromEntries(
    stored.tags.map((tag) => [tag, stored.tagOrigins?.[tag] ?? inferOrigin(stored, tag)]),
  );
  const image = { ...stored, tagOrigins };
  // An image that has tags but no user tag got all of them automatically.
  return { ...image, isSpare: stored.isSpare ?? (image.tags.length > 0 && !hasUserTag(image)) };
}

function inferOrigin(image: StoredImage, tag: string): TagOrigin {
  return { kind: repositoryDigest(image, tag) === "" ? "made" : "pulled", atMs: 0 };
}
