import { must } from "../base/assert.ts";
import { ClusterError, invalidArgument } from "../base/errors.ts";
import { familiarTag, parseReference } from "../image/reference.ts";
import type { BuildRequest, KeyedImage } from "../model/images/build-request.ts";
import { findForeignBuild } from "../model/images/foreign-builds.ts";
import { imageKey } from "../model/images/image-key.ts";
import { isSingleDigestKey } from "../model/images/single-digest-key.ts";
import { type Base, BaseImages, platformOf } from "./bases/base-images.ts";
import { configDocument, treeOfImage } from "./cache/tree.ts";
import {
  baseDiffersFromLastBuild,
  checkNoBaseDowngrade,
  currentImageOf,
  deployKeyOf,
  findEqual,
  findUnchanged,
  isImageBuiltByStack,
  markReleaseTags,
  type PreparedBuild,
  reuseKnownImage,
} from "./deploys/deploy-builds.ts";
import { planBuild } from "./dockerfile/plan-build.ts";
import { contextReads, patternsOf } from "./dockerfile/reads.ts";
import type { BuildDeps } from "./run/build-deps.ts";
import { checkSteps } from "./run/limited-builds.ts";
import { runStages } from "./run/run-stages.ts";

/**
 * Builds an image, adds it to the store, and returns its id. For a deploy, an image with the same inputs is reused.
 * Throws INVALID_ARGUMENT for an invalid request or Dockerfile, pull errors unchanged, and ABORTED when a step fails.
 */
export async function buildImage(deps: BuildDeps): Promise<string> {
  const { request, inputs, images } = deps;
  const { deploy, pull } = request;
  const tags = [...new Set(request.tags.map(checkedTag))];
  const baseImages = new BaseImages({
    ...deps,
    pull,
    login: inputs.login,
    differsFromLastBuild: (base) => baseDiffersFromLastBuild(base, request),
    isBuiltByStack: (name, id) => isImageBuiltByStack(name, id, deploy?.known),
  });
  // A damaged image is rebuilt, and that rebuild must not regress to an older base image either.
  const ifIntact = (image: KeyedImage | undefined) =>
    image && !images.isDamaged(imageKey(image.reference).digest) ? image : undefined;

  let build = await prepare(baseImages, deps);
  let reusable = ifIntact(await findUnchanged(build, deps));
  const mustBuild = reusable === undefined && !deploy?.isDryRun;
  if (mustBuild && build.bases.some(({ mayBeStale }) => mayBeStale)) {
    await baseImages.refresh();
    // Plan again, because a newer base image may have different ENV variables and ONBUILD triggers.
    build = await prepare(baseImages, deps);
    reusable = ifIntact(await findUnchanged(build, deps));
    if (reusable === undefined) checkNoBaseDowngrade(build, request);
  }
  // An image of an earlier deploy may have exactly the same inputs.
  reusable ??= ifIntact(findEqual(build, request));
  if (reusable === undefined && deploy?.isDryRun) {
    // A dry run builds nothing, so there is no image ID or architecture to report.
    const hasFormerKey = isSingleDigestKey(currentImageOf(request)?.key ?? "");
    deploy.onResult({ key: build.key, architecture: "", hasFormerKey });
    return "";
  }
  const id = await (reusable ? reuseKnownImage(reusable, deps) : runAndStore(build, tags, deps));
  if (deploy && !deploy.isDryRun) await markReleaseTags({ id, tags }, deploy, images);
  return id;
}

/** Plans the build with its base images, and fetches the files that it reads. */
async function prepare(baseImages: BaseImages, deps: BuildDeps): Promise<PreparedBuild> {
  const { request, inputs } = deps;
  const bases: Base[] = [];
  const plan = await planBuild(inputs.dockerfile, {
    target: request.target,
    buildArgs: request.buildArgs,
    labels: request.labels,
    // "" means this node's platform.
    buildPlatform: platformOf(""),
    targetPlatform: request.platform === "" ? undefined : platformOf(request.platform),
    contexts: new Map(Object.entries(request.contexts)),
    async resolveImage(name, platform) {
      const base = await baseImages.find(name, platform);
      checkBaseIsShared(base, request);
      bases.push(base);
      return base.image;
    },
  });
  // A user who may only deploy one stack is "limited".
  const isLimited = request.limitedTo !== undefined;
  checkSteps(plan, { isLimited, isRemapped: deps.runtime.remap !== undefined });
  // A single-digest key may hash the whole context, so checking it needs the files that no step reads too.
  const withRest = isSingleDigestKey(currentImageOf(request)?.key ?? "");
  for (const [name, reads] of contextReads(plan.stages))
    await inputs.folder(name, plan.contextPaths.get(name), {
      sources: reads.flatMap(patternsOf),
      withRest,
    });
  return { plan, bases, key: request.deploy ? await deployKeyOf(plan, bases, deps) : "" };
}

async function runAndStore(
  { plan, bases, key }: PreparedBuild,
  tags: readonly string[],
  deps: BuildDeps,
): Promise<string> {
  const { request, images, signal } = deps;
  for (const warning of plan.warnings) await deps.onOutput(`[Warning] ${warning}\n`);
  const trees = new Map(bases.map(({ image, layers }) => [image.id, treeOfImage(image, layers)]));
  const tree = await runStages(plan, trees, deps);
  deps.onStepsDone();
  const target = must(plan.stages.at(-1), "the target stage");
  request.deploy?.onResult({ key, architecture: target.platform.architecture });
  return await images.withContent(async ({ content }) => {
    // `imageId` is set if no step has changed the base image, which then only needs the new tags.
    const unchangedId = Object.keys(request.labels).length === 0 ? tree.imageId : undefined;
    const id = unchangedId ?? (await content.writeBytes(Buffer.from(configDocument(target, tree))));
    signal.throwIfAborted();
    return (await images.add({ id, layers: tree.layers, tags, digests: [] })).id;
  });
}

function checkBaseIsShared({ name, image }: Base, { foreignBuilds = [] }: BuildRequest): void {
  const [named] = name.split("@");
  const stack = findForeignBuild(foreignBuilds, `${named}@${image.id}`)?.stack;
  if (stack === undefined) return;
  throw new ClusterError(
    "PERMISSION_DENIED",
    `the image ${name} is a build of stack ${stack}, so using it needs the right "deploy=${stack}"`,
  );
}

function checkedTag(text: string): string {
  const reference = parseReference(text);
  if (reference.digest === undefined) return familiarTag(reference);
  throw invalidArgument("build tag cannot contain a digest");
}
