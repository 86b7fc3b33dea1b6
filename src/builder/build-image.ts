import { must } from "../base/assert.ts";
import { ClusterError } from "../base/errors.ts";
import { familiarTag, parseReference } from "../image/reference.ts";
import { platformOf, resolveImage } from "./bases/base-images.ts";
import { configDocument, type Tree, treeOfImage } from "./cache/tree.ts";
import { buildKeyOf, markReleaseTags, takeKnownImage } from "./deploys/deploy-builds.ts";
import type { BuildPlan } from "./dockerfile/plan.ts";
import { planBuild } from "./dockerfile/plan-build.ts";
import type { BuildDeps } from "./run/build-deps.ts";
import { checkSteps } from "./run/limited-builds.ts";
import { runStages } from "./run/run-stages.ts";

/**
 * Builds an image, adds it to the store, and returns its id. Before the first step, it throws INVALID_ARGUMENT for a
 * wrong request or Dockerfile, and the errors of a pull. Later it throws ABORTED when a step fails.
 */
export async function buildImage(deps: BuildDeps): Promise<string> {
  const { request, inputs, images, signal } = deps;
  const tags = [...new Set(request.tags.map(checkedTag))];
  const { plan, bases } = await planWithBases(deps);
  const isLimited = request.limitedTo !== undefined;
  checkSteps(plan, { isLimited, isRemapped: deps.runtime.remap !== undefined });
  for (const [name, paths] of plan.contextPaths) await inputs.folder(name, paths);

  const { deploy } = request;
  const key = deploy ? await buildKeyOf(request, plan, inputs) : "";
  if (deploy) {
    const knownId = await takeKnownImage(deploy, request.noCache ? "" : key, tags, images);
    if (knownId !== "" || deploy.isDryRun) return knownId;
    await markReleaseTags(deploy, images);
  }

  for (const warning of plan.warnings) await deps.onOutput(`[Warning] ${warning}\n`);
  const tree = await runStages(plan, bases, deps);
  deps.onStepsDone();
  const target = must(plan.stages.at(-1), "the target stage");
  deploy?.onResult({ key, architecture: target.platform.architecture });
  return await images.withContent(async ({ content }) => {
    const unchangedId = Object.keys(request.labels).length === 0 ? tree.imageId : undefined;
    const id = unchangedId ?? (await content.writeBytes(Buffer.from(configDocument(target, tree))));
    signal.throwIfAborted();
    return (await images.add({ id, layers: tree.layers, tags, digests: [] })).id;
  });
}

async function planWithBases(
  deps: BuildDeps,
): Promise<{ plan: BuildPlan; bases: Map<string, Tree> }> {
  const { request, inputs, images, ended } = deps;
  const hold = (id: string) => images.hold(id, ended);
  const bases = new Map<string, Tree>();
  const plan = await planBuild(inputs.dockerfile, {
    target: request.target,
    buildArgs: request.buildArgs,
    labels: request.labels,
    buildPlatform: platformOf(""),
    targetPlatform: request.platform === "" ? undefined : platformOf(request.platform),
    contexts: new Map(Object.entries(request.contexts)),
    async resolveImage(name, platform) {
      const baseDeps = { ...deps, hold, login: inputs.login };
      const { image, layers } = await resolveImage(
        name,
        { platform, pull: request.pull },
        baseDeps,
      );
      bases.set(image.id, treeOfImage(image, layers));
      return image;
    },
  });
  return { plan, bases };
}

function checkedTag(text: string): string {
  const reference = parseReference(text);
  if (reference.digest === undefined) return familiarTag(reference);
  throw new ClusterError("INVALID_ARGUMENT", "build tag cannot contain a digest");
}
