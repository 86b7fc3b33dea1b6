import { imageKey } from "./image-key.ts";

/** An image that a deploy of another stack has built. It may contain that stack's private files. */
export interface ForeignBuild {
  /** "name@id" */
  readonly reference: string;
  readonly stack: string;
  /** All tags that the image has on the nodes. */
  readonly tags: string[];
}

/**
 * The build that an image reference leads to. A tag that no deploy has given to the image does not count: either an
 * administrator has added it to share the image, or the build has only renamed its base image.
 */
export function findForeignBuild(
  builds: readonly ForeignBuild[],
  image: string,
): ForeignBuild | undefined {
  const [tag, { digest }] = [tagOf(image), imageKey(image)];
  const byTag = builds.find(({ reference }) => tagOf(reference) === tag);
  const idPrefix = digest || image.replace(/^(sha256:)?(?=[\da-f]+$)/, "sha256:");
  const byId = builds.find(
    ({ reference, tags }) =>
      imageKey(reference).digest.startsWith(idPrefix) && (byTag || !tags.includes(tag)),
  );
  return digest === "" ? (byTag ?? byId) : byId;
}

// Unlike in `imageKey`, a name before a digest implies the tag "latest".
function tagOf(reference: string): string {
  return imageKey(reference.replace(/@.*/, "")).tag;
}
