import type { ProjectPlaceJson } from "../../api/wire/release.ts";
import { pruneModeOf } from "../../project/load/locate-project.ts";
import { withBuildOverrides } from "../../project/plan/build-flags.ts";
import { checkSameProject, type RunningStack } from "../../project/plan/check-project.ts";
import { chooseServices, targetServices } from "../../project/plan/choose-services.ts";
import { checkImageNames } from "../../project/schema/invalid-images.ts";
import { BuildFiles } from "../checkout/build-files.ts";
import { beginCheckoutDeploy, type CheckoutDeploy } from "../checkout/open-checkout.ts";
import { checkDuplicateStack } from "../checkout/record-checkout.ts";
import { convertProjectMounts } from "../plan/place-folders.ts";
import { gitCommitOf, identifyProjectFolder } from "../project/git-commit.ts";
import { type LoadedProject, loadProject } from "../project/load-project.ts";
import { notice, type OperationSession, warning } from "../session.ts";
import { checkExpiry } from "../stacks/expiries.ts";
import { listReleases, throwIfReleaseInProgress } from "../stacks/release-calls.ts";
import { listStackServices } from "../stacks/stack-state.ts";
import type { DeployContext } from "./context.ts";
import { prefetchStack } from "./prefetch.ts";
import { previewModel } from "./preview-model.ts";

export type DeployInputs = Awaited<ReturnType<typeof readInputs>>;

/** Reads the project and the stack's state, and uploads mounted files. A draft has no `checkoutDeploy` and no `commit`. */
export async function readInputs(context: DeployContext) {
  const { session, project, options } = context;
  const { stack, folder, draft } = project;
  const { services: named = [], buildOverrides = {} } = options;
  if (options.expires) await checkExpiry(session, stack, options.expires);
  prefetchStack(session, project); // After checkExpiry, which may wait for the stack's removal.
  const compose = await loadAndReport(context);
  const { model } = compose;
  const commit = draft ? undefined : gitCommitOf(folder);
  const releases = await listReleases(session, stack);
  // The leader checks that too, but only after the builds.
  throwIfReleaseInProgress(releases);
  const [place, services] = await Promise.all([
    draft ? undefined : identifyProjectFolder(folder),
    listStackServices(session, stack),
  ]);
  const running = { stack, services, releases };
  const checkoutDeploy = place && openCheckout(context, running, compose, place);
  if (!options.quiet && !releases.some(({ State }) => State === "deployed"))
    await announceCluster(session, stack);
  const [withMounts, files] = await Promise.all([
    convertProjectMounts(session, stack, model, { ...options, checkoutDeploy, disk: draft?.disk }),
    checkoutDeploy && BuildFiles.open(session, stack, checkoutDeploy),
    checkoutDeploy && checkDuplicateStack(session, project, { ...running, model }, checkoutDeploy),
  ]);
  const prune = pruneModeOf(options, compose.setting);
  const targets = targetServices(stack, withMounts, named);
  const whole = withBuildOverrides(stack, withMounts, targets, buildOverrides);
  const chosen = chooseServices(running, whole, named, {
    isPruning: prune === "all",
    withDependencies: options.deps ?? true,
  });
  checkImageNames(chosen.model); // The plan checks them too, but only after the builds.
  const parallelMax = Number(compose.setting("COMPOSE_PARALLEL_LIMIT") ?? 0);
  const buildInputs = { parallelMax, whole, files };
  return { compose, targets, running, checkoutDeploy, chosen, commit, prune, buildInputs };
}

async function loadAndReport({ session, project, options }: DeployContext): Promise<LoadedProject> {
  const compose = await loadProject(session, project, options, options.services);
  const model = compose.preview.kind ? await previewModel(project, compose.model) : compose.model;
  for (const line of options.quiet ? [] : compose.lines) session.emit(notice(line));
  for (const text of compose.warnings) session.emit(warning(text));
  if (project.unreadOverride)
    session.emit(
      warning(
        `${project.unreadOverride} is not read; name both files with -f if it is meant for the cluster`,
      ),
    );
  return { ...compose, model };
}

function openCheckout(
  { session, project, options }: DeployContext,
  running: RunningStack,
  { model, preview }: LoadedProject,
  place: ProjectPlaceJson,
): CheckoutDeploy {
  const namesake = project.isNamedByFolder ? checkSameProject(running, model, place) : {};
  if (namesake.warning) session.emit(warning(namesake.warning));
  const deploy = beginCheckoutDeploy(project, place, running.releases, preview, options.dropFile);
  if (namesake.finding) deploy.findings.push(namesake.finding);
  return deploy;
}

/** Names the target cluster, so that the user notices a wrong context before the builds. */
async function announceCluster(session: OperationSession, stack: string): Promise<void> {
  const { Name, Swarm } = await session.client.system.info();
  const size = Swarm.Nodes === 1 ? "1 node" : `${Swarm.Nodes} nodes`;
  session.emit(
    notice(`Stack ${stack} goes to the cluster of ${Name} (${size}), at ${session.client.host}`),
  );
}
