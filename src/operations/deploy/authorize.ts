import { imageLabel } from "../../api/syntax/stack-label.ts";
import { covers } from "../../api/syntax/users/rights.ts";
import { deployerKeyMark } from "../../api/wire/build.ts";
import type { ServiceJson, ServiceSpecJson } from "../../api/wire/service.ts";
import { hasStatus, ignoring } from "../../client/routes/api-error.ts";
import type { RunningStack } from "../../project/plan/check-project.ts";
import { type PlannedBuild, planBuilds, withImageNames } from "../../project/plan/plan-builds.ts";
import type { ServiceStep } from "../../project/plan/plan-stack.ts";
import { serviceSpecs } from "../../project/plan/present-services.ts";
import { type BuiltStack, imageOf } from "../../project/plan/resolve-images.ts";
import type { StackModel } from "../../project/schema/stack-model.ts";
import { fileRequests, networkRequests } from "../../project/specs/stack-objects.ts";
import { makePlan } from "../plan/make-plan.ts";
import { withholdPrivileges } from "../plan/withhold.ts";
import { loadProjectOffline } from "../project/load-project.ts";
import { withRetry } from "../retry-request.ts";
import type { OperationSession } from "../session.ts";
import { type BuildInputs, buildImages, buildQueryOf } from "./build-images.ts";
import type { DeployContext } from "./context.ts";

/**
 * Fetches the user's rights. Errors are ignored, because the deploy's concurrent first requests report connection
 * problems.
 */
export async function readRights({ client }: OperationSession): Promise<readonly string[]> {
  // Access to the daemon's local socket implies full rights.
  if (client.host.startsWith("unix://")) return ["admin"];
  return await client.system.whoAmI().then(
    ({ Rights }) => Rights,
    () => [],
  );
}

export async function mayDeploy(session: OperationSession, stack: string): Promise<boolean> {
  const rights = await readRights(session);
  return rights.includes("admin") || covers(rights, `deploy=${stack}`);
}

/**
 * Checks permissions before anything is built, and throws an error that lists all missing rights. Resolves with the
 * running images that can be reused without a build. These come from a dry run of the builds, so the check is skipped
 * if nothing needs building.
 */
export async function authorizeDeploy(
  context: DeployContext,
  { stack, services, releases }: RunningStack,
  model: StackModel,
  inputs: BuildInputs,
): Promise<BuiltStack["images"]> {
  const { session, options } = context;
  const builds = planBuilds(stack, model, inputs.whole);
  const isAdmin = (await context.rights).includes("admin");
  const released = releases.find(({ State }) => State === "deployed")?.Services ?? [];
  // The running images that were built by deployers (non-admin users).
  const deployerBuilt = released.flatMap(({ Image, IsDeployersBuild }) =>
    IsDeployersBuild ? Image : [],
  );
  if (builds.length === 0 || (isAdmin && deployerBuilt.length === 0)) return new Map();
  const silent = { ...session, emit() {} };
  // Ignore errors here. The rights check below or the real builds will report them.
  const dryBuilt = await buildImages(
    silent,
    stack,
    model,
    { ...options, dryRun: true, includeDeployerBuilds: isAdmin },
    inputs,
  ).catch(() => undefined);
  if (!isAdmin && dryBuilt !== undefined && areAllImagesRunning(services, dryBuilt))
    return dryBuilt.images;
  const withImages = withImageNames(stack, model);
  const plan = await withRetry(session, () =>
    makePlan(silent, stack, withImages, "never", dryBuilt?.images),
  );
  if (isAdmin)
    return reusableDeployerImages(dryBuilt?.images ?? new Map(), deployerBuilt, plan.services);
  const specsOf = (requiresRights: boolean) =>
    plan.services.filter((step) => needsRights(step) === requiresRights).map(({ spec }) => spec);
  const refusal = await checkRights(context, stack, withImages, {
    builds,
    Changed: specsOf(true),
    Unchanged: specsOf(false),
  });
  if (refusal) throw refusal;
  return new Map();
}

/**
 * A deploy without access to its stack or variables fails with 403 on its first request. Rethrows with a full list of
 * the rights that the compose files need.
 */
export async function explainRefusal(context: DeployContext, error: unknown): Promise<never> {
  const { project } = context;
  if (!hasStatus(error, 403) || project.draft) throw error;
  const rights = await context.rights;
  const { envFrom = project.stack } = context.options;
  const has = (right: string) => covers(rights, right);
  const mayReadStack =
    has(`deploy=${project.stack}`) && (has(`deploy=${envFrom}`) || has(`env=${envFrom}`));
  if (has("admin") || mayReadStack) throw error;
  const detailedError = await checkRightsFromLocalFiles(context).catch(() => undefined);
  throw detailedError ?? error;
}

async function checkRightsFromLocalFiles(context: DeployContext): Promise<unknown> {
  const { project, options } = context;
  const { stack } = project;
  const { client } = context.session;
  const model = withImageNames(
    stack,
    withoutProjectPaths(loadProjectOffline(project, options, options.services ?? []).model),
  );
  const [secrets, configs] = await Promise.all([client.secrets.list(), client.configs.list()]);
  const specs = serviceSpecs(stack, model, { services: [], networks: [], secrets, configs });
  await withholdPrivileges(client, specs).catch(ignoring(403));
  return await checkRights(context, stack, model, {
    builds: planBuilds(stack, model),
    Changed: specs,
    Unchanged: [],
  });
}

// Resolves with the daemon's 403 error if rights are missing.
async function checkRights(
  { session, options }: DeployContext,
  stack: string,
  model: StackModel,
  {
    builds,
    ...specs
  }: { builds: PlannedBuild[]; Changed: ServiceSpecJson[]; Unchanged: ServiceSpecJson[] },
): Promise<unknown> {
  const intent = {
    ...specs,
    Builds: builds.map((planned) => String(buildQueryOf(stack, planned, {}))),
    EnvFrom: options.envFrom ?? "",
    Networks: networkRequests(stack, model),
    Secrets: fileRequests(stack, model.secrets).map(({ Name }) => Name),
    Configs: fileRequests(stack, model.configs).map(({ Name }) => Name),
  };
  // Ignore other errors: an invalid spec is reported when the release is created.
  return await session.client.stacks.checkRights(stack, intent).then(
    () => undefined,
    (error: unknown) => (hasStatus(error, 403) ? error : undefined),
  );
}

// The images built by a deployer (a non-admin user) that an administrator's deploy may reuse: those with the same
// inputs whose services are all unchanged. Their build keys stay marked, so that no later deploy trusts them.
function reusableDeployerImages(
  images: BuiltStack["images"],
  deployerBuilt: readonly string[],
  steps: readonly ServiceStep[],
): BuiltStack["images"] {
  const hasOnlyUnchangedServices = (name: string) =>
    steps
      .filter(({ spec }) => spec.Labels[imageLabel] === name)
      .every(({ present, changes }) => present !== undefined && changes.length === 0);
  const reusable = [...images].filter(
    ([name, { id }]) => hasOnlyUnchangedServices(name) && deployerBuilt.includes(`${name}@${id}`),
  );
  return new Map(
    reusable.map(([name, image]) => [name, { ...image, key: deployerKeyMark + image.key }]),
  );
}

function areAllImagesRunning(services: readonly ServiceJson[], { images }: BuiltStack): boolean {
  return [...images].every(([name, { id }]) =>
    services.some(
      ({ Spec }) => Spec.Labels[imageLabel] === name && imageOf(Spec).endsWith(`@${id}`),
    ),
  );
}

// Scaling needs no extra rights. Removed fields are ignored too, because only the release knows whether settings added
// by an administrator are retained.
function needsRights({ present, changes }: ServiceStep): boolean {
  return (
    !present ||
    changes.some(({ field, after }) => after !== undefined && !field.startsWith("Mode."))
  );
}

// Drops mounts of project paths. They become volumes and secrets of the stack, which need no extra rights.
function withoutProjectPaths(model: StackModel): StackModel {
  const { inProject = [], choices } = model.paths ?? {};
  // `choices` holds the mount kinds set in `x-skep-mounts`. Without one, paths inside the project are uploaded.
  const isUploaded = (path: string) =>
    choices?.has(path) ? choices.get(path) !== "bind" : inProject.includes(path);
  const services = model.services.map((service) => {
    const volumes = (service.fields.volumes ?? []).filter(({ source = "" }) => !isUploaded(source));
    return { ...service, fields: { ...service.fields, volumes } };
  });
  return { ...model, services };
}
