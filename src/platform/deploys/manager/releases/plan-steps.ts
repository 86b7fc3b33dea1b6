import { temporaryRunIn } from "../../../../api/syntax/temporary-label.ts";
import { must } from "../../../../base/assert.ts";
import { ClusterError, failedPrecondition, isClusterError } from "../../../../base/errors.ts";
import type { CreateReleaseRequest } from "../../../../gen/skep/CreateReleaseRequest.ts";
import type { Release } from "../../../../gen/skep/Release.ts";
import type { ReleaseStep } from "../../../../gen/skep/ReleaseStep.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { ServiceSpec, ServiceSpecInput } from "../../../../gen/skep/ServiceSpec.ts";
import type { StepAction } from "../../../../gen/skep/StepAction.ts";
import { filesOf, fileTables } from "../../../../manager/common/file-references.ts";
import { nodesOf } from "../../../../manager/orchestrator/node-list.ts";
import type { WriteCause } from "../../../../manager/orchestrator/runs/plan-run.ts";
import {
  decideRun,
  type RunQuestion,
  runStateOf,
} from "../../../../manager/orchestrator/runs/run-facts.ts";
import { rollsBackAsServer } from "../../../../manager/orchestrator/runs/workers.ts";
import { awaitsPerson, isPaused } from "../../../../manager/orchestrator/update-status.ts";
import { stayingTasks } from "../../../../manager/orchestrator/updates/staying-tasks.ts";
import { withAutoscaledReplicas } from "../../../../model/autoscale.ts";
import { withFollowedTag } from "../../../../model/images/followed-tag.ts";
import { scheduleOf } from "../../../../model/job-schedule.ts";
import { updateReasonOf } from "../../../../model/reasons.ts";
import { hasSucceeded, stackOfSpec } from "../../../../model/releases.ts";
import { desiredReplicas, isJob, serviceModeOf } from "../../../../model/service-mode.ts";
import { withPreviewedSpec } from "../../../../model/specs/revisions.ts";
import { sameServiceSpec } from "../../../../model/specs/same-specs.ts";
import { messageCodec } from "../../../../rpc/load-proto.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { withStoredLogin } from "../../../images/model/stored-login.ts";
import { desiredSlots } from "../../../monitoring/manager/service-status/desired-slots.ts";
import { checkReach } from "../../../storage/manager/volumes/check-reach.ts";
import { jointDuplicates } from "../../../storage/manager/volumes/joint-duplicates.ts";
import type { DuplicateVolume } from "../../../storage/manager/volumes/spec-warnings.ts";
import { type MoveContext, writeStep } from "./apply-move.ts";
import type { Content } from "./content.ts";
import { runsOnce } from "./evaluate-step.ts";
import { isStoppedByHandover } from "./handovers.ts";
import { hasRunToEnd, lastRunOf } from "./last-run.ts";
import { checkOwner, type Objects, withObjectIds } from "./put-objects.ts";

const codec = messageCodec<ServiceSpecInput, ServiceSpec>("ServiceSpec");

/** Plans one release step per service. `view` must already contain the release's networks, secrets and configs. */
export function serviceSteps(
  view: StoreView,
  request: CreateReleaseRequest,
  content: Content,
  objects: Objects,
): ReleaseStep[] {
  // A release from `skep env` is based on the running one, and only changes variables.
  const changesVariables = Boolean(request.origin?.inputs?.basedOn);
  const forwardCause = changesVariables ? "variables" : "deploy";
  const cause = request.isRollback ? "rollback" : forwardCause;
  return content.services.flatMap((desired): ReleaseStep | [] => {
    const service = view.byName("service", desired.name);
    checkOwner(request.stack, "service", service?.spec);
    const isStoredSpec =
      request.isRollback || changesVariables || request.untouchedServices.includes(desired.name);
    const specWithIds = withObjectIds(view, must(desired.spec, "the spec"), objects, isStoredSpec);
    const endsByItself =
      runsOnce(content.services, desired) ||
      (content.completed.includes(desired.name) &&
        !(service && rollsBackAsServer(view, service, specWithIds)));
    // The round trip through the codec normalizes the spec to its stored form.
    const spec = codec.decode(
      codec.encode(service ? withRuntimeState(service, specWithIds) : specWithIds),
    );
    checkFiles(view, spec);
    // A rollback does not recreate a removed job, since that would run it, or a removed service that the request skips.
    const staysGone = endsByItself || request.untouchedServices.includes(desired.name);
    if (service === undefined && staysGone && request.isRollback) return [];
    const isSkipped = service !== undefined && request.keptServices.includes(desired.name);
    const staysStopped = changesVariables && service?.stopped;
    const isLeftAlone = isSkipped || (staysStopped && sameServiceSpec(spec, service.spec));
    const action = isLeftAlone
      ? "STEP_KEEP"
      : (request.isTransient && service && transientAction(service, spec)) ||
        actionFor(view, service, spec, { cause, endsByItself });
    const image = spec.task?.container?.image ?? "";
    const before = action === "STEP_KEEP" ? null : (service?.spec ?? null);
    return {
      name: desired.name,
      dependsOn: desired.dependsOn,
      buildKey: desired.buildKey,
      ...(desired.edit && { edit: desired.edit }),
      ...initialStepState(view, service),
      ...(staysStopped && { staysStopped }),
      spec,
      image,
      action,
      before,
      ...(service && notesForDiff(view, service, spec, action, cause)),
      serviceId: service?.id ?? "",
    };
  });
}

/**
 * Handles the stack's services that are not in the release: returns removal steps for pruned ones, and the names of the
 * rest.
 */
export function otherServices(
  view: StoreView,
  { stack, prune, untouchedServices, isTransient, origin }: CreateReleaseRequest,
  content: Content,
  releases: readonly Release[],
): { readonly removals: ReleaseStep[]; readonly strays: string[] } {
  const desiredNames = new Set(content.services.map(({ name }) => name.toLowerCase()));
  for (const name of untouchedServices) desiredNames.add(name.toLowerCase());
  const released = releasedNames(view, releases);
  const removals: ReleaseStep[] = [];
  const strays: string[] = [];
  for (const service of view.all("service")) {
    const { id: serviceId, spec: before, pendingDelete } = service;
    const name = before?.annotations?.name ?? "";
    if (pendingDelete || stackOfSpec(before) !== stack || desiredNames.has(name.toLowerCase()))
      continue;
    // The leader removes the temporary service of a one-off command, which may still be running.
    if (temporaryRunIn(before?.annotations?.labels)) continue;
    if (prune === "all" || (prune === "released" && released.has(name))) {
      const emptyStep = { spec: null, image: "", buildKey: "", dependsOn: [] };
      removals.push({
        ...emptyStep,
        ...initialStepState(view, service),
        name,
        action: "STEP_REMOVE",
        serviceId,
        before,
        ...(isTransient && { edit: { user: origin?.user ?? "", fields: ["removed"] } }),
      });
    } else if (!isTransient) strays.push(name);
  }
  return { removals, strays: strays.sort((a, b) => a.localeCompare(b)) };
}

export interface StepWarnings {
  readonly warnings: string[];
  /** The duplicates of volumes that `warnings` tells of. */
  readonly duplicateVolumes: DuplicateVolume[];
}

/**
 * Applies all steps in a scratch transaction, which must not be committed, and returns the warnings. Throws the first
 * rejection, with the service name in `details.service`.
 */
export function dryRunSteps(
  scratch: Transaction,
  steps: readonly ReleaseStep[],
  isRollback: boolean,
  context: MoveContext,
): StepWarnings {
  const changing = steps.filter(({ action }) => action !== "STEP_KEEP");
  const warnings = changing.flatMap((step) => {
    // STEP_RECORD stores a spec without validation, so dry-run it as an update. A rollback's spec was validated before.
    const effectiveAction =
      step.action === "STEP_RECORD" && !isRollback ? "STEP_UPDATE" : step.action;
    try {
      return writeStep(scratch, steps, { ...step, action: effectiveAction }, isRollback, context)
        .warnings;
    } catch (cause) {
      if (!isClusterError(cause)) throw cause;
      const message = `service ${step.name} would be refused: ${cause.message}`;
      throw new ClusterError("INVALID_ARGUMENT", message, {
        cause,
        details: { service: step.name },
      });
    }
  });
  const written = changing.flatMap(
    ({ name, spec }) => (spec && scratch.byName("service", name)) ?? [],
  );
  const duplicateVolumes = jointDuplicates(scratch, written, (service) => {
    const before = changing.find(({ name }) => name === service.spec?.annotations?.name)?.before;
    if (!isRollback) checkReach(scratch, service, before ?? null);
  });
  return {
    warnings: [...new Set([...warnings, ...duplicateVolumes.map(({ warning }) => warning)])],
    duplicateVolumes,
  };
}

// The services of the current release, and those that later failed releases created and left behind.
function releasedNames(view: StoreView, releases: readonly Release[]): Set<string> {
  const current = releases.find(hasSucceeded);
  const leftovers = releases
    .filter(({ number }) => number > (current?.number ?? 0))
    .flatMap(({ steps }) => steps)
    .filter(({ action, serviceId }) => action === "STEP_CREATE" && view.get("service", serviceId));
  return new Set(
    [...(current?.steps ?? []), ...leftovers].flatMap(({ name, spec }) => (spec ? name : [])),
  );
}

function notesForDiff(
  view: StoreView,
  service: Service,
  spec: ServiceSpec,
  action: StepAction,
  cause: WriteCause,
) {
  if (action === "STEP_UPDATE" && keepsTasks(view, service, spec)) return { keepsTasks: true };
  const ranOtherSpec =
    action === "STEP_RETRY"
      ? service.lastRun &&
        (service.lastRun.isOtherVersion || runStateOf(view, service) === "completed")
      : action === "STEP_RECORD" && cause === "variables" && service.lastRun?.isOtherVersion;
  return ranOtherSpec ? { ranOtherSpec: true } : {};
}

function initialStepState(view: StoreView, service: Service | undefined) {
  const hadHandedOverData = service !== undefined && isStoppedByHandover(service);
  const hadCompleted = service !== undefined && hasRunToEnd(view, service);
  return {
    begunAt: null,
    undoneAt: null,
    ...(hadHandedOverData && { wasBarred: hadHandedOverData }),
    ...(service?.stopped && { wasStopped: true }),
    ...(hadCompleted && { hadCompleted }),
  };
}

/**
 * STEP_KEEP leaves the service alone, STEP_RECORD stores the spec without running it, and STEP_RETRY reruns an
 * unchanged spec.
 */
function actionFor(
  view: StoreView,
  service: Service | undefined,
  spec: ServiceSpec,
  question: RunQuestion,
): StepAction {
  if (service === undefined) return "STEP_CREATE";
  if (serviceModeOf(spec) !== serviceModeOf(service.spec)) {
    const name = spec.annotations?.name;
    const message = `service ${name} cannot change its mode; remove it first with \`skep service rm ${name}\``;
    throw failedPrecondition(message);
  }
  const isSame = sameServiceSpec(spec, service.spec);
  // The step of a scheduled job is like that of a service without tasks.
  const effect = scheduleOf({ spec }) ? "update" : decideRun(view, service, spec, question);
  const mustGetDataBack = isSame && isStoppedByHandover(service);
  if (effect === "run" || (mustGetDataBack && question.cause === "deploy"))
    return isSame ? "STEP_RETRY" : "STEP_UPDATE";
  if (effect !== "update") return isSame && !service.stopped ? "STEP_KEEP" : "STEP_RECORD";
  if (!isSame) return "STEP_UPDATE";
  // The spec is unchanged, so the only question is whether the service must be started again.
  const { givenUp, completed, wanted } = lastRunOf(view, service);
  const isStuck = givenUp !== undefined || isPaused(service) || awaitsPerson(service);
  if (isStuck || mustGetDataBack) return "STEP_RETRY";
  if (!service.stopped) return "STEP_KEEP";
  return completed >= wanted ? "STEP_RECORD" : "STEP_RETRY";
}

// Where `stack deploy` differs: as in Swarm, any change runs a job. And a write clears the status of an abandoned
// rollback, which a client would take for the outcome of this deploy.
function transientAction(service: Service, spec: ServiceSpec): StepAction | undefined {
  if (!sameServiceSpec(spec, service.spec))
    return isJob(service) && isJob({ spec }) ? "STEP_UPDATE" : undefined;
  return updateReasonOf(service)?.kind === "rollback-failed" ? "STEP_RETRY" : undefined;
}

function keepsTasks(view: StoreView, service: Service, spec: ServiceSpec): boolean {
  const updated = withPreviewedSpec(service, spec);
  const tasks = desiredSlots(view, service).slots.flatMap((slot) => slot.tasks);
  return tasks.length > 0 && stayingTasks(updated, tasks, nodesOf(view)).size === tasks.length;
}

// Carries over the parts of the running spec that compose files do not set: autoscaled replicas, the resolved image
// digest, registry credentials, and the `forceUpdate` counter, whose change would replace all tasks.
function withRuntimeState(service: Service, desired: ServiceSpec): ServiceSpec {
  const scaled = withAutoscaledReplicas(desired, desiredReplicas(service));
  const spec = withStoredLogin(withFollowedTag(scaled, service.spec), service.spec);
  const forceUpdate = service.spec?.task?.forceUpdate ?? 0;
  return { ...spec, task: spec.task && { ...spec.task, forceUpdate } };
}

function checkFiles(view: StoreView, spec: ServiceSpec): void {
  for (const table of fileTables) {
    const [, name] = filesOf(spec.task, table).find(([id]) => !view.get(table, id)) ?? [];
    if (name === undefined) continue;
    const message = `service ${spec.annotations?.name} needs the ${table} ${name}, which is missing or was removed; create it, or deploy files that define it`;
    throw failedPrecondition(message);
  }
}
