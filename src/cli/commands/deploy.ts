import { relative } from "node:path";
import type { Command } from "commander";
import { requireFeature } from "../../client/connection/daemon-features.ts";
import { pruneOf } from "../../project/load/locate-project.ts";
import { checkSameProject } from "../../project/plan/check-project.ts";
import { chooseServices } from "../../project/plan/choose-services.ts";
import { movedTagLines, neverPulledLines, withPullPeriods } from "../../project/plan/moved-tags.ts";
import { releaseContent } from "../../project/plan/release-request.ts";
import { type BuiltImage, resolveChoices } from "../../project/plan/resolve-images.ts";
import { parseChoice } from "../../project/values/values.ts";
import { BuildFiles } from "../checkout/build-files.ts";
import { envFindings } from "../checkout/env-findings.ts";
import { type GuardFlags, guardRelease, withGuardFlags } from "../checkout/guard-release.ts";
import { openTurn } from "../checkout/open-checkout.ts";
import { noteSecondStack, recordTurn } from "../checkout/record-turn.ts";
import type { BuildFlags } from "../deploy/build-images.ts";
import { type DiffSession, diffSession } from "../deploy/diff-json.ts";
import { printCluster } from "../deploy/first-deploy.ts";
import { RightsCheck } from "../deploy/missing-rights.ts";
import { endReadingAhead, readAhead } from "../deploy/read-ahead.ts";
import {
  carryOut,
  type ReleaseFlags,
  timeoutOf,
  withReleaseFlags,
} from "../deploy/stack-releases.ts";
import { Interrupted } from "../exit-code.ts";
import { patiently } from "../patiently.ts";
import { makePlan, readLogins } from "../plan/make-plan.ts";
import { placeFolders } from "../plan/place-folders.ts";
import { gitCommitOf, placeOf } from "../project/git-commit.ts";
import { openProject, type ProjectFlags, withProjectFlags } from "../project/open-project.ts";
import { readUp, type UpFlags, withUpFlags } from "../project/read-up.ts";
import { collect, type OpenSession, type Session } from "../session.ts";
import { checkExpiry, checkLifetime, expiryText } from "../stacks/expiries.ts";
import { checkNoneUnderWay, createRelease, listReleases } from "../stacks/release-calls.ts";
import { servicesOf } from "../stacks/stack-state.ts";
import { checkEncrypted } from "../swarm/swarm-networks.ts";

interface DeployFlags extends GuardFlags, ReleaseFlags, BuildFlags, ProjectFlags, UpFlags {
  readonly composeFile?: readonly string[];
  readonly expires?: string;
  readonly resolveImage: string;
  readonly ignoreTraffic?: boolean;
  readonly renewAnonVolumes?: boolean;
  readonly withRegistryAuth?: boolean;
}

/** Adds `skep deploy`. */
export function addDeployCommand(program: Command, open: OpenSession): void {
  withReleaseFlags(
    withImageFlags(
      withBuildFlags(withGuardFlags(withUpFlags(withProjectFlags(program.command("deploy"))))),
    )
      .description("Build and deploy the project in this folder, and go back if that fails")
      .argument("[service...]", "deploy only these services, and those that they depend on")
      .option(
        "--expires <time>",
        "remove this new stack and its own volumes after a time such as 3d; on later deploys, begin the time anew, or end it with never",
      )
      .option(
        "--ignore-traffic",
        "keep this release even if it answers requests with errors, and skip canaries",
      )
      .option(
        "-V, --renew-anon-volumes",
        "begin with new anonymous volumes; a rollback returns to the former ones",
      )
      .option("-c, --compose-file <file>", "the same as --file", collect),
  ).action((named: string[], flags: DeployFlags) =>
    deploy(diffSession(open(), flags), flags, named),
  );
}

/** Adds the flags for builds and variables that `deploy` and `stack diff` share. */
export function withBuildFlags(command: Command): Command {
  return command
    .option("--env-from <stack>", "at the first deploy, start with the variables of that stack")
    .option("--no-cache", "run all steps of the builds again")
    .option("--pull", "pull base images even if the node has them");
}

/** Adds the flags for registries, which `stack deploy` has too. */
export function withImageFlags(command: Command): Command {
  return command
    .option(
      "--resolve-image <when>",
      "when to ask the registry for image digests: always, changed or never",
      "always",
    )
    .option(
      "--with-registry-auth",
      "store your registry logins in the swarm, for pulls after the deploy",
    );
}

/** Runs `skep deploy`. */
export async function deploy(
  session: DiffSession,
  flags: DeployFlags,
  named: readonly string[] = [],
): Promise<void> {
  const rights = new RightsCheck(session, flags);
  await deployProject(session, flags, named, rights).catch((error) => rights.explain(error, named));
}

async function deployProject(
  session: DiffSession,
  flags: DeployFlags,
  named: readonly string[],
  rights: RightsCheck,
): Promise<void> {
  session.setUnfinished?.("nothing was deployed");
  checkLifetime(flags.expires);
  const Timeout = timeoutOf(flags);
  const when = parseChoice("--resolve-image", flags.resolveImage, resolveChoices);
  const project = await openProject({
    ...flags,
    file: [...(flags.file ?? []), ...(flags.composeFile ?? [])],
  });
  rights.begin(project);
  const { stack, folder, sources, unreadOverride } = project;
  if (flags.expires) await checkExpiry(session, stack, flags.expires);
  if (flags.renewAnonVolumes)
    await requireFeature(
      session.client,
      "renewed-volumes",
      "-V needs Skep 0.6.0 or later: upgrade the swarm",
    );
  readAhead(session, stack); // Not earlier: that check may wait for the stack to be removed.
  const read = await readUp(session, project, flags, named);
  const { model, warnings, lines, untouched } = read;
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
  const parallelMax = Number(read.setting("COMPOSE_PARALLEL_LIMIT") ?? 0);
  const turn = openTurn(folder, Place, releases, flags.dropFile);
  turn.findings.push(...envFindings(turn, read.replaced));
  const [placed, files] = await Promise.all([
    placeFolders(session, stack, model, { ...flags, turn }),
    BuildFiles.open(session, stack, turn),
    noteSecondStack(session, project, turn, flags),
  ]);
  const Prune = pruneOf(flags, read.setting);
  const chosen = chooseServices(running, placed, named, {
    isPruning: Prune === "all",
    withDependencies: flags.deps ?? true,
  });
  const built = await rights.build(running, chosen.model, {
    parallelMax,
    whole: placed,
    files,
  });
  const due = withPullPeriods(stack, files.addTo(built.model), releases, {
    nowMs: session.now(),
    isAsked: when === "always",
  });
  readAhead(session, stack);
  const plan = await patiently(session, () =>
    makePlan(session, stack, due.model, when, built.images),
  );
  const seen = endReadingAhead(session, stack);
  printLines(session, flags, [
    ...files.lines,
    ...movedTagLines(plan.services, built.images),
    ...neverPulledLines(stack, plan.services, built),
  ]);
  for (const warning of plan.warnings) session.warn(warning);
  const logins = flags.withRegistryAuth ? await readLogins(built) : undefined;
  const request = {
    ...releaseContent(stack, plan, built, logins),
    GitCommit: await commit,
    Files: sources.map(({ file }) => (file === "-" ? file : relative(folder, file))),
    Place: await recordTurn(turn, due.pulledAt),
    Prune,
    ...(read.inputs && { Inputs: read.inputs }),
    Untouched: [...untouched, ...chosen.untouched],
    Timeout,
    ...(flags.expires && { Expires: flags.expires }),
    ...(flags.ignoreTraffic && { IgnoreTraffic: true }),
    ...(flags.renewAnonVolumes && { RenewVolumes: true }),
  };
  if (session.interrupted.aborted) throw new Interrupted("interrupted: nothing was deployed");
  if (!flags.dryRun)
    session.setUnfinished?.(`\`skep stack history ${stack}\` shows whether a release has begun`);
  const created = await guardRelease(session, turn, built.model, flags, (isDryRun) =>
    createRelease(session, stack, request, { isDryRun }),
  );
  if (flags.ignoreTraffic && !created.Unchanged && !created.Release.IgnoresTraffic)
    session.warn("--ignore-traffic has no effect until the managers run Skep 0.5.0");
  if (flags.expires && !flags.dryRun) session.print(expiryText(stack, flags.expires));
  if (plan.toEncrypt && !flags.dryRun) await checkEncrypted(session, plan.toEncrypt);
  if (!created.Unchanged) await warnOfArchitectures(session, built.images);
  if (
    await carryOut(session, created, flags, {
      plan,
      untouched: request.Untouched,
      seen: await seen,
    })
  )
    await printRoutes(session, stack);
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
  const goNames: Readonly<Record<string, string>> = { x86_64: "amd64", aarch64: "arm64" };
  const present = nodes
    .map(({ Description }) => Description.Platform?.Architecture ?? "")
    .filter(Boolean);
  for (const [name, { architecture }] of images) {
    if (architecture === "" || present.every((one) => (goNames[one] ?? one) === architecture))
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
