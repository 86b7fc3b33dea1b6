import type { StoredImage } from "./image-index.ts";
import { originOf } from "./peers/tag-origin.ts";

/**
 * Whether an image is "spare", meaning that the node may garbage-collect it once unused. That covers images fetched for
 * tasks and images that have lost their tag.
 */
export function isSpare(image: StoredImage): boolean {
  return image.isSpare === true && !hasUserTag(image);
}

/** Marks as spare the images that lost a tag in this index change and have no user-assigned tag left. */
export function withLostTags(
  before: readonly StoredImage[],
  after: readonly StoredImage[],
): StoredImage[] {
  const earlierTags = new Map(before.map(({ id, tags }) => [id, tags]));
  return after.map((image) => {
    const hasLostTag = earlierTags.get(image.id)?.some((tag) => !image.tags.includes(tag));
    return hasLostTag && !hasUserTag(image)
      ? { ...image, isSpare: true, usedAtMs: undefined }
      : image;
  });
}

/** Marks a tag as belonging to a stack's release, so that it no longer protects the image from collection. */
export function withReleaseTag(image: StoredImage, tag: string, stack: string): StoredImage {
  const origin = { ...originOf(image, tag), isForRelease: true, stack };
  return { ...image, isSpare: true, tagOrigins: { ...image.tagOrigins, [tag]: origin } };
}

/**
 * Finds unused tags, set before `beforeMs`, that removed stacks have left on an image that keeps other tags. A stack
 * retains all its tags on an image as long as it uses any of them.
 */
export function leftOverTags(
  image: StoredImage,
  unused: ReadonlySet<string>,
  beforeMs: number,
): string[] {
  const activeStacks = image.tags.flatMap((tag) =>
    unused.has(tag) ? [] : (originOf(image, tag).stack ?? []),
  );
  const leftovers = image.tags.filter((tag) => {
    const { kind, stack, atMs } = originOf(image, tag);
    // A tag without a recorded stack only counts if it was copied from another node.
    const isOrphaned = stack === undefined ? kind === "copied" : !activeStacks.includes(stack);
    return unused.has(tag) && isOrphaned && atMs <= beforeMs;
  });
  const keepsOtherTags = leftovers.length < image.tags.length;
  return keepsOtherTags ? leftovers : [];
}

/** Whether a user created ("made") or pulled one of the tags, rather than a deploy or a task. */
export function hasUserTag(image: StoredImage): boolean {
  return image.tags.some((tag) => {
    const { kind, isForTask, isForRelease } = originOf(image, tag);
    return (kind === "made" && isForRelease !== true) || (kind === "pulled" && isForTask !== true);
  });
}
