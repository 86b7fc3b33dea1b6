import { randomBytes } from "node:crypto";
import { dnsSafeKey } from "../../api/syntax/dns-safe-key.ts";
import { must } from "../../base/assert.ts";
import { invalidArgument } from "../../base/errors.ts";
import { openProject, type Project, type ProjectFlags } from "../../cli/project/open-project.ts";
import { formatUserError, type Session } from "../../cli/session.ts";
import { deployStack } from "../../cli/stack/deploy-stack.ts";
import { hasStatus } from "../../client/routes/api-error.ts";
import { scopedName, serviceNameOf } from "../../project/names.ts";
import { chooseServices } from "../../project/plan/choose-services.ts";
import { compareSpecs } from "../../project/plan/compare-specs.ts";
import type { StackPlan } from "../../project/plan/plan-stack.ts";
import { imageOf } from "../../project/plan/resolve-images.ts";
import { toolModel } from "../../project/semantics/tool-model.ts";
import { BuildFiles } from "../checkout/build-files.ts";
import { beginCheckoutDeploy } from "../checkout/open-checkout.ts";
import { toolFindings } from "../checkout/source-findings.ts";
import type { ChangeGuardFlags } from "../guard/choose-action.ts";
import { clientFindings } from "../guard/client-findings.ts";
import { reviewFindings } from "../guard/review-findings.ts";
import { makePlan } from "../plan/make-plan.ts";
import { convertProjectMounts } from "../plan/place-folders.ts";
import { identifyProjectFolder } from "../project/git-commit.ts";
import { loadProject } from "../project/load-project.ts";
import { parseFiles } from "../project/read-files.ts";
import { defaultTimeout } from "../releases/submit.ts";
import { listReleases } from "../stacks/release-calls.ts";
import { listStackServices, readState } from "../stacks/stack-state.ts";
import { mayDeploy } from "./authorize.ts";
import { buildImages } from "./build-images.ts";
import { dryRunDeploy } from "./pipeline.ts";
import { previewModel } from "./preview-model.ts";

/** Timeout for checking whether a deployed service differs from the local project. */
const comparisonTimeoutMs = 10_000;

interface ToolFlags extends ProjectFlags, ChangeGuardFlags {
  readonly withRegistryAuth?: boolean;
  readonly build?: boolean;
  readonly detach?: boolean;
}

/**
 * Calls `run` with the service that a one-off command should use. For a *tool* (a project service that is not deployed,
 * or any service with `--build`), this is a temporary service without tasks. No release is created for it, so rollbacks
 * are unaffected. `deploy` is called first with the tool's missing dependencies.
 */
export async function withToolService<T>(
  session: Session,
  name: string,
  flags: ToolFlags,
  run: (service: string) => Promise<T>,
  deploy?: (services: readonly string[]) => Promise<void>,
): Promise<T> {
  const tool = await findTool(session, name, flags);
  if (tool === undefined || (tool.isDeployed && !flags.build)) {
    if (flags.envFile)
      throw invalidArgument(
        `--env-file has no effect on the deployed service ${name}; add --build, or give the command variables with -e`,
      );
    if (tool && (await isOutdated(session, tool.project.stack, tool.key, flags)))
      session.warn(
        `${name} runs as it was deployed, which differs from this folder; to run what the folder has, add --build before the service's name`,
      );
    return await run(name);
  }
  const missing = deploy ? await missingDependencies(session, tool.project, tool.key) : [];
  if (missing.length > 0) await deploy?.(missing);
  // Stdout is reserved for the command's output.
  const silent = { ...session, print: () => {} };
  const plan = await planTool(silent, tool.project, tool.key, flags);
  const service = must(plan.services[0], "the tool's service").name;
  let isLeftToLeader = false;
  try {
    await deployStack(silent, plan, {
      prune: false,
      withRegistryAuth: flags.withRegistryAuth ?? false,
      detach: true,
      quiet: true,
      waitTimeoutMs: 0,
    });
    isLeftToLeader = flags.detach === true;
    return await run(service);
  } finally {
    // The leader removes these objects if this process cannot, and after a detached command.
    const files = (["secrets", "configs"] as const).flatMap((kind) =>
      plan[kind].map(({ request }) => [kind, request.Name] as const),
    );
    const objects = isLeftToLeader ? [] : [["services", service] as const, ...files];
    for (const [kind, name] of objects) {
      await session.client[kind].remove(name).catch((error: unknown) => {
        if (!hasStatus(error, 404))
          session.warn(`${kind}/${name} was not removed: ${formatUserError(error)}`);
      });
    }
  }
}

/** Finds the project's service for a short or full name. `key` is the service's key in the compose file. */
async function findTool({ client }: Session, name: string, flags: ToolFlags) {
  const exists = (service: string) =>
    client.services.inspect(service).then(
      () => true,
      (error) => !hasStatus(error, 404),
    );
  // Outside a project, let the daemon report the unknown service.
  const project = await (flags.build
    ? openProject(flags)
    : openProject(flags).catch(() => undefined));
  if (project === undefined) return undefined;
  const fullName = (key: string) => serviceNameOf(project.stack, key);
  // Parse as `compose up` does, and include the services of inactive profiles.
  const { up } = parseFiles(project, "up").model;
  const keys = [...(up?.inactive.keys() ?? []), ...(up?.services.keys() ?? [])];
  const key = keys.find((candidate) => candidate === name || fullName(candidate) === name);
  if (key !== undefined) {
    // A service outside the stack may have the short name.
    const meansOtherService = name === key && !flags.build && (await exists(name));
    if (!meansOtherService) return { project, key, isDeployed: await exists(fullName(key)) };
  }
  if (!flags.build) return undefined;
  throw invalidArgument(
    `--build needs a service of the project, not ${name}; the project has ${keys.join(", ")}`,
  );
}

// Whether a deploy would change the service's containers. Best effort: errors must not block the command.
async function isOutdated(
  session: Session,
  stack: string,
  key: string,
  flags: ToolFlags,
): Promise<boolean> {
  if (!(await mayDeploy(session, stack))) return false;
  const interrupted = AbortSignal.any([
    session.interrupted,
    AbortSignal.timeout(comparisonTimeoutMs),
  ]);
  const options = { ...flags, deps: false, resolveImage: "never", waitTimeout: defaultTimeout };
  const planned = await dryRunDeploy({ ...session, interrupted }, options, [key]).catch(
    () => undefined,
  );
  // A failed dry run may have left its response cache enabled.
  session.client.responseCache = undefined;
  const { Spec, PreviousSpec } =
    planned?.release.Services.find(({ Name }) => Name === serviceNameOf(stack, key)) ?? {};
  if (!Spec || !PreviousSpec) return false;
  // If the last deploy used other flags or variables, settings differ even without edits, so compare only the image.
  if (planned?.hasOtherSources) return imageOf(PreviousSpec) !== imageOf(Spec);
  return compareSpecs(PreviousSpec, Spec, () => undefined).some(({ field }) =>
    field.startsWith("TaskTemplate.ContainerSpec."),
  );
}

async function missingDependencies(session: Session, project: Project, key: string) {
  const { stack } = project;
  const [{ model }, deployed] = await Promise.all([
    loadProject(session, project, {}, [key]),
    listStackServices(session, stack),
  ]);
  const withDependencies = chooseServices({ stack, services: [], releases: [] }, model, [key]);
  return withDependencies.model.services
    .map(({ name }) => name)
    .filter((name) => name !== dnsSafeKey(stack, key))
    .filter((name) => !deployed.some(({ Spec }) => Spec.Name === scopedName(stack, name)));
}

async function planTool(
  session: Session,
  project: Project,
  key: string,
  flags: ToolFlags,
): Promise<StackPlan> {
  const { stack } = project;
  const { model: sourceModel, preview, redeploy } = await loadProject(session, project, {}, [key]);
  const model = preview.kind ? await previewModel(stack, sourceModel) : sourceModel;
  const state = await readState(session, stack);
  const isTool = ({ name }: { readonly name: string }) => name === dnsSafeKey(stack, key);
  const checkoutDeploy = beginCheckoutDeploy(
    project,
    await identifyProjectFolder(project.folder),
    await listReleases(session, stack),
    preview,
  );
  const name = serviceNameOf(stack, key);
  const findings = flags.build ? toolFindings(project, checkoutDeploy, redeploy, name) : [];
  const [{ inputs: lastInputs }] = redeploy.groups;
  const lastBuild = lastInputs.Builds?.Services.find(({ Name }) => Name === name);
  if (flags.build && lastBuild?.Arguments.length)
    session.warn(
      `this build lacks ${lastBuild.Arguments.join(", ")}, which the last deploy set with --build-arg`,
    );
  await reviewFindings(
    session,
    clientFindings(
      stack,
      findings.map((finding) => ({ ...finding, text: `this command ${finding.text}` })),
      [],
      session.now(),
    ),
    flags,
  );
  // Use the full model: how a folder is mounted depends on all services that use it, and another service may build the
  // tool's image.
  const withMounts = await convertProjectMounts(session, stack, model, {
    quiet: true,
    checkoutDeploy,
  });
  const services = withMounts.services.filter(isTool);
  const built = await buildImages(
    session,
    stack,
    { ...withMounts, services },
    { quiet: true },
    { whole: withMounts, files: await BuildFiles.open(session, stack, checkoutDeploy) },
  );
  const existingNames = {
    secrets: state.secrets.map(({ Spec }) => Spec.Name),
    configs: state.configs.map(({ Spec }) => Spec.Name),
  };
  const tool = must(built.model.services.find(isTool), "the tool");
  const toolOnlyModel = toolModel(
    stack,
    built.model,
    tool,
    existingNames,
    `run-${randomBytes(3).toString("hex")}`,
  );
  return await makePlan(session, stack, toolOnlyModel, "never", built.images);
}
