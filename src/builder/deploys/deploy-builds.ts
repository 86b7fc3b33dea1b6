import { failedPrecondition, isClusterError } from "../../base/errors.ts";
import type { FreshBuild } from "../../image/fresh-builds.ts";
import type { ImageStore } from "../../image/image-store.ts";
import { originOf } from "../../image/peers/tag-origin.ts";
import { withReleaseTag } from "../../image/spare-images.ts";
import type { BuildRequest, DeployBuild, KeyedImage } from "../../model/images/build-request.ts";
import { imageKey } from "../../model/images/image-key.ts";
import { platformText } from "../../model/images/image-platform.ts";
import { isSingleDigestKey } from "../../model/images/single-digest-key.ts";
import { type Base, type FindInSwarm, platformOf } from "../bases/base-images.ts";
import type { BuildInputs } from "../context/build-inputs.ts";
import type { BuildPlan } from "../dockerfile/plan.ts";
import { contextReads, hasRemoteSource } from "../dockerfile/reads.ts";
import { digestRead, type FileOperations } from "../files/file-operations.ts";
import { buildKeyOf, compareBase, isSameIgnoringPulledBases } from "./build-key.ts";
import { basesOfSingleDigestKey } from "./migrations/single-digest-key.ts";

type DeployImages = Pick<ImageStore, "storedImages" | "find" | "tag" | "update" | "maintenance">;

export interface DeployDeps {
  readonly request: BuildRequest;
  readonly inputs: BuildInputs;
  readonly files: FileOperations;
  readonly images: DeployImages;
  readonly findInSwarm: FindInSwarm;
  readonly signal: AbortSignal;
}

/** A build whose contexts are on the node. */
export interface PreparedBuild {
  readonly plan: BuildPlan;
  readonly bases: readonly Base[];
  /** The build key. Empty if the build is not for a deploy, or its inputs cannot all be known in advance. */
  readonly key: string;
}

/**
 * Computes the build key: a hash of the settings, the Dockerfile, the base images and the files that the steps read.
 */
export async function deployKeyOf(
  { stages }: BuildPlan,
  bases: readonly Base[],
  { request, inputs, files }: Pick<DeployDeps, "request" | "inputs" | "files">,
): Promise<string> {
  if (stages.some(({ steps }) => steps.some(hasRemoteSource))) return "";
  const digests: string[] = [];
  for (const [name, reads] of contextReads(stages)) {
    const { path: folder, digestsFile } = await inputs.folder(name);
    try {
      for (const read of reads)
        digests.push(await digestRead(files, read, { folder, digestsFile, isContext: true }));
    } catch (error) {
      // Let the step itself fail, because its error includes the Dockerfile line.
      if (isClusterError(error, "NOT_FOUND", "INVALID_ARGUMENT")) return "";
      throw error;
    }
  }
  const { target, buildArgs, labels, networkMode, extraHosts } = request;
  const maps = [buildArgs, labels].map((map) => Object.entries(map).sort());
  const settings = [
    target,
    platformText(platformOf(request.platform)),
    maps,
    networkMode,
    extraHosts,
  ];
  return buildKeyOf([inputs.dockerfile, settings, bases.map(({ name }) => name), digests], bases);
}

/**
 * The stack's current image for the first of the build's tags that has one. `deploy.known` lists the images that the
 * stack's releases (earlier deploys) have built, newest first.
 */
export function currentImageOf({ deploy, tags }: BuildRequest): KeyedImage | undefined {
  return tags.flatMap((tag) => deploy?.known.find(hasTag(tag)) ?? [])[0];
}

/** Returns the stack's current image if its inputs are unchanged. A moved base tag is a change only with `--pull`. */
export async function findUnchanged(
  build: PreparedBuild,
  deps: DeployDeps,
): Promise<KeyedImage | undefined> {
  const { key, bases } = build;
  const { request } = deps;
  const current = currentImageOf(request);
  if (current === undefined || key === "" || request.noCache) return undefined;
  if (isSingleDigestKey(current.key)) {
    const builtOn = await basesOfSingleDigestKey(current, build, deps);
    return builtOn && { ...current, key: await deployKeyOf(build.plan, builtOn, deps) };
  }
  const ignorableBases = request.pull ? [] : bases;
  return isSameIgnoringPulledBases(current.key, key, ignorableBases) ? current : undefined;
}

/** Finds an image with exactly this build key in any retained release of the stack. */
export function findEqual(
  { key }: PreparedBuild,
  { deploy, noCache }: BuildRequest,
): KeyedImage | undefined {
  return key === "" || noCache ? undefined : deploy?.known.find((image) => image.key === key);
}

/**
 * Whether the stack's last build used a different image under this base's name. Tags that the stack builds itself are
 * exempt, because `reuseKnownImage` keeps them up to date.
 */
export function baseDiffersFromLastBuild(base: Base, { deploy }: BuildRequest): boolean {
  const { known = [] } = deploy ?? {};
  const latest = known.map(({ key }) => compareBase(base, [key])).find(Boolean) ?? "same";
  return latest !== "same" && !known.some(hasTag(base.name));
}

/** Whether the stack itself built the image `id` under this name. */
export function isImageBuiltByStack(
  name: string,
  id: string,
  known: readonly KeyedImage[] = [],
): boolean {
  return known.filter(hasTag(name)).some(({ reference }) => imageKey(reference).digest === id);
}

/** Throws FAILED_PRECONDITION if a base that its registry has not confirmed is older than the one used last time. */
export function checkNoBaseDowngrade({ bases }: PreparedBuild, request: BuildRequest): void {
  // If every deploy uses a new tag, the image's predecessor is unknown, so compare with all of the stack's images.
  const current = currentImageOf(request);
  const keys = (current ? [current] : (request.deploy?.known ?? [])).map(({ key }) => key);
  const old = bases.find((base) => base.mayBeStale && compareBase(base, keys) === "not newer");
  if (old === undefined) return;
  throw failedPrecondition(
    `the stack was built on a later ${old.name} than this node has, and the registry has not delivered it; try again, or deploy through the manager that built last`,
  );
}

/** Uses an earlier release's image as the build's result, and returns its id. Tags the image if this node has it. */
export async function reuseKnownImage(
  known: KeyedImage,
  { request, images, findInSwarm, signal }: DeployDeps,
): Promise<string> {
  const { deploy, tags } = request;
  const id = imageKey(known.reference).digest;
  for (const tag of deploy?.isDryRun ? [] : tags) {
    const tagged = images.find(tag);
    if (tagged?.id === id) continue;
    // Fetch the image so that the tag can move. Otherwise a service that uses the tag as its base would get a stale
    // image.
    if (tagged !== undefined && known.architecture === platformOf("").architecture)
      await findInSwarm(known.reference, false, signal);
    if (images.find(id) !== undefined) await images.tag(id, tag);
  }
  deploy?.onResult(known);
  return id;
}

/**
 * Marks a deploy's tags as owned by its releases, so that the image is garbage collected with them despite the tags.
 */
export async function markReleaseTags(
  built: FreshBuild,
  { stack, known }: DeployBuild,
  images: DeployImages,
): Promise<void> {
  const earlier = known.map(({ reference }) => imageKey(reference));
  // Protect a new image from garbage collection until the deploy's release refers to it.
  if (!earlier.some(({ digest }) => digest === built.id)) images.maintenance.fresh.add(built);
  const builtTags = built.tags.map((tag) => ({ tag, digest: built.id }));
  // Include earlier images, whose stored tags may lack the mark.
  for (const { tag, digest } of [...builtTags, ...earlier]) {
    const local = images.storedImages().find((image) => image.id === digest);
    if (!local?.tags.includes(tag)) continue;
    const { kind, isForRelease } = originOf(local, tag);
    // "made" means that the tag was created on this node, not pulled or copied.
    if (kind === "made" && !isForRelease)
      await images.update(digest, (image) => withReleaseTag(image, tag, stack));
  }
}

function hasTag(name: string): (image: KeyedImage) => boolean {
  return ({ reference }) => imageKey(reference.split("@")[0] ?? "").tag === imageKey(name).tag;
}
