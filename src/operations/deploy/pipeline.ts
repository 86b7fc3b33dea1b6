import type {
  ReleaseCreatedJson,
  ReleaseJson,
  ReleaseRequestJson,
} from "../../api/wire/release.ts";
import { normalizeArchitecture } from "../../base/architectures.ts";
import { inGoUnits } from "../../base/duration.ts";
import type { DiffSession } from "../../cli/deploy/diff-json.ts";
import type { ReleaseFlags } from "../../cli/deploy/release-flags.ts";
import { releaseSession } from "../../cli/deploy/show-release.ts";
import { keptFileLines } from "../../cli/output/kept-files.ts";
import { openProject, type Project, type ProjectFlags } from "../../cli/project/open-project.ts";
import type { Session } from "../../cli/session.ts";
import { privateContents } from "../../project/checkout/private-contents.ts";
import { pruneModeOf } from "../../project/load/locate-project.ts";
import { scopedName } from "../../project/names.ts";
import type { BuildOverrides } from "../../project/plan/build-flags.ts";
import {
  inactiveImages,
  withBuildOverrides,
  withoutBuilds,
} from "../../project/plan/build-flags.ts";
import { checkSameProject } from "../../project/plan/check-project.ts";
import { chooseServices, targetServices } from "../../project/plan/choose-services.ts";
import {
  heldImageLines,
  upgradedOf,
  withRequestedUpgrades,
} from "../../project/plan/database-images.ts";
import { movedTagLines, neverPulledLines, withPullPeriods } from "../../project/plan/moved-tags.ts";
import { releaseContent } from "../../project/plan/release-request.ts";
import type { BuiltStack, ResolveImage } from "../../project/plan/resolve-images.ts";
import { type BuiltImage, resolveChoices } from "../../project/plan/resolve-images.ts";
import { parseChoice } from "../../project/values/values.ts";
import { buildRecords } from "../../project/variables/recorded/build-records.ts";
import { droppedBuildArguments } from "../../project/variables/recorded/changed-sources.ts";
import { BuildFiles } from "../checkout/build-files.ts";
import { beginCheckoutDeploy } from "../checkout/open-checkout.ts";
import { checkDuplicateStack, recordCheckout } from "../checkout/record-checkout.ts";
import { compareSources, composeFileNames } from "../checkout/source-findings.ts";
import { type GuardFlags, undoGuard } from "../checkout/undo-guard.ts";
import { makePlan, readLogins } from "../plan/make-plan.ts";
import { convertProjectMounts } from "../plan/place-folders.ts";
import { gitCommitOf, identifyProjectFolder } from "../project/git-commit.ts";
import { loadProject, type UpFlags } from "../project/load-project.ts";
import { awaitSubmitted } from "../releases/await-submitted.ts";
import { parseWaitTimeout, retryIfStackChanged, submitRelease } from "../releases/submit.ts";
import { withRetry } from "../retry-request.ts";
import { checkExpiry, checkLifetime, expiryText } from "../stacks/expiries.ts";
import { createRelease, listReleases, throwIfReleaseInProgress } from "../stacks/release-calls.ts";
import { listStackServices } from "../stacks/stack-state.ts";
import {
  authorizeDeploy,
  type DeployAuthContext,
  explainRefusal,
  readRights,
} from "./authorize.ts";
import { type BuildFlags, buildImages } from "./build-images.ts";
import { printCluster } from "./first-deploy.ts";
import { prefetchStack, stopPrefetching } from "./prefetch.ts";
import { previewModel } from "./preview-model.ts";
import type { TargetFlags } from "./service-flags.ts";
import { buildOutcomeOf, buildOverridesOf, renewalOf } from "./service-flags.ts";

export interface DeployFlags
  extends GuardFlags,
    ReleaseFlags,
    BuildFlags,
    TargetFlags,
    ProjectFlags,
    UpFlags {
  readonly composeFile?: readonly string[];
  readonly expires?: string;
  readonly resolveImage: string;
  readonly ignoreTraffic?: boolean;
  /** False for `--no-build`. */
  readonly build?: boolean;
  readonly withRegistryAuth?: boolean;
}

/** The context shared by all steps of a deploy. */
interface DeployContext extends DeployAuthContext {
  readonly session: DiffSession;
  readonly flags: DeployFlags;
  readonly project: Project;
  /** The services named on the command line. Empty means all. */
  readonly named: readonly string[];
  readonly resolveImage: ResolveImage;
  readonly overrides: BuildOverrides;
}

type DeployInputs = Awaited<ReturnType<typeof readInputs>>;

/** Runs `skep deploy`, and as a dry run `skep stack diff`. */
export async function deploy(
  session: DiffSession,
  flags: DeployFlags,
  named: readonly string[] = [],
): Promise<void> {
  session.setUnfinished?.("nothing was deployed");
  const context = await openDeploy(session, flags, named);
  await retryIfStackChanged(session, context.project.stack, () => runSteps(context)).catch(
    (error: unknown) => explainRefusal(context, context.project, named, error),
  );
}

/**
 * Resolves with the leader's dry run of a deploy, and prints nothing. `hasOtherSources` is true if the compose files or
 * variable sources differ from those of the last deploy.
 */
export async function dryRunDeploy(
  session: Session,
  flags: DeployFlags,
  named: readonly string[],
): Promise<{ readonly release: ReleaseJson; readonly hasOtherSources: boolean }> {
  const silent = { ...session, print() {}, warn() {} };
  const context = await openDeploy(
    silent,
    { ...flags, dryRun: true, yes: true, quiet: true },
    named,
  );
  const inputs = await readInputs(context);
  const { request } = await planRelease(context, inputs, await provideImages(context, inputs));
  const { Release, Findings = [] } = await createRelease(silent, context.project.stack, request, {
    isDryRun: true,
  });
  const { findings, releases } = inputs.checkoutDeploy;
  const lastFiles = releases.find(({ State }) => State === "deployed")?.Files ?? [];
  const hasOtherSources =
    (lastFiles.length > 0 && lastFiles.join() !== request.Files?.join()) ||
    Findings.some(({ Kind }) => Kind === "file") ||
    findings.some(({ kind }) => ["sources", "variable", "values"].includes(kind));
  return { release: Release, hasOtherSources };
}

async function openDeploy(
  session: DiffSession,
  flags: DeployFlags,
  named: readonly string[],
): Promise<DeployContext> {
  checkLifetime(flags.expires);
  parseWaitTimeout(flags);
  const resolveImage = parseChoice("--resolve-image", flags.resolveImage, resolveChoices);
  const overrides = buildOverridesOf(flags);
  const project = await openProject(projectFlagsOf(flags));
  return { session, flags, project, named, resolveImage, overrides, rights: readRights(session) };
}

async function runSteps(context: DeployContext): Promise<void> {
  const { session, flags } = context;
  const { stack } = context.project;
  const inputs = await readInputs(context);
  const { checkoutDeploy } = inputs;
  const built = await provideImages(context, inputs);
  const planned = await planRelease(context, inputs, built);
  const guard = undoGuard(checkoutDeploy, built.model);
  const created = await submitRelease(
    releaseSession(session, flags),
    stack,
    planned.request,
    flags,
    { guard },
  );
  if (!flags.dryRun) await checkoutDeploy.sentFiles?.save();
  await awaitOutcome(context, created, planned, built);
}

// Reads the local project and the stack's current state in the cluster.
async function readInputs({ session, flags, project, named, overrides }: DeployContext) {
  const { stack, folder, unreadOverride } = project;
  if (flags.expires) await checkExpiry(session, stack, flags.expires);
  prefetchStack(session, stack); // After checkExpiry, which may wait for the stack's removal.
  const compose = await loadProject(session, project, flags, named);
  const { warnings, lines, preview } = compose;
  // `kind` is set only for a preview stack, a separate copy of the project.
  const model = preview.kind ? await previewModel(stack, compose.model) : compose.model;
  printLines(session, flags, lines);
  for (const warning of warnings) session.warn(warning);
  if (unreadOverride)
    session.warn(
      `${unreadOverride} is not read; name both files with -f if it is meant for the cluster`,
    );
  const commit = gitCommitOf(folder);
  const releases = await listReleases(session, stack);
  // The leader checks that too, but only after the builds.
  throwIfReleaseInProgress(releases);
  const [Place, services] = await Promise.all([
    identifyProjectFolder(folder),
    listStackServices(session, stack),
  ]);
  const running = { stack, services, releases };
  const namesake = project.isNamedByFolder ? checkSameProject(running, model, Place) : {};
  if (namesake.warning) session.warn(namesake.warning);
  if (!flags.quiet && !releases.some(({ State }) => State === "deployed"))
    await printCluster(session, stack);
  const parallelMax = Number(compose.setting("COMPOSE_PARALLEL_LIMIT") ?? 0);
  const checkoutDeploy = beginCheckoutDeploy(project, Place, releases, preview, flags.dropFile);
  if (namesake.finding) checkoutDeploy.findings.push(namesake.finding);
  const [withMounts, files] = await Promise.all([
    convertProjectMounts(session, stack, model, { ...flags, checkoutDeploy }),
    BuildFiles.open(session, stack, checkoutDeploy),
    checkDuplicateStack(session, project, { ...running, model }, checkoutDeploy, flags),
  ]);
  const Prune = pruneModeOf(flags, compose.setting);
  const targets = targetServices(stack, withMounts, named);
  const fullModel = withBuildOverrides(stack, withMounts, targets, overrides);
  const chosen = chooseServices(running, fullModel, named, {
    isPruning: Prune === "all",
    withDependencies: flags.deps ?? true,
  });
  const dependencies = chosen.model.services
    .filter(({ name }) => !targets.some((target) => target.name === name))
    .map(({ name }) => scopedName(stack, name));
  return {
    compose,
    targets,
    volumeRenewal: renewalOf(flags, dependencies),
    running,
    checkoutDeploy,
    chosen,
    commit,
    Prune,
    buildOptions: { parallelMax, whole: fullModel, files },
  };
}

async function provideImages(context: DeployContext, inputs: DeployInputs): Promise<BuiltStack> {
  const inactive = inactiveImages(inputs.running, inputs.chosen.model, inputs.buildOptions.whole);
  const { model, images } = await provideActiveImages(context, inputs);
  return { model, images: new Map([...inactive, ...images]) };
}

async function provideActiveImages(
  context: DeployContext,
  { running, chosen, buildOptions }: DeployInputs,
): Promise<BuiltStack> {
  const { session, flags } = context;
  if (flags.build === false) {
    const { adminWarnings, ...built } = withoutBuilds(running, chosen.model, buildOptions.whole);
    if ((await context.rights).includes("admin"))
      for (const text of adminWarnings) session.warn(text);
    return built;
  }
  const reusable = await authorizeDeploy(context, running, chosen.model, buildOptions);
  return await buildImages(session, running.stack, chosen.model, flags, {
    ...buildOptions,
    reusable,
  });
}

// Returns what the release records about its sources. Also adds findings where they differ from the last deploy.
async function recordSources(
  { flags, overrides, project }: DeployContext,
  { compose: { redeploy, inputs, secretVersions }, checkoutDeploy, targets }: DeployInputs,
  built: BuiltStack,
  pulledAt: Record<string, string>,
): Promise<Pick<ReleaseRequestJson, "Files" | "Inputs" | "Place" | "CheckoutFacts">> {
  const builds = {
    ...buildOutcomeOf(project.stack, built, targets, {
      ...overrides,
      isSkipped: flags.build === false,
    }),
    secretVersions,
  };
  const { findings, unreadFiles } = compareSources(project, checkoutDeploy, redeploy, [
    ...builds.buildArgsByService.keys(),
    ...builds.skippedServices,
  ]);
  checkoutDeploy.findings.push(...findings, ...droppedBuildArguments(redeploy, builds));
  const own = privateContents(project.stack, built.model, checkoutDeploy.checkout, process.env);
  return {
    ...(await recordCheckout(checkoutDeploy, pulledAt, unreadFiles, own)),
    Files: composeFileNames(project),
    ...(inputs && { Inputs: { ...inputs, Builds: buildRecords(redeploy, builds) } }),
  };
}

async function planRelease(context: DeployContext, inputs: DeployInputs, built: BuiltStack) {
  const { session, flags, named, resolveImage } = context;
  const { compose, checkoutDeploy, chosen, commit, Prune, volumeRenewal } = inputs;
  const { stack } = context.project;
  const { files } = inputs.buildOptions;
  const model = withRequestedUpgrades(stack, files.addTo(built.model), named);
  const withDuePulls = withPullPeriods(stack, model, checkoutDeploy.releases, {
    nowMs: session.now(),
    resolvesTags: resolveImage === "always",
  });
  prefetchStack(session, stack);
  const plan = await withRetry(session, () =>
    makePlan(session, stack, withDuePulls.model, resolveImage, built.images),
  );
  const recentServices = stopPrefetching(session, stack);
  printLines(session, flags, [
    ...files.messages,
    ...movedTagLines(plan.services, built.images),
    ...heldImageLines(stack, model, plan.heldImages ?? [], projectFlagsOf(flags)),
    ...neverPulledLines(stack, plan.services, built),
  ]);
  for (const warning of plan.warnings) session.warn(warning);
  for (const path of checkoutDeploy.unusedDrops)
    session.warn(`--drop-file ${path}: no mounted folder or build keeps such a file`);
  const logins = flags.withRegistryAuth ? await readLogins(built) : undefined;
  const request = {
    ...releaseContent(stack, plan, built, logins),
    GitCommit: await commit,
    ...(await recordSources(context, inputs, built, withDuePulls.pulledAt)),
    Prune,
    Untouched: [...compose.untouched, ...chosen.untouched],
    Revision: compose.revision,
    ...(flags.expires && { Expires: inGoUnits(flags.expires) }),
    ...(flags.ignoreTraffic && { IgnoreTraffic: true }),
    ...volumeRenewal,
    ...upgradedOf(stack, withDuePulls.model),
  };
  return { plan, request, recentServices };
}

async function awaitOutcome(
  { session, flags, project: { stack } }: DeployContext,
  created: ReleaseCreatedJson,
  { plan, request, recentServices }: Awaited<ReturnType<typeof planRelease>>,
  built: BuiltStack,
): Promise<void> {
  for (const line of keptFileLines(created.KeptFiles, plan)) session.print(line);
  if (flags.expires && !flags.dryRun) session.print(expiryText(stack, flags.expires));
  if (!created.Unchanged) await warnOfArchitectures(session, built.images);
  const outcome = { plan, untouched: request.Untouched, recentServices: await recentServices };
  const { state } = await awaitSubmitted(releaseSession(session, flags), created, flags, outcome);
  if (state === "serving") await printRoutes(session, stack);
}

function projectFlagsOf(flags: DeployFlags): ProjectFlags {
  return { ...flags, file: [...(flags.file ?? []), ...(flags.composeFile ?? [])] };
}

function printLines(session: Session, { quiet }: DeployFlags, lines: readonly string[]): void {
  for (const line of quiet ? [] : lines) session.print(line);
}

async function warnOfArchitectures(
  session: Session,
  images: ReadonlyMap<string, BuiltImage>,
): Promise<void> {
  if (images.size === 0) return;
  const nodes = await session.client.nodes.list().catch(() => []);

  const nodeArchitectures = nodes
    .map(({ Description }) => Description.Platform?.Architecture ?? "")
    .filter(Boolean);
  for (const [name, { architecture }] of images) {
    if (
      architecture === "" ||
      nodeArchitectures.every((arch) => normalizeArchitecture(arch) === architecture)
    )
      continue;
    session.warn(`the image ${name} is built for ${architecture}, so it runs only on such nodes`);
  }
}

// Best effort: the release has already succeeded.
async function printRoutes(session: Session, stack: string): Promise<void> {
  const list = await session.client.routes.list().catch(() => undefined);
  const routes = list?.Routes.filter(({ Stack }) => Stack === stack) ?? [];
  for (const { Host, Path, ServiceName, Options, Maintenance } of routes) {
    const target =
      Options.find((option) => option.startsWith("redirect="))?.replace("=", " to ") ?? ServiceName;
    session.print(`https://${Host}${Path} -> ${target}${Maintenance ? " (in maintenance)" : ""}`);
  }
  if (routes.length > 0) for (const warning of list?.Warnings ?? []) session.warn(warning);
}
