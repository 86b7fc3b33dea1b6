import type { BuildRequest, DeployBuild } from "../../model/images/build-request.ts";
import { imageKey } from "../../model/images/image-key.ts";
import type { ImageStore } from "../image-store.ts";
import { originOf } from "../peers/tag-origin.ts";
import { withReleaseTag } from "../spare-images.ts";
import type { BuildContext } from "./build-context.ts";
import { contextPaths, mayDownload } from "./dockerfile/context-paths.ts";
import type { Step } from "./dockerfile/plan-stages.ts";

export type DeployImages = Pick<ImageStore, "storedImages" | "tag" | "update">;

/**
 * A digest of all that decides an image: its settings, the files that its steps read, and the `sources`, which are the
 * Dockerfile and the base images. It is "" if a step downloads something.
 */
export async function buildKeyOf(
  request: BuildRequest,
  steps: readonly Step[],
  context: BuildContext,
  sources: unknown,
): Promise<string> {
  if (steps.some(mayDownload)) return "";
  const { target, buildArgs, labels, networkMode, extraHosts } = request;
  const maps = [buildArgs, labels].map((map) => Object.entries(map).sort());
  const salt = JSON.stringify([sources, target, maps, networkMode, extraHosts]);
  return await context.digest(contextPaths(steps), salt);
}

/** Returns the id of a release's image with this key, or "". If this node has the image, it gets the tags. */
export async function takeKnownImage(
  deploy: DeployBuild,
  key: string,
  tags: readonly string[],
  images: DeployImages,
): Promise<string> {
  const known = deploy.known.find((one) => key !== "" && one.key === key);
  if (known === undefined) return "";
  const id = imageKey(known.reference).digest;
  const local = images.storedImages().find((image) => image.id === id);
  if (local !== undefined && !deploy.isDryRun) {
    for (const tag of tags) if (!local.tags.includes(tag)) await images.tag(id, tag);
  }
  deploy.onResult(known);
  return id;
}

/**
 * Lets the images of earlier deploys go when their releases do, even if each has a tag of its own. A new image is not
 * marked so at once, because nothing needs it until its release is made.
 */
export async function markReleaseTags({ known }: DeployBuild, images: DeployImages): Promise<void> {
  for (const { tag, digest } of known.map(({ reference }) => imageKey(reference))) {
    const local = images.storedImages().find((image) => image.id === digest);
    if (!local?.tags.includes(tag)) continue;
    const { kind, isForRelease } = originOf(local, tag);
    if (kind === "made" && !isForRelease)
      await images.update(digest, (one) => withReleaseTag(one, tag));
  }
}
