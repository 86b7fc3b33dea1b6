import { ClusterError } from "../../base/errors.ts";
import type { Image, OnProgress } from "../../image/image.ts";
import type { StoredImage, StoredLayer } from "../../image/image-index.ts";
import type { ImageStore } from "../../image/image-store.ts";
import { goArchitecture } from "../../image/parse-image-config.ts";
import { isDigest, parseReference } from "../../image/reference.ts";
import type { BuildRequest, BuildSource, OnBuildOutput } from "../../model/images/build-request.ts";
import {
  type Platform,
  parsePlatformText,
  platformText,
} from "../../model/images/image-platform.ts";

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

/** Finds or pulls an image that a Dockerfile names. `platform` is undefined if any one will do. */
export async function resolveImage(
  name: string,
  wanted: { readonly platform: Platform | undefined; readonly pull: boolean },
  deps: BaseImageDeps,
): Promise<BaseImage> {
  const inSwarm = await deps.findInSwarm(name, wanted.pull, deps.signal);
  const platform = wanted.platform === undefined ? "" : platformText(wanted.platform);
  const image =
    inSwarm === mustPull
      ? await findOrPull(name, { platform, pull: true }, deps)
      : await findOrPull(inSwarm ?? name, { platform, pull: wanted.pull }, deps);
  return { image, layers: deps.hold(image.id).layers };
}

async function findOrPull(
  name: string,
  { platform, pull }: Pick<BuildRequest, "platform" | "pull">,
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

/** "" is the platform of this node. Throws INVALID_ARGUMENT. */
export function platformOf(text: string): Platform {
  return parsePlatformText(text, goArchitecture(process.arch));
}
