import type { ReleaseCreatedJson, ReleaseJson } from "../../api/wire/release.ts";
import type { RouteJson } from "../../api/wire/route.ts";
import { normalizeArchitecture } from "../../base/architectures.ts";
import type { StackPlan } from "../../project/plan/plan-stack.ts";
import type { BuiltImage } from "../../project/plan/resolve-images.ts";
import { missingValues } from "../../project/variables/recorded/changed-variables.ts";
import { undoGuard } from "../checkout/undo-guard.ts";
import { keptFileLines } from "../plan/kept-files.ts";
import type { Project } from "../project/project.ts";
import { awaitSubmitted, type ReleaseOutcome } from "../releases/await-submitted.ts";
import { inTurn, type Turn } from "../releases/in-turn.ts";
import { retryIfStackChanged, submitRelease } from "../releases/submit.ts";
import { notice, type OperationSession, warning } from "../session.ts";
import { expiryText } from "../stacks/expiries.ts";
import { createRelease, listReleases } from "../stacks/release-calls.ts";
import { explainRefusal, readRights } from "./authorize.ts";
import type { DeployContext, DeployEvent, DeployOptions } from "./context.ts";
import {
  decisionSince,
  explainOvertaking,
  hasOnlyCommit,
  isCovered,
  Overtaken,
} from "./overtaken.ts";
import { planRelease } from "./plan-release.ts";
import { prefetchStack } from "./prefetch.ts";
import { readInputs } from "./read-inputs.ts";

export interface DeployResult extends ReleaseOutcome {
  /** The leader's response to the request, or to its dry run. */
  readonly created: ReleaseCreatedJson;
  readonly plan: StackPlan;
  /** The stack's routes, if the deploy has waited for a new release and seen it serve. */
  readonly routes: readonly RouteJson[];
}

/** Builds and deploys a project as one release, at once. With `dryRun`, it takes the same steps and changes nothing. */
export function deploy(
  session: OperationSession<DeployEvent>,
  project: Project,
  options: DeployOptions,
): Promise<DeployResult> {
  const context = { session, project, options, rights: readRights(session) };
  return attempt(context).catch((error: unknown) => explainRefusal(context, error));
}

/**
 * Like `deploy`, after the stack's earlier deploys. Resolves with undefined if one of those had a later commit, which
 * contains this one.
 */
export function deployInTurn(
  session: OperationSession<DeployEvent>,
  project: Project,
  options: DeployOptions,
): Promise<DeployResult | undefined> {
  const context = { session, project, options, rights: readRights(session) };
  const { stack, folder } = project;
  // Most deploys need not wait, so the reads share their round trips with the ticket.
  if (!options.expires) prefetchStack(session, project);
  return inTurn(session, stack, { ...options, folder }, (turn) => {
    if (turn.hasWaited) session.client.responseCache = undefined;
    return attempt({ ...context, session: turn.session }, turn);
  }).catch((error: unknown) =>
    error instanceof Overtaken
      ? void session.emit(warning(error.message))
      : explainRefusal(context, error),
  );
}

function attempt(context: DeployContext, turn?: Turn<unknown>): Promise<DeployResult> {
  const { session, project } = context;
  // A failure during planning leaves the cache of `prefetchStack` enabled.
  const run = () =>
    runSteps(context, turn).finally(() => {
      session.client.responseCache = undefined;
    });
  // A draft is an edit of one revision, so it cannot be planned again for another.
  return project.draft ? run() : retryIfStackChanged(session, project.stack, run);
}

/**
 * Resolves with the leader's dry run of a deploy, and reports nothing. `hasOtherSources` is true if the compose files or
 * variable sources differ from those of the last deploy.
 */
export async function compareWithDeployed(
  session: OperationSession,
  project: Project,
  options: DeployOptions,
): Promise<{ readonly release: ReleaseJson; readonly hasOtherSources: boolean }> {
  const context = {
    session: { ...session, emit() {} },
    project,
    options: { ...options, dryRun: true },
    rights: readRights(session),
  };
  try {
    const inputs = await readInputs(context);
    const { request } = await planRelease(context, inputs);
    const { Release, Findings = [] } = await createRelease(
      context.session,
      project.stack,
      request,
      {
        isDryRun: true,
      },
    );
    const lastFiles =
      inputs.running.releases.find(({ State }) => State === "deployed")?.Files ?? [];
    const hasOtherSources =
      (lastFiles.length > 0 && lastFiles.join() !== request.Files?.join()) ||
      Findings.some(({ Kind }) => Kind === "file") ||
      (inputs.checkoutDeploy?.findings ?? []).some(({ kind }) =>
        ["sources", "variable", "values"].includes(kind),
      );
    return { release: Release, hasOtherSources };
  } finally {
    session.client.responseCache = undefined;
  }
}

async function runSteps(context: DeployContext, turn?: Turn<unknown>): Promise<DeployResult> {
  const { session, project, options } = context;
  const { stack } = project;
  const inputs = await readInputs(context);
  const { checkoutDeploy, running } = inputs;
  const atStart = turn?.releasesAtStart;
  if (atStart && decisionSince(running.releases, atStart.newest))
    await throwIfDecided(session, stack, atStart.newest);
  const { plan, request, built, recentServices } = await planRelease(context, inputs);
  const findings = checkoutDeploy?.findings ?? missingValues(inputs.compose.redeploy);
  const guard = undoGuard(running.releases, findings, built.model);
  const ticketed = { ...request, ...(turn && { Ticket: turn.ticket }) };
  const names = request.Services.map(({ Spec }) => Spec.Name);
  const mayBeOvertaken =
    atStart !== undefined &&
    isCovered(names, running.releases, atStart.ended) &&
    hasOnlyCommit(request, options, inputs.compose.redeploy.groups[0].inputs.Shell);
  const submitting = submitRelease(session, stack, ticketed, options, { guard });
  const created = await (mayBeOvertaken ? submitting.catch(explainOvertaking) : submitting);
  turn?.submitted();
  if (!options.dryRun) await checkoutDeploy?.sentFiles?.save();
  for (const line of keptFileLines(created.KeptFiles, project.draft ? undefined : plan))
    session.emit(notice(line));
  if (options.expires && !options.dryRun) session.emit(notice(expiryText(stack, options.expires)));
  if (!created.Unchanged) await warnOfArchitectures(session, built.images);
  const known = { plan, untouched: request.Untouched, recentServices: await recentServices };
  const outcome = await awaitSubmitted(session, created, options, known);
  const routes = outcome.state === "serving" ? await readRoutes(session, stack) : [];
  return { ...outcome, created, plan, routes };
}

// Reads the releases again, because prefetched ones may be older than the ticket.
async function throwIfDecided(session: OperationSession, stack: string, newestAtStart: number) {
  session.client.responseCache = undefined;
  const decision = decisionSince(await listReleases(session, stack), newestAtStart);
  if (decision === undefined) return;
  throw new Error(
    `stack ${stack} ${decision} after this deploy had started, so nothing was deployed; run the command again if you still want it`,
  );
}

async function warnOfArchitectures(
  session: OperationSession,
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
    session.emit(
      warning(`the image ${name} is built for ${architecture}, so it runs only on such nodes`),
    );
  }
}

// Best effort: the release has already succeeded.
async function readRoutes(session: OperationSession, stack: string): Promise<RouteJson[]> {
  const list = await session.client.routes.list().catch(() => undefined);
  const routes = list?.Routes.filter(({ Stack }) => Stack === stack) ?? [];
  if (routes.length > 0) for (const text of list?.Warnings ?? []) session.emit(warning(text));
  return routes;
}
