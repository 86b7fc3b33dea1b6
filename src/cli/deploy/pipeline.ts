import { relative } from "node:path";
import { firstVersion } from "../../api/syntax/older-versions/first-versions.ts";
import type { ReleaseCreatedJson } from "../../api/wire/release.ts";
import { normalizeArchitecture } from "../../base/architectures.ts";
import { inGoUnits } from "../../base/duration.ts";
import { requireFeature } from "../../client/connection/daemon-features.ts";
import { pruneOf } from "../../project/load/locate-project.ts";
import { checkSameProject } from "../../project/plan/check-project.ts";
import { chooseServices } from "../../project/plan/choose-services.ts";
import { heldImageLines, withRequestedUpgrades } from "../../project/plan/database-images.ts";
import { movedTagLines, neverPulledLines, withPullPeriods } from "../../project/plan/moved-tags.ts";
import { releaseContent } from "../../project/plan/release-request.ts";
import type { BuiltStack, ResolveImage } from "../../project/plan/resolve-images.ts";
import { type BuiltImage, resolveChoices } from "../../project/plan/resolve-images.ts";
import { parseChoice } from "../../project/values/values.ts";
import { BuildFiles } from "../checkout/build-files.ts";
import { envFindings } from "../checkout/env-findings.ts";
import { openTurn } from "../checkout/open-checkout.ts";
import { noteSecondStack, recordTurn } from "../checkout/record-turn.ts";
import { type GuardFlags, undoGuard } from "../checkout/undo-guard.ts";
import { patiently } from "../patiently.ts";
import { makePlan, readLogins } from "../plan/make-plan.ts";
import { placeFolders } from "../plan/place-folders.ts";
import { gitCommitOf, placeOf } from "../project/git-commit.ts";
import { openProject, type Project, type ProjectFlags } from "../project/open-project.ts";
import { readUp, type UpFlags } from "../project/read-up.ts";
import type { Session } from "../session.ts";
import { checkExpiry, checkLifetime, expiryText } from "../stacks/expiries.ts";
import { checkNoneUnderWay, listReleases } from "../stacks/release-calls.ts";
import { servicesOf } from "../stacks/stack-state.ts";
import { checkEncrypted } from "../swarm/swarm-networks.ts";
import { type Applicant, authorise, explainRefusal, readRights } from "./authorise.ts";
import { type BuildFlags, buildImages } from "./build-images.ts";
import type { DiffSession } from "./diff-json.ts";
import { printCluster } from "./first-deploy.ts";
import { previewModel } from "./preview-model.ts";
import { endReadingAhead, readAhead } from "./read-ahead.ts";
import { carryOut, type ReleaseFlags, replanning, submit, timeoutOf } from "./submit.ts";

export interface DeployFlags extends GuardFlags, ReleaseFlags, BuildFlags, ProjectFlags, UpFlags {
  readonly composeFile?: readonly string[];
  readonly expires?: string;
  readonly resolveImage: string;
  readonly ignoreTraffic?: boolean;
  readonly renewAnonVolumes?: boolean;
  readonly withRegistryAuth?: boolean;
}

/** What the steps of one deploy share. */
interface Deploy extends Applicant {
  readonly session: DiffSession;
  readonly flags: DeployFlags;
  readonly project: Project;
  readonly named: readonly string[];
  readonly resolveImage: ResolveImage;
}

type Read = Awaited<ReturnType<typeof read>>;

/** Runs `skep deploy`, and as a dry run `skep stack diff`. */
export async function deploy(
  session: DiffSession,
  flags: DeployFlags,
  named: readonly string[] = [],
): Promise<void> {
  session.setUnfinished?.("nothing was deployed");
  checkLifetime(flags.expires);
  timeoutOf(flags);
  const resolveImage = parseChoice("--resolve-image", flags.resolveImage, resolveChoices);
  const project = await openProject(projectFlagsOf(flags));
  const run = { session, flags, project, named, resolveImage, rights: readRights(session) };
  await replanning(session, project.stack, () => runSteps(run)).catch((error: unknown) =>
    explainRefusal(run, project, named, error),
  );
}

async function runSteps(run: Deploy): Promise<void> {
  const { session, flags } = run;
  const { stack } = run.project;
  const inputs = await read(run);
  const { running, chosen, buildOptions, turn } = inputs;
  const kept = await authorise(run, running, chosen.model, buildOptions);
  const built = await buildImages(session, stack, chosen.model, flags, { ...buildOptions, kept });
  const planned = await planRelease(run, inputs, built);
  const guard = undoGuard(turn, built.model, flags);
  const { mountsMissingVolume } = planned.plan;
  const created = await submit(session, stack, planned.request, flags, {
    guard,
    mountsMissingVolume,
  });
  await follow(run, created, planned, built);
}

// Reads the checkout, and what the cluster has of the stack.
async function read({ session, flags, project, named }: Deploy) {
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
  const chosen = chooseServices(running, placed, named, {
    isPruning: Prune === "all",
    withDependencies: flags.deps ?? true,
  });
  return {
    reading,
    running,
    turn,
    chosen,
    commit,
    Prune,
    buildOptions: { parallelMax, whole: placed, files },
  };
}

async function planRelease(
  { session, flags, project: { stack, folder, sources }, named, resolveImage }: Deploy,
  { reading, turn, chosen, commit, Prune, buildOptions: { files } }: Read,
  built: BuiltStack,
) {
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
    Files: sources.map(({ file }) => (file === "-" ? file : relative(folder, file))),
    Place: await recordTurn(turn, due.pulledAt),
    Prune,
    ...(reading.inputs && { Inputs: reading.inputs }),
    Untouched: [...reading.untouched, ...chosen.untouched],
    Revision: reading.revision,
    ...(flags.expires && { Expires: inGoUnits(flags.expires) }),
    ...(flags.ignoreTraffic && { IgnoreTraffic: true }),
    ...(flags.renewAnonVolumes && { RenewVolumes: true }),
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
