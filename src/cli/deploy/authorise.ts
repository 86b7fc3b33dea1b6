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
import { patiently } from "../patiently.ts";
import { makePlan } from "../plan/make-plan.ts";
import { withholdPrivileges } from "../plan/withhold.ts";
import type { Project } from "../project/open-project.ts";
import { readUpOffline, type UpFlags } from "../project/read-up.ts";
import type { Session } from "../session.ts";
import { type BuildFlags, type BuildOptions, buildImages, buildQueryOf } from "./build-images.ts";

/** A deploy whose rights are in question. */
export interface Applicant {
  readonly session: Session;
  readonly flags: BuildFlags & UpFlags;
  readonly rights: Promise<readonly string[]>;
}

/** Asks for the user's rights, beside the deploy's first requests. Those report what is wrong with the connection. */
export async function readRights({ client }: Session): Promise<readonly string[]> {
  if (client.host.startsWith("unix://")) return ["admin"];
  return await client.system.whoAmI().then(
    ({ Rights }) => Rights,
    () => [],
  );
}

export async function mayDeploy(session: Session, stack: string): Promise<boolean> {
  const rights = await readRights(session);
  return rights.includes("admin") || covers(rights, `deploy=${stack}`);
}

/**
 * Throws with all missing rights before anything is built. Resolves with the running images that the deploy may keep
 * without a build. A dry run of the builds finds these, so only a deploy that builds spends time on the question.
 */
export async function authorise(
  applicant: Applicant,
  { stack, services, releases }: RunningStack,
  model: StackModel,
  options: BuildOptions,
): Promise<BuiltStack["images"]> {
  const { session, flags } = applicant;
  const builds = planBuilds(stack, model, options.whole);
  const isAdmin = (await applicant.rights).includes("admin");
  const released = releases.find(({ State }) => State === "deployed")?.Services ?? [];
  const theirs = released.flatMap(({ Image, IsDeployersBuild }) => (IsDeployersBuild ? Image : []));
  if (builds.length === 0 || (isAdmin && theirs.length === 0)) return new Map();
  const silent = { ...session, print() {}, warn() {} };
  // The check below or the real builds will say why this fails.
  const found = await buildImages(
    silent,
    stack,
    model,
    { ...flags, dryRun: true, ofDeployers: isAdmin },
    options,
  ).catch(() => undefined);
  if (!isAdmin && found !== undefined && runsAll(services, found)) return found.images;
  const named = withImageNames(stack, model);
  const plan = await patiently(session, () =>
    makePlan(silent, stack, named, "never", found?.images),
  );
  if (isAdmin) return deployersImages(found?.images ?? new Map(), theirs, plan.services);
  const specsOf = (isWanted: boolean) =>
    plan.services.filter((step) => needsRights(step) === isWanted).map(({ spec }) => spec);
  const refusal = await ask(applicant, stack, named, {
    builds,
    Changed: specsOf(true),
    Unchanged: specsOf(false),
  });
  if (refusal) throw refusal;
  return new Map();
}

/** Without the rights to its stack and variables, a deploy is refused at once. This adds what else the files need. */
export async function explainRefusal(
  applicant: Applicant,
  project: Project,
  named: readonly string[],
  error: unknown,
): Promise<never> {
  if (!hasStatus(error, 403)) throw error;
  const rights = await applicant.rights;
  const { envFrom = project.stack } = applicant.flags;
  const has = (right: string) => covers(rights, right);
  const mayLook =
    has(`deploy=${project.stack}`) && (has(`deploy=${envFrom}`) || has(`env=${envFrom}`));
  if (has("admin") || mayLook) throw error;
  throw (await askOffline(applicant, project, named).catch(() => undefined)) ?? error;
}

async function askOffline(
  applicant: Applicant,
  project: Project,
  named: readonly string[],
): Promise<unknown> {
  const [{ stack }, { client }] = [project, applicant.session];
  const model = withImageNames(
    stack,
    withoutProjectPaths(readUpOffline(project, applicant.flags, named).model),
  );
  const [secrets, configs] = await Promise.all([client.secrets.list(), client.configs.list()]);
  const specs = serviceSpecs(stack, model, { services: [], networks: [], secrets, configs });
  await withholdPrivileges(client, specs).catch(ignoring(403));
  return await ask(applicant, stack, model, {
    builds: planBuilds(stack, model),
    Changed: specs,
    Unchanged: [],
  });
}

// Resolves with the refusal, if there is one.
async function ask(
  { session, flags }: Applicant,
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
    EnvFrom: flags.envFrom ?? "",
    Networks: networkRequests(stack, model),
    Secrets: fileRequests(stack, model.secrets).map(({ Name }) => Name),
    Configs: fileRequests(stack, model.configs).map(({ Name }) => Name),
  };
  // An older daemon cannot tell, and the release reports a wrong spec in its own words.
  return await session.client.stacks.checkRights(stack, intent).then(
    () => undefined,
    (error: unknown) => (hasStatus(error, 403) ? error : undefined),
  );
}

// An administrator keeps a deployer's image of the same inputs if all its services stay as they run. Its key keeps the
// mark, so that no later deploy trusts it.
function deployersImages(
  found: BuiltStack["images"],
  theirs: readonly string[],
  steps: readonly ServiceStep[],
): BuiltStack["images"] {
  const stays = (name: string) =>
    steps
      .filter(({ spec }) => spec.Labels[imageLabel] === name)
      .every(({ present, changes }) => present !== undefined && changes.length === 0);
  const kept = [...found].filter(
    ([name, { id }]) => stays(name) && theirs.includes(`${name}@${id}`),
  );
  return new Map(
    kept.map(([name, image]) => [name, { ...image, key: deployerKeyMark + image.key }]),
  );
}

function runsAll(services: readonly ServiceJson[], { images }: BuiltStack): boolean {
  return [...images].every(([name, { id }]) =>
    services.some(
      ({ Spec }) => Spec.Labels[imageLabel] === name && imageOf(Spec).endsWith(`@${id}`),
    ),
  );
}

// A deployer may scale any service. Whether a service keeps what an administrator has added, only the release knows.
function needsRights({ present, changes }: ServiceStep): boolean {
  return (
    !present ||
    changes.some(({ field, after }) => after !== undefined && !field.startsWith("Mode."))
  );
}

// These become volumes and secrets of the stack, which need no further right.
function withoutProjectPaths(model: StackModel): StackModel {
  const { own = [], choices } = model.paths ?? {};
  const isPlaced = (path: string) =>
    choices?.has(path) ? choices.get(path) !== "bind" : own.includes(path);
  const services = model.services.map((service) => {
    const volumes = (service.fields.volumes ?? []).filter(({ source = "" }) => !isPlaced(source));
    return { ...service, fields: { ...service.fields, volumes } };
  });
  return { ...model, services };
}
