import type { StoredImage } from "./image-index.ts";
import { originOf } from "./peers/tag-origin.ts";

/**
 * Pure: whether the node may remove an image by itself once nothing needs it. That holds for what it fetched for tasks
 * and what has lost its tag. Of the images of earlier versions, only copies of other nodes' tags are known to be so.
 */
export function isSpare(image: StoredImage): boolean {
  return !hasOwnTag(image) && (image.isSpare ?? image.tags.length > 0);
}

/** Pure: marks the images that a change of the index has left without a tag that a person gave them. */
export function withLostTags(
  before: readonly StoredImage[],
  after: readonly StoredImage[],
): StoredImage[] {
  const earlierTags = new Map(before.map(({ id, tags }) => [id, tags]));
  return after.map((image) => {
    const hasLostTag = earlierTags.get(image.id)?.some((tag) => !image.tags.includes(tag));
    return hasLostTag && !hasOwnTag(image)
      ? { ...image, isSpare: true, usedAtMs: undefined }
      : image;
  });
}

/** Pure: the image, with a tag that no longer keeps it from being collected. */
export function withReleaseTag(image: StoredImage, tag: string, stack: string): StoredImage {
  const origin = { ...originOf(image, tag), isForRelease: true, stack };
  return { ...image, isSpare: true, tagOrigins: { ...image.tagOrigins, [tag]: origin } };
}

/**
 * Pure: the tags from before `beforeMs` that removed stacks have left on an image which others still have. A stack keeps
 * all its tags of an image while it uses one.
 */
export function leftOverTags(
  image: StoredImage,
  unused: ReadonlySet<string>,
  beforeMs: number,
): string[] {
  const stacks = image.tags.flatMap((tag) =>
    unused.has(tag) ? [] : (originOf(image, tag).stack ?? []),
  );
  const left = image.tags.filter((tag) => {
    const { kind, stack, atMs } = originOf(image, tag);
    const isSpent = stack === undefined ? kind === "copied" : !stacks.includes(stack);
    return unused.has(tag) && isSpent && atMs <= beforeMs;
  });
  return left.length < image.tags.length ? left : [];
}

function hasOwnTag(image: StoredImage): boolean {
  return image.tags.some((tag) => {
    const { kind, isForTask, isForRelease } = originOf(image, tag);
    return (kind === "made" && isForRelease !== true) || (kind === "pulled" && isForTask !== true);
  });
}
