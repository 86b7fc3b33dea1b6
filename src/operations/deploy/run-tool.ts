import { randomBytes } from "node:crypto";
import { dnsSafeKey } from "../../api/syntax/dns-safe-key.ts";
import { must } from "../../base/assert.ts";
import { errorMessage, invalidArgument } from "../../base/errors.ts";
import { registryAuthHeaders } from "../../client/connection/registry-auth.ts";
import { hasStatus } from "../../client/routes/api-error.ts";
import { scopedName, serviceNameOf } from "../../project/names.ts";
import { chooseServices } from "../../project/plan/choose-services.ts";
import { compareSpecs } from "../../project/plan/compare-specs.ts";
import { withVersions } from "../../project/plan/file-versions.ts";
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
import type { Project } from "../project/project.ts";
import { parseFiles } from "../project/read-files.ts";
import { type OperationSession, warning } from "../session.ts";
import { delegateRegistryLogins } from "../stacks/delegate-logins.ts";
import { listReleases } from "../stacks/release-calls.ts";
import { listStackServices, readState } from "../stacks/stack-state.ts";
import { mayDeploy } from "./authorize.ts";
import { type BuildOutput, buildImages } from "./build-images.ts";
import { compareWithDeployed } from "./pipeline.ts";
import { previewModel } from "./preview-model.ts";

/** Timeout for checking whether a deployed service differs from the local project. */
const comparisonTimeoutMs = 10_000;

export interface ToolOptions extends ChangeGuardFlags {
  readonly withRegistryAuth?: boolean;
  /** Uses the service as the project has it, even if it is deployed. */
  readonly build?: boolean;
  /** The command outlives this process, so the leader removes the temporary service. */
  readonly detach?: boolean;
}

/**
 * Calls `run` with the service that a one-off command should use. For a *tool* (a project service that is not deployed,
 * or any service with `--build`), this is a temporary service without tasks. No release is created for it, so rollbacks
 * are unaffected. `deploy` is called first with the tool's missing dependencies.
 */
export async function withToolService<T>(
  session: OperationSession<BuildOutput>,
  project: Project,
  name: string,
  options: ToolOptions,
  run: (service: string) => Promise<T>,
  deploy?: (services: readonly string[]) => Promise<void>,
): Promise<T> {
  const tool = await findTool(session, project, name, options);
  if (tool === undefined || (tool.isDeployed && !options.build)) {
    if (project.chosenBy.envFile) throw unusedEnvFile(name);
    if (tool && (await isOutdated(session, project, tool.key)))
      session.emit(
        warning(
          `${name} runs as it was deployed, which differs from this folder; to run what the folder has, add --build before the service's name`,
        ),
      );
    return await run(name);
  }
  const missing = deploy ? await missingDependencies(session, project, tool.key) : [];
  if (missing.length > 0) await deploy?.(missing);
  const plan = await planTool(session, project, tool.key, options);
  const service = must(plan.services[0], "the tool's service").name;
  let isLeftToLeader = false;
  try {
    await createTool(session, project.stack, plan, options);
    isLeftToLeader = options.detach === true;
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
          session.emit(warning(`${kind}/${name} was not removed: ${errorMessage(error)}`));
      });
    }
  }
}

/** The error for an env file that is named although the service runs as it was deployed. */
export function unusedEnvFile(service: string): Error {
  return invalidArgument(
    `--env-file has no effect on the deployed service ${service}; add --build, or give the command variables with -e`,
  );
}

// All of the plan's secrets and configs are new, because `toolModel` refers to existing ones as external.
async function createTool(
  session: OperationSession,
  stack: string,
  plan: StackPlan,
  options: ToolOptions,
): Promise<void> {
  const { client } = session;
  for (const text of plan.warnings) session.emit(warning(text));
  for (const name of plan.toEncrypt ?? []) await client.networks.update(name, { Encrypted: true });
  for (const network of plan.networks) await client.networks.create(network);
  const ids = { secrets: new Map<string, string>(), configs: new Map<string, string>() };
  for (const kind of ["secrets", "configs"] as const)
    for (const { request } of plan[kind])
      ids[kind].set(request.Name, (await client[kind].create(request)).ID);
  const { spec } = withVersions(must(plan.services[0], "the tool's service"), ids);
  await delegateRegistryLogins(session, stack, [imageOf(spec)]);
  const headers = options.withRegistryAuth ? await registryAuthHeaders(imageOf(spec)) : {};
  const { Warnings } = await client.services.create(spec, { headers });
  for (const text of Warnings ?? []) session.emit(warning(text));
}

/** Finds the project's service for a short or full name. `key` is the service's key in the compose file. */
async function findTool(
  { client }: OperationSession,
  project: Project,
  name: string,
  options: ToolOptions,
) {
  const exists = (service: string) =>
    client.services.inspect(service).then(
      () => true,
      (error) => !hasStatus(error, 404),
    );
  const fullName = (key: string) => serviceNameOf(project.stack, key);
  // Parse as `compose up` does, and include the services of inactive profiles.
  const { up } = parseFiles(project, "up").model;
  const keys = [...(up?.inactive.keys() ?? []), ...(up?.services.keys() ?? [])];
  const key = keys.find((candidate) => candidate === name || fullName(candidate) === name);
  if (key !== undefined) {
    // A service outside the stack may have the short name.
    const meansOtherService = name === key && !options.build && (await exists(name));
    if (!meansOtherService) return { key, isDeployed: await exists(fullName(key)) };
  }
  if (!options.build) return undefined;
  throw invalidArgument(
    `--build needs a service of the project, not ${name}; the project has ${keys.join(", ")}`,
  );
}

// Whether a deploy would change the service's containers. Best effort: errors must not block the command.
async function isOutdated(
  session: OperationSession,
  project: Project,
  key: string,
): Promise<boolean> {
  const { stack } = project;
  if (!(await mayDeploy(session, stack))) return false;
  const interrupted = AbortSignal.any([
    session.interrupted,
    AbortSignal.timeout(comparisonTimeoutMs),
  ]);
  const options = { services: [key], deps: false, resolveImage: "never" } as const;
  const planned = await compareWithDeployed({ ...session, interrupted }, project, options).catch(
    () => undefined,
  );
  const { Spec, PreviousSpec } =
    planned?.release.Services.find(({ Name }) => Name === serviceNameOf(stack, key)) ?? {};
  if (!Spec || !PreviousSpec) return false;
  // If the last deploy used other flags or variables, settings differ even without edits, so compare only the image.
  if (planned?.hasOtherSources) return imageOf(PreviousSpec) !== imageOf(Spec);
  return compareSpecs(PreviousSpec, Spec, () => undefined).some(({ field }) =>
    field.startsWith("TaskTemplate.ContainerSpec."),
  );
}

async function missingDependencies(session: OperationSession, project: Project, key: string) {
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
  session: OperationSession<BuildOutput>,
  project: Project,
  key: string,
  options: ToolOptions,
): Promise<StackPlan> {
  const { stack } = project;
  const { model: sourceModel, preview, redeploy } = await loadProject(session, project, {}, [key]);
  const model = preview.kind ? await previewModel(project, sourceModel) : sourceModel;
  const state = await readState(session, stack);
  const isTool = ({ name }: { readonly name: string }) => name === dnsSafeKey(stack, key);
  const checkoutDeploy = beginCheckoutDeploy(
    project,
    await identifyProjectFolder(project.folder),
    await listReleases(session, stack),
    preview,
  );
  const name = serviceNameOf(stack, key);
  const findings = options.build ? toolFindings(project, checkoutDeploy, redeploy, name) : [];
  const [{ inputs: lastInputs }] = redeploy.groups;
  const lastBuild = lastInputs.Builds?.Services.find(({ Name }) => Name === name);
  if (options.build && lastBuild?.Arguments.length)
    session.emit(
      warning(
        `this build lacks ${lastBuild.Arguments.join(", ")}, which the last deploy set with --build-arg`,
      ),
    );
  await reviewFindings(
    session,
    clientFindings(
      stack,
      findings.map((finding) => ({ ...finding, text: `this command ${finding.text}` })),
      [],
      session.now(),
    ),
    options,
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
