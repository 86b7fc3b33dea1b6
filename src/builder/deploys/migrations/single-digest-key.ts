import type { ImageStore } from "../../../image/image-store.ts";
import type { BuildRequest, KeyedImage } from "../../../model/images/build-request.ts";
import { platformText } from "../../../model/images/image-platform.ts";
import { type Base, platformOf } from "../../bases/base-images.ts";
import { BuildContext } from "../../context/build-context.ts";
import type { BuildInputs } from "../../context/build-inputs.ts";
import type { BuildPlan } from "../../dockerfile/plan.ts";
import { hasRemoteSource } from "../../dockerfile/reads.ts";

/**
 * The build key as versions up to 0.4.0 computed it; "" if a step downloads something. It hashes the whole context if
 * any source has a wildcard. Do not change it, or an upgrade would rebuild and restart every service.
 */
export async function singleDigestKeyOf(
  request: BuildRequest,
  { stages, keyInputs, contextPaths }: BuildPlan,
  inputs: Pick<BuildInputs, "dockerfile" | "folder">,
): Promise<string> {
  if (stages.some(({ steps }) => steps.some(hasRemoteSource))) return "";
  const digest = async (name: string, paths: readonly string[], salt: string) => {
    const path = paths.length === 0 ? "" : (await inputs.folder(name, contextPaths.get(name))).path;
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
  const mainContext = "";
  return await digest(mainContext, keyInputs.paths, salt);
}

function platforms(target: string): Record<string, string> {
  const platformArgs = (prefix: string, text: string): Record<string, string> => {
    const platform = platformOf(text);
    return {
      [`${prefix}PLATFORM`]: platformText(platform),
      [`${prefix}OS`]: platform.os,
      [`${prefix}ARCH`]: platform.architecture,
      [`${prefix}VARIANT`]: platform.variant ?? "",
    };
  };
  return { ...platformArgs("BUILD", ""), ...platformArgs("TARGET", target) };
}

/**
 * If the current image's single-digest key still matches, returns the bases that it was built on. Version 0.4.0 used
 * the node's own tags and ignored the service's platform, so those variants are tried too.
 */
export async function basesOfSingleDigestKey(
  current: KeyedImage,
  { plan, bases }: { plan: BuildPlan; bases: readonly Base[] },
  {
    request,
    inputs,
    images,
  }: { request: BuildRequest; inputs: BuildInputs; images: Pick<ImageStore, "find"> },
): Promise<Base[] | undefined> {
  const { imageIds: found, paths } = plan.keyInputs;
  const pulled = bases.filter(({ isPulled }) => isPulled && !request.pull);
  const taggedIds = new Map(pulled.map(({ name, image }) => [image.id, images.find(name)?.id]));
  const tagged = found.map((id) => taggedIds.get(id) ?? id);
  const isForPlatform = current.architecture === platformOf(request.platform).architecture;
  // "" is this node's platform.
  const platformVariants = new Set([request.platform, ...(isForPlatform ? [""] : [])]);
  const idVariants = String(tagged) === String(found) ? [found] : [found, tagged];
  for (const platform of platformVariants) {
    for (const imageIds of idVariants) {
      const key = await singleDigestKeyOf(
        { ...request, platform },
        { ...plan, keyInputs: { imageIds, paths } },
        inputs,
      );
      if (key !== current.key) continue;
      return bases.map((base) => {
        const matchedId = imageIds[found.indexOf(base.image.id)] ?? "";
        return { ...base, image: images.find(matchedId) ?? base.image };
      });
    }
  }
  return undefined;
}
