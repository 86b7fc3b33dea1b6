import { type ImageDefaults, imageTraitsOf } from "../../../api/syntax/image-traits.ts";
import type { HeldImage } from "../../../gen/skep/HeldImage.ts";
import { digestsOf, type StoredImage } from "../../../image/image-index.ts";
import { originOf, repositoryDigest } from "../../../image/peers/tag-origin.ts";

/** The limit on an inventory's JSON size, enough for about 500 images. Images beyond it are not shared. */
const inventoryBytesMax = 128 * 1024;

const tagKinds = { pulled: "TAG_PULLED", made: "TAG_MADE", copied: "TAG_COPIED" } as const;

/** The inventory entry for an image, as reported to the managers. */
export function heldImage(
  image: StoredImage,
  architecture: string,
  config?: ImageDefaults,
): HeldImage {
  const tags = image.tags.map((name) => {
    const { kind, atMs, isPushed = false } = originOf(image, name);
    return { name, kind: tagKinds[kind], atMs, isPushed, digest: repositoryDigest(image, name) };
  });
  const traits = config && imageTraitsOf(config);
  return {
    id: image.id,
    digests: digestsOf(image),
    tags,
    architecture,
    volumes: traits?.volumes ?? [],
    ...(traits && { traits, _traits: "traits" }),
  };
}

/** Truncates the inventory to its size limit, preferring the most recently tagged, then the most recently added. */
export function limitInventory(images: readonly HeldImage[]): HeldImage[] {
  const taggedAtMs = ({ tags }: HeldImage): number => Math.max(-1, ...tags.map(({ atMs }) => atMs));
  let freeBytes = inventoryBytesMax;
  return images
    .toReversed()
    .sort((a, b) => taggedAtMs(b) - taggedAtMs(a))
    .filter((image) => {
      const bytes = JSON.stringify(image).length;
      if (bytes > freeBytes) return false;
      freeBytes -= bytes;
      return true;
    });
}
