import type { ReleaseRequestJson } from "../../api/wire/release.ts";
import { inGoUnits } from "../../base/duration.ts";
import { privateContents } from "../../project/checkout/private-contents.ts";
import { scopedName } from "../../project/names.ts";
import {
  type BuildOverrides,
  inactiveImages,
  withoutBuilds,
} from "../../project/plan/build-flags.ts";
import {
  heldImageLines,
  upgradedOf,
  withRequestedUpgrades,
} from "../../project/plan/database-images.ts";
import { movedTagLines, neverPulledLines, withPullPeriods } from "../../project/plan/moved-tags.ts";
import { imageNameOf } from "../../project/plan/plan-builds.ts";
import { releaseContent } from "../../project/plan/release-request.ts";
import type { BuiltStack } from "../../project/plan/resolve-images.ts";
import type { StackService } from "../../project/schema/stack-model.ts";
import { type BuildOutcome, buildRecords } from "../../project/variables/recorded/build-records.ts";
import { droppedBuildArguments } from "../../project/variables/recorded/changed-sources.ts";
import { recordCheckout } from "../checkout/record-checkout.ts";
import { compareSources, composeFileNames } from "../checkout/source-findings.ts";
import { makePlan, readLogins } from "../plan/make-plan.ts";
import { withRetry } from "../retry-request.ts";
import { notice, warning } from "../session.ts";
import { authorizeDeploy } from "./authorize.ts";
import { buildImages } from "./build-images.ts";
import type { DeployContext } from "./context.ts";
import { prefetchStack, stopPrefetching } from "./prefetch.ts";
import type { DeployInputs } from "./read-inputs.ts";

/** Builds the images, and makes the plan and the request for its release. */
export async function planRelease(context: DeployContext, inputs: DeployInputs) {
  const { session, project, options } = context;
  const { stack } = project;
  const { resolveImage, expires } = options;
  const { compose, checkoutDeploy, chosen, running, buildInputs } = inputs;
  const { files, whole } = buildInputs;
  const inactive = inactiveImages(running, chosen.model, whole);
  const active = await provideImages(context, inputs);
  const built = { model: active.model, images: new Map([...inactive, ...active.images]) };
  const withFiles = files?.addTo(built.model) ?? built.model;
  const model = withRequestedUpgrades(stack, withFiles, options.services ?? []);
  const withDuePulls = withPullPeriods(stack, model, running.releases, {
    nowMs: session.now(),
    resolvesTags: resolveImage === "always",
  });
  prefetchStack(session, project);
  const plan = await withRetry(session, () =>
    makePlan(session, stack, withDuePulls.model, resolveImage, built.images),
  );
  const recentServices = stopPrefetching(session, stack);
  const lines = [
    ...(files?.messages ?? []),
    ...movedTagLines(plan.services, built.images),
    ...heldImageLines(stack, model, plan.heldImages ?? [], project.chosenBy),
    ...neverPulledLines(stack, plan.services, built),
  ];
  for (const line of options.quiet ? [] : lines) session.emit(notice(line));
  for (const text of plan.warnings) session.emit(warning(text));
  for (const path of checkoutDeploy?.unusedDrops ?? [])
    session.emit(warning(`--drop-file ${path}: no mounted folder or build keeps such a file`));
  const logins = options.withRegistryAuth ? await readLogins(built) : undefined;
  const request = {
    ...releaseContent(stack, plan, built, logins),
    ...(await recordSources(context, inputs, built, withDuePulls.pulledAt)),
    Prune: inputs.prune,
    Untouched: [...compose.untouched, ...chosen.untouched],
    Revision: compose.revision,
    ...(expires && { Expires: inGoUnits(expires) }),
    ...(options.ignoreTraffic && { IgnoreTraffic: true }),
    ...(options.renewAnonVolumes && { RenewVolumes: true, Dependencies: dependenciesOf(inputs) }),
    ...upgradedOf(stack, withDuePulls.model),
  };
  return { plan, request, built, recentServices };
}

function skipsBuilds({ project, options }: DeployContext): boolean {
  return options.build === false || project.draft !== undefined;
}

async function provideImages(
  context: DeployContext,
  { running, chosen: { model }, buildInputs }: DeployInputs,
): Promise<BuiltStack> {
  const { session, project, options } = context;
  if (skipsBuilds(context)) {
    const advice = project.draft && "run `skep deploy` in the project's folder, which builds it";
    const { adminWarnings, ...built } = withoutBuilds(running, model, buildInputs.whole, advice);
    if ((await context.rights).includes("admin"))
      for (const text of adminWarnings) session.emit(warning(text));
    return built;
  }
  const reusable = await authorizeDeploy(context, running, model, buildInputs);
  return await buildImages(session, running.stack, model, options, { ...buildInputs, reusable });
}

// The services that are deployed only because the named ones depend on them.
function dependenciesOf({ running, chosen, targets }: DeployInputs): string[] {
  return chosen.model.services
    .filter(({ name }) => !targets.some((target) => target.name === name))
    .map(({ name }) => scopedName(running.stack, name));
}

// Returns what the release records about its sources. Also adds findings where they differ from the last deploy.
async function recordSources(
  context: DeployContext,
  { compose: { redeploy, inputs, secretVersions }, checkoutDeploy, targets, commit }: DeployInputs,
  built: BuiltStack,
  pulledAt: Record<string, string>,
): Promise<Pick<ReleaseRequestJson, "Files" | "Inputs" | "Place" | "CheckoutFacts" | "GitCommit">> {
  const { project, options } = context;
  const builds = {
    ...buildOutcomeOf(project.stack, built, targets, {
      ...options.buildOverrides,
      isSkipped: skipsBuilds(context),
    }),
    secretVersions,
  };
  const recorded = {
    ...(inputs && { Inputs: { ...inputs, Builds: buildRecords(redeploy, builds) } }),
  };
  if (checkoutDeploy === undefined) return recorded;
  const { findings, unreadFiles } = compareSources(project, checkoutDeploy, redeploy, [
    ...builds.buildArgsByService.keys(),
    ...builds.skippedServices,
  ]);
  checkoutDeploy.findings.push(...findings, ...droppedBuildArguments(redeploy, builds));
  const own = privateContents(project.stack, built.model, checkoutDeploy.checkout, process.env);
  return {
    ...recorded,
    ...(await recordCheckout(checkoutDeploy, pulledAt, unreadFiles, own)),
    Files: composeFileNames(project),
    GitCommit: (await commit) ?? "",
  };
}

/**
 * Lists the services whose build was skipped because of `--no-build`. Maps all others, even those without a build, to
 * the names of their `--build-arg` flags. `targets` are the services that the flags apply to.
 */
function buildOutcomeOf(
  stack: string,
  { model, images }: BuiltStack,
  targets: readonly StackService[],
  { args = {}, isSkipped }: BuildOverrides & { readonly isSkipped: boolean },
): Pick<BuildOutcome, "buildArgsByService" | "skippedServices"> {
  const targetImages = targets.map((target) => imageNameOf(stack, target));
  const buildArgsByService = new Map<string, string[]>();
  const skippedServices: string[] = [];
  for (const { name, fields } of model.services) {
    const fullName = scopedName(stack, name);
    const { image = "" } = fields;
    const comesFromBuild = images.has(image);
    const getsBuildArgs = comesFromBuild && targetImages.includes(image);
    if (isSkipped && comesFromBuild) skippedServices.push(fullName);
    else buildArgsByService.set(fullName, getsBuildArgs ? Object.keys(args) : []);
  }
  return { buildArgsByService, skippedServices };
}
