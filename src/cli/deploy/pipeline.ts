import { firstVersion } from "../../api/syntax/older-versions/first-versions.ts";
import type {
  ReleaseCreatedJson,
  ReleaseJson,
  ReleaseRequestJson,
} from "../../api/wire/release.ts";
import { normalizeArchitecture } from "../../base/architectures.ts";
import { inGoUnits } from "../../base/duration.ts";
import { requireFeature } from "../../client/connection/daemon-features.ts";
import { pruneOf } from "../../project/load/locate-project.ts";
import { scopedName } from "../../project/names.ts";
import type { BuildOverrides } from "../../project/plan/build-flags.ts";
import { withBuildOverrides, withoutBuilds } from "../../project/plan/build-flags.ts";
import { checkSameProject } from "../../project/plan/check-project.ts";
import { chooseServices, targetServices } from "../../project/plan/choose-services.ts";
import { heldImageLines, withRequestedUpgrades } from "../../project/plan/database-images.ts";
import { movedTagLines, neverPulledLines, withPullPeriods } from "../../project/plan/moved-tags.ts";
import { releaseContent } from "../../project/plan/release-request.ts";
import type { BuiltStack, ResolveImage } from "../../project/plan/resolve-images.ts";
import { type BuiltImage, resolveChoices } from "../../project/plan/resolve-images.ts";
import { parseChoice } from "../../project/values/values.ts";
import { buildRecords } from "../../project/variables/recorded/build-records.ts";
import { droppedBuildArguments } from "../../project/variables/recorded/changed-sources.ts";
import { BuildFiles } from "../checkout/build-files.ts";
import { envFindings } from "../checkout/env-findings.ts";
import { openTurn } from "../checkout/open-checkout.ts";
import { noteSecondStack, recordTurn } from "../checkout/record-turn.ts";
import { composeFileNames, sourceFindings } from "../checkout/source-findings.ts";
import { type GuardFlags, undoGuard } from "../checkout/undo-guard.ts";
import { patiently } from "../patiently.ts";
import { makePlan, readLogins } from "../plan/make-plan.ts";
import { placeFolders } from "../plan/place-folders.ts";
import { gitCommitOf, placeOf } from "../project/git-commit.ts";
import { openProject, type Project, type ProjectFlags } from "../project/open-project.ts";
import { readUp, type UpFlags } from "../project/read-up.ts";
import type { Session } from "../session.ts";
import { checkExpiry, checkLifetime, expiryText } from "../stacks/expiries.ts";
import { checkNoneUnderWay, createRelease, listReleases } from "../stacks/release-calls.ts";
import { servicesOf } from "../stacks/stack-state.ts";
import { checkEncrypted } from "../swarm/swarm-networks.ts";
import { type Applicant, authorise, explainRefusal, readRights } from "./authorise.ts";
import { type BuildFlags, buildImages } from "./build-images.ts";
import type { DiffSession } from "./diff-json.ts";
import { printCluster } from "./first-deploy.ts";
import { previewModel } from "./preview-model.ts";
import { endReadingAhead, readAhead } from "./read-ahead.ts";
import type { TargetFlags } from "./service-flags.ts";
import { buildOutcomeOf, buildOverridesOf, renewalOf } from "./service-flags.ts";
import { carryOut, type ReleaseFlags, replanning, submit, timeoutOf } from "./submit.ts";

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

/** What the steps of one deploy share. */
interface Deploy extends Applicant {
  readonly session: DiffSession;
  readonly flags: DeployFlags;
  readonly project: Project;
  readonly named: readonly string[];
  readonly resolveImage: ResolveImage;
  readonly overrides: BuildOverrides;
}

type Read = Awaited<ReturnType<typeof read>>;

/** Runs `skep deploy`, and as a dry run `skep stack diff`. */
export async function deploy(
  session: DiffSession,
  flags: DeployFlags,
  named: readonly string[] = [],
): Promise<void> {
  session.setUnfinished?.("nothing was deployed");
  const run = await openDeploy(session, flags, named);
  await replanning(session, run.project.stack, () => runSteps(run)).catch((error: unknown) =>
    explainRefusal(run, run.project, named, error),
  );
}

/** Resolves with the leader's dry run of a deploy, and prints nothing. */
export async function tryDeploy(
  session: Session,
  flags: DeployFlags,
  named: readonly string[],
): Promise<{ readonly release: ReleaseJson; readonly hasOtherSources: boolean }> {
  const silent = { ...session, print() {}, warn() {} };
  const run = await openDeploy(silent, { ...flags, dryRun: true, yes: true, quiet: true }, named);
  const inputs = await read(run);
  const { request } = await planRelease(run, inputs, await provideImages(run, inputs));
  const { Release } = await createRelease(silent, run.project.stack, request, { isDryRun: true });
  return {
    release: Release,
    hasOtherSources: inputs.turn.findings.some(({ kind }) => kind === "sources"),
  };
}

async function openDeploy(
  session: DiffSession,
  flags: DeployFlags,
  named: readonly string[],
): Promise<Deploy> {
  checkLifetime(flags.expires);
  timeoutOf(flags);
  const resolveImage = parseChoice("--resolve-image", flags.resolveImage, resolveChoices);
  const overrides = buildOverridesOf(flags);
  const project = await openProject(projectFlagsOf(flags));
  return { session, flags, project, named, resolveImage, overrides, rights: readRights(session) };
}

async function runSteps(run: Deploy): Promise<void> {
  const { session, flags } = run;
  const { stack } = run.project;
  const inputs = await read(run);
  const { turn } = inputs;
  const built = await provideImages(run, inputs);
  const planned = await planRelease(run, inputs, built);
  const guard = undoGuard(turn, built.model);
  const { mountsMissingVolume } = planned.plan;
  const created = await submit(session, stack, planned.request, flags, {
    guard,
    mountsMissingVolume,
  });
  await follow(run, created, planned, built);
}

// Reads the checkout, and what the cluster has of the stack.
async function read({ session, flags, project, named, overrides }: Deploy) {
  const { stack, folder, unreadOverride } = project;
  if (flags.expires) await checkExpiry(session, stack, flags.expires);
  if (flags.renewAnonVolumes)
    await requireFeature(
      session.client,
      "renewed-volumes",
      `-V needs Skep ${firstVersion("renewed-volumes")} or later: upgrade the swarm`,
    );
  readAhead(session, stack); // Not earlier: that check may wait for the stack to be removed.
  const reading = await readUp(session, project, flags, named);
  const { warnings, lines, preview } = reading;
  const model = preview.kind ? await previewModel(stack, reading.model) : reading.model;
  printLines(session, flags, lines);
  for (const warning of warnings) session.warn(warning);
  if (unreadOverride)
    session.warn(
      `${unreadOverride} is not read; name both files with -f if it is meant for the cluster`,
    );
  const commit = gitCommitOf(folder);
  const releases = await listReleases(session, stack);
  // The leader checks that too, but only after the builds.
  checkNoneUnderWay(releases);
  const [Place, services] = await Promise.all([placeOf(folder), servicesOf(session, stack)]);
  const running = { stack, services, releases };
  for (const doubt of project.isNamedByFolder ? checkSameProject(running, model, Place) : [])
    session.warn(doubt);
  if (!flags.quiet && !releases.some(({ State }) => State === "deployed"))
    await printCluster(session, stack);
  const parallelMax = Number(reading.setting("COMPOSE_PARALLEL_LIMIT") ?? 0);
  const turn = openTurn(folder, Place, releases, preview, flags.dropFile);
  turn.findings.push(...envFindings(turn, reading.replaced));
  const [placed, files] = await Promise.all([
    placeFolders(session, stack, model, { ...flags, turn }),
    BuildFiles.open(session, stack, turn),
    noteSecondStack(session, project, turn, flags),
  ]);
  const Prune = pruneOf(flags, reading.setting);
  const targets = targetServices(stack, placed, named);
  const whole = withBuildOverrides(stack, placed, targets, overrides);
  const chosen = chooseServices(running, whole, named, {
    isPruning: Prune === "all",
    withDependencies: flags.deps ?? true,
  });
  const dependencies = chosen.model.services
    .filter(({ name }) => !targets.some((target) => target.name === name))
    .map(({ name }) => scopedName(stack, name));
  return {
    reading,
    targets,
    renewal: renewalOf(flags, dependencies, reading),
    running,
    turn,
    chosen,
    commit,
    Prune,
    buildOptions: { parallelMax, whole, files },
  };
}

async function provideImages(
  run: Deploy,
  { running, chosen, buildOptions }: Read,
): Promise<BuiltStack> {
  const { session, flags } = run;
  if (flags.build === false) {
    const { adminWarnings, ...built } = withoutBuilds(running, chosen.model, buildOptions.whole);
    if ((await run.rights).includes("admin")) for (const text of adminWarnings) session.warn(text);
    return built;
  }
  const kept = await authorise(run, running, chosen.model, buildOptions);
  return await buildImages(session, running.stack, chosen.model, flags, { ...buildOptions, kept });
}

// Returns what the release records of its sources, and gives the guard what differs from the last deploy.
function recordSources(
  { flags, overrides, project }: Deploy,
  { reading: { redeploy, inputs, secretVersions }, turn, targets }: Read,
  built: BuiltStack,
): Pick<ReleaseRequestJson, "Files" | "Inputs"> {
  const builds = {
    ...buildOutcomeOf(project.stack, built, targets, {
      ...overrides,
      isSkipped: flags.build === false,
    }),
    secretVersions,
  };
  turn.findings.push(
    ...sourceFindings(project, turn, redeploy, [...builds.built.keys(), ...builds.unbuilt]),
    ...droppedBuildArguments(redeploy, builds),
  );
  return {
    Files: composeFileNames(project),
    ...(inputs && { Inputs: { ...inputs, Builds: buildRecords(redeploy, builds) } }),
  };
}

async function planRelease(run: Deploy, inputs: Read, built: BuiltStack) {
  const { session, flags, named, resolveImage } = run;
  const { reading, turn, chosen, commit, Prune, renewal } = inputs;
  const [{ stack }, { files }] = [run.project, inputs.buildOptions];
  const model = withRequestedUpgrades(stack, files.addTo(built.model), named);
  const due = withPullPeriods(stack, model, turn.releases, {
    nowMs: session.now(),
    isAsked: resolveImage === "always",
  });
  readAhead(session, stack);
  const plan = await patiently(session, () =>
    makePlan(session, stack, due.model, resolveImage, built.images),
  );
  const seen = endReadingAhead(session, stack);
  printLines(session, flags, [
    ...files.lines,
    ...movedTagLines(plan.services, built.images),
    ...heldImageLines(stack, model, plan.heldImages ?? [], projectFlagsOf(flags)),
    ...neverPulledLines(stack, plan.services, built),
  ]);
  for (const warning of plan.warnings) session.warn(warning);
  for (const path of turn.unusedDrops)
    session.warn(`--drop-file ${path}: no mounted folder or build keeps such a file`);
  const logins = flags.withRegistryAuth ? await readLogins(built) : undefined;
  const request = {
    ...releaseContent(stack, plan, built, logins),
    GitCommit: await commit,
    ...recordSources(run, inputs, built),
    Place: await recordTurn(turn, due.pulledAt),
    Prune,
    Untouched: [...reading.untouched, ...chosen.untouched],
    Revision: reading.revision,
    ...(flags.expires && { Expires: inGoUnits(flags.expires) }),
    ...(flags.ignoreTraffic && { IgnoreTraffic: true }),
    ...renewal,
  };
  return { plan, request, seen };
}

async function follow(
  { session, flags, project: { stack } }: Deploy,
  created: ReleaseCreatedJson,
  { plan, request, seen }: Awaited<ReturnType<typeof planRelease>>,
  built: BuiltStack,
): Promise<void> {
  if (flags.ignoreTraffic && !created.Unchanged && !created.Release.IgnoresTraffic)
    session.warn(
      `--ignore-traffic has no effect until the managers run Skep ${firstVersion("ignore-traffic")}`,
    );
  if (flags.expires && !flags.dryRun) session.print(expiryText(stack, flags.expires));
  if (plan.toEncrypt && !flags.dryRun) await checkEncrypted(session, plan.toEncrypt);
  if (!created.Unchanged) await warnOfArchitectures(session, built.images);
  const outcome = { plan, untouched: request.Untouched, seen: await seen };
  if (await carryOut(session, created, flags, outcome)) await printRoutes(session, stack);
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

  const present = nodes
    .map(({ Description }) => Description.Platform?.Architecture ?? "")
    .filter(Boolean);
  for (const [name, { architecture }] of images) {
    if (architecture === "" || present.every((one) => normalizeArchitecture(one) === architecture))
      continue;
    session.warn(`the image ${name} is built for ${architecture}, so it runs only on such nodes`);
  }
}

// The release has succeeded, whether or not this can be shown.
async function printRoutes(session: Session, stack: string): Promise<void> {
  const list = await session.client.routes.list().catch(() => undefined);
  const routes = list?.Routes.filter(({ Stack }) => Stack === stack) ?? [];
  for (const { Host, Path, ServiceName, Options, Maintenance } of routes) {
    const target =
      Options.find((one) => one.startsWith("redirect="))?.replace("=", " to ") ?? ServiceName;
    session.print(`https://${Host}${Path} -> ${target}${Maintenance ? " (in maintenance)" : ""}`);
  }
  if (routes.length > 0) for (const warning of list?.Warnings ?? []) session.warn(warning);
}
