import type { ImageStore } from "../../image/image-store.ts";
import { goArchitecture } from "../../image/parse-image-config.ts";
import { originOf } from "../../image/peers/tag-origin.ts";
import { withReleaseTag } from "../../image/spare-images.ts";
import type { BuildRequest, DeployBuild } from "../../model/images/build-request.ts";
import { imageKey } from "../../model/images/image-key.ts";
import { parsePlatformText, platformText } from "../../model/images/image-platform.ts";
import { BuildContext } from "../context/build-context.ts";
import type { BuildInputs } from "../context/build-inputs.ts";
import type { BuildPlan, Step } from "../dockerfile/plan.ts";

export type DeployImages = Pick<ImageStore, "storedImages" | "tag" | "update">;

/**
 * A digest of all that decides an image: its settings, the Dockerfile, the base images and the files that its steps
 * read. It is "" if a step downloads something. If the key of the same inputs changed, an upgrade would rebuild and
 * restart every service.
 */
export async function buildKeyOf(
  request: BuildRequest,
  { stages, keyInputs, contextPaths }: BuildPlan,
  inputs: Pick<BuildInputs, "dockerfile" | "folder">,
): Promise<string> {
  if (stages.some(({ steps }) => steps.some(downloads))) return "";
  const digest = async (name: string, paths: readonly string[], salt: string) => {
    const { path } = await inputs.folder(name, contextPaths.get(name) ?? []);
    return await new BuildContext(path).digest(paths, salt);
  };
  const { target, buildArgs, labels, networkMode, extraHosts } = request;
  const sources: unknown[] = [inputs.dockerfile, keyInputs.imageIds, platforms(request.platform)];
  for (const name of Object.keys(request.contexts).sort((a, b) => (a < b ? -1 : 1))) {
    const paths = contextPaths.get(name);
    sources.push([name, paths === undefined ? "" : await digest(name, paths, "")]);
  }
  const maps = [buildArgs, labels].map((map) => Object.entries(map).sort());
  const salt = JSON.stringify([sources, target, maps, networkMode, extraHosts]);
  return await digest("", keyInputs.paths, salt);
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

function downloads({ action }: Step): boolean {
  return action.kind === "copy" && action.sources.some(({ kind }) => ["url", "git"].includes(kind));
}

function platforms(target: string): Record<string, string> {
  const factsOf = (prefix: string, text: string): Record<string, string> => {
    const platform = parsePlatformText(text, goArchitecture(process.arch));
    return {
      [`${prefix}PLATFORM`]: platformText(platform),
      [`${prefix}OS`]: platform.os,
      [`${prefix}ARCH`]: platform.architecture,
      [`${prefix}VARIANT`]: platform.variant ?? "",
    };
  };
  return { ...factsOf("BUILD", ""), ...factsOf("TARGET", target) };
}
