import { defined } from "../../base/defined.ts";
import { ClusterError, isClusterError } from "../../base/errors.ts";
import type { BuildRequest, BuildSource, OnBuildOutput } from "../../model/images/build-request.ts";
import {
  type Platform,
  parsePlatformText,
  platformText,
} from "../../model/images/image-platform.ts";
import type { Image, OnProgress } from "../image.ts";
import type { StoredImage, StoredLayer } from "../image-index.ts";
import type { ImageStore } from "../image-store.ts";
import { goArchitecture } from "../parse-image-config.ts";
import { isDigest, parseReference } from "../reference.ts";
import type { BuildPlan, Source } from "./dockerfile/plan-stages.ts";

/** Says that the image which this node has under a name must not be used. */
export const mustPull = Symbol("must pull");

/**
 * If a name was made in the swarm, returns the id of its image, which is on this node by then. Returns undefined
 * when this node or the registry decides what the name means.
 */
export type FindInSwarm = (
  name: string,
  pull: boolean,
  signal: AbortSignal,
) => Promise<string | typeof mustPull | undefined>;

export interface BaseImage {
  readonly image: Image;
  readonly layers: readonly StoredLayer[];
}

export interface BaseImageDeps {
  readonly images: Pick<ImageStore, "find" | "pull">;
  readonly findInSwarm: FindInSwarm;
  /** Keeps the content of an image until the build ends, even if the image is removed. */
  readonly hold: (id: string) => StoredImage;
  readonly login: BuildSource["login"];
  readonly onOutput: OnBuildOutput;
  readonly signal: AbortSignal;
}

/** Finds or pulls each image that the plan names, and returns them. Errors name the line of the Dockerfile. */
export async function resolveImages(
  plan: BuildPlan,
  request: BuildRequest,
  deps: BaseImageDeps,
): Promise<Map<Source, BaseImage>> {
  const found = new Map<Source, BaseImage>();
  const uses = plan.stages.flatMap(({ platform, steps }) =>
    steps.flatMap(({ line, sources }) =>
      [...sources.values()].map((source) => ({ source, line, platform })),
    ),
  );
  for (const { source, line, platform } of uses) {
    if (source.kind !== "image") continue;
    try {
      const wanted = { ...request, platform: platform || request.platform };
      const inSwarm = await deps.findInSwarm(source.name, request.pull, deps.signal);
      const image =
        inSwarm === mustPull
          ? await findOrPull(source.name, { ...wanted, pull: true }, deps)
          : await findOrPull(inSwarm ?? source.name, wanted, deps);
      found.set(source, { image, layers: deps.hold(image.id).layers });
    } catch (cause) {
      if (!isClusterError(cause)) throw cause;
      throw new ClusterError(cause.code, `Dockerfile line ${line}: ${cause.message}`, { cause });
    }
  }
  return found;
}

/** The platform of the result: that of the image on which the target is based, or for scratch the requested one. */
export function resultPlatform(
  plan: BuildPlan,
  bases: ReadonlyMap<Source, BaseImage>,
  requested: string,
): Platform {
  let wanted = plan.stages.at(-1)?.name;
  for (const { name, platform, steps } of plan.stages.toReversed()) {
    const [source] = steps[0]?.sources.values() ?? [];
    if (name !== wanted || source === undefined) continue;
    if (source.kind === "scratch") return platformOf(platform || requested);
    const base = bases.get(source)?.image;
    if (base !== undefined) {
      return {
        os: base.os,
        architecture: base.architecture,
        ...defined({ variant: base.variant || undefined }),
      };
    }
    wanted = source.name;
  }
  return platformOf(requested);
}

/** The arguments that describe the platforms of this node and of the result. Throws INVALID_ARGUMENT. */
export function platformArgs(target: string): Record<string, string> {
  const argsOf = (prefix: string, platform: Platform): Record<string, string> => ({
    [`${prefix}PLATFORM`]: platformText(platform),
    [`${prefix}OS`]: platform.os,
    [`${prefix}ARCH`]: platform.architecture,
    [`${prefix}VARIANT`]: platform.variant ?? "",
  });
  return { ...argsOf("BUILD", platformOf("")), ...argsOf("TARGET", platformOf(target)) };
}

async function findOrPull(
  name: string,
  { platform, pull }: BuildRequest,
  { images, login, onOutput, signal }: BaseImageDeps,
): Promise<Image> {
  const local = images.find(name);
  const fits = platform === "" || local?.architecture === platformOf(platform).architecture;
  if (local !== undefined && fits && (!pull || isDigest(name))) return local;
  if (local !== undefined && isDigest(name)) {
    const message = `image ${local.repoTags[0] ?? name} is for ${local.architecture}, not for ${platform}`;
    throw new ClusterError("FAILED_PRECONDITION", message);
  }
  const auth = await login(parseReference(name).registry);
  await onOutput(`Pulling ${name}\n`);
  const onProgress: OnProgress = ({ status }) => {
    if (status.startsWith("Retrying in")) void onOutput(`${status}\n`);
  };
  return await images.pull(name, { auth, platform: platform || undefined, onProgress, signal });
}

function platformOf(text: string): Platform {
  return parsePlatformText(text, goArchitecture(process.arch));
}
