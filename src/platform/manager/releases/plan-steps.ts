import { must } from "../../../base/assert.ts";
import { ClusterError, failedPrecondition, isClusterError } from "../../../base/errors.ts";
import type { CreateReleaseRequest } from "../../../gen/skep/CreateReleaseRequest.ts";
import type { Release } from "../../../gen/skep/Release.ts";
import type { ReleaseStep } from "../../../gen/skep/ReleaseStep.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import type { ServiceSpec, ServiceSpecInput } from "../../../gen/skep/ServiceSpec.ts";
import type { StepAction } from "../../../gen/skep/StepAction.ts";
import { filesOf, fileTables } from "../../../manager/common/file-references.ts";
import { nodesOf } from "../../../manager/orchestrator/node-list.ts";
import { isPaused } from "../../../manager/orchestrator/update-status.ts";
import { stayingTasks } from "../../../manager/orchestrator/updates/staying-tasks.ts";
import { withAutoscaledReplicas } from "../../../model/autoscale.ts";
import { withFollowedTag } from "../../../model/images/followed-tag.ts";
import { withStoredLogin } from "../../../model/images/stored-login.ts";
import { scheduleOf } from "../../../model/job-schedule.ts";
import { hasSucceeded, stackOfSpec } from "../../../model/releases.ts";
import { desiredReplicas, isJob, serviceModeOf } from "../../../model/service-mode.ts";
import { runsAlike, sameEndpoint, sameServiceSpec } from "../../../model/specs/same-specs.ts";
import { messageCodec } from "../../../rpc/load-proto.ts";
import type { StoreView, Transaction } from "../../../store/store-view.ts";
import { jointWarnings } from "../data/volumes/joint-warnings.ts";
import { wantedSlots } from "../standing/wanted-slots.ts";
import { type MoveContext, writeStep } from "./apply-move.ts";
import type { Content } from "./content.ts";
import { isStoppedByBar } from "./handovers.ts";
import { runsOnce } from "./judge-step.ts";
import { hasRunToEnd, isAtRest, lastRunOf, ranOtherSpec, withPresentRun } from "./last-run.ts";
import { checkOwner, type Objects, withObjectIds } from "./put-objects.ts";

const codec = messageCodec<ServiceSpecInput, ServiceSpec>("ServiceSpec");

/** Pure: a step for each service of the content. `view` has the objects of the release. */
export function serviceSteps(
  view: StoreView,
  request: CreateReleaseRequest,
  content: Content,
  objects: Objects,
): ReleaseStep[] {
  const changesVariables = Boolean(request.origin?.inputs?.basedOn);
  return content.services.flatMap((wanted): ReleaseStep | [] => {
    const service = view.byName("service", wanted.name);
    checkOwner(request.stack, "service", service?.spec);
    const hasRun =
      request.isRollback || changesVariables || request.untouchedServices.includes(wanted.name);
    const bound = withObjectIds(view, must(wanted.spec, "the spec"), objects, hasRun);
    const isOnce =
      runsOnce(content.services, wanted) ||
      (content.completed.includes(wanted.name) && (!service || isAtRest(view, service)));
    const due = service && isOnce && request.isRollback ? withPresentRun(service, bound) : bound;
    const spec = codec.decode(codec.encode(service ? withStateOf(service, due) : due));
    checkFiles(view, spec);
    // A job runs when it is created, so a rollback leaves out one that is gone.
    const staysGone = isOnce || request.untouchedServices.includes(wanted.name);
    if (service === undefined && staysGone && request.isRollback) return [];
    const isKept = service !== undefined && request.keptServices.includes(wanted.name);
    const staysStopped = changesVariables && service?.stopped;
    const action =
      isKept || (staysStopped && sameServiceSpec(spec, service.spec))
        ? "STEP_KEEP"
        : actionFor(view, service, spec, isOnce, request.isRollback);
    const image = spec.task?.container?.image ?? "";
    const before = action === "STEP_KEEP" ? null : (service?.spec ?? null);
    return {
      name: wanted.name,
      dependsOn: wanted.dependsOn,
      buildKey: wanted.buildKey,
      ...notBegun(view, service),
      ...(staysStopped && { staysStopped }),
      spec,
      image,
      action,
      before,
      ...(service && notesForDiff(view, service, spec, action)),
      serviceId: service?.id ?? "",
    };
  });
}

/** Pure: the removals of the stack's other services, and the names of those that stay. */
export function otherServices(
  view: StoreView,
  { stack, prune, untouchedServices }: CreateReleaseRequest,
  content: Content,
  releases: readonly Release[],
): { readonly removals: ReleaseStep[]; readonly strays: string[] } {
  const wanted = new Set(content.services.map(({ name }) => name.toLowerCase()));
  for (const name of untouchedServices) wanted.add(name.toLowerCase());
  const released = releasedNames(view, releases);
  const removals: ReleaseStep[] = [];
  const strays: string[] = [];
  for (const service of view.all("service")) {
    const { id: serviceId, spec: before, pendingDelete } = service;
    const name = before?.annotations?.name ?? "";
    if (pendingDelete || stackOfSpec(before) !== stack || wanted.has(name.toLowerCase())) continue;
    if (prune === "all" || (prune === "released" && released.has(name))) {
      const nothing = { spec: null, image: "", buildKey: "", dependsOn: [] };
      removals.push({
        ...nothing,
        ...notBegun(view, service),
        name,
        action: "STEP_REMOVE",
        serviceId,
        before,
      });
    } else strays.push(name);
  }
  return { removals, strays: strays.sort((a, b) => a.localeCompare(b)) };
}

export interface StepWarnings {
  readonly warnings: string[];
  /** Those of the warnings which say that a service gets a duplicate of a volume. The CLI asks about them. */
  readonly duplicateVolumes: string[];
}

/**
 * Makes all changes in a transaction that must not be committed, and returns the warnings. Throws the first
 * refusal, with the name in `details.service`.
 */
export function trySteps(
  trial: Transaction,
  steps: readonly ReleaseStep[],
  isRollback: boolean,
  context: MoveContext,
): StepWarnings {
  const changing = steps.filter(({ action }) => action !== "STEP_KEEP");
  const warnings = changing.flatMap((step) => {
    // Recording checks nothing, and only a rollback's spec has been checked before.
    const tried = step.action === "STEP_RECORD" && !isRollback ? "STEP_UPDATE" : step.action;
    try {
      return writeStep(trial, steps, { ...step, action: tried }, isRollback, context).warnings;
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
    ({ name, spec }) => (spec && trial.byName("service", name)) ?? [],
  );
  const duplicateVolumes = jointWarnings(trial, written);
  warnings.push(...duplicateVolumes.filter((text) => !warnings.includes(text)));
  return { warnings, duplicateVolumes };
}

// The services of the present release, and those that a failed one has created and left.
function releasedNames(view: StoreView, releases: readonly Release[]): Set<string> {
  const present = releases.find(hasSucceeded);
  const left = releases
    .filter(({ number }) => number > (present?.number ?? 0))
    .flatMap(({ steps }) => steps)
    .filter(({ action, serviceId }) => action === "STEP_CREATE" && view.get("service", serviceId));
  return new Set(
    [...(present?.steps ?? []), ...left].flatMap(({ name, spec }) => (spec ? name : [])),
  );
}

function notesForDiff(view: StoreView, service: Service, spec: ServiceSpec, action: StepAction) {
  if (action === "STEP_UPDATE" && keepsTasks(view, service, spec)) return { keepsTasks: true };
  return action === "STEP_RETRY" && ranOtherSpec(view, service) ? { ranOtherSpec: true } : {};
}

function notBegun(view: StoreView, service: Service | undefined) {
  const wasBarred = service !== undefined && isStoppedByBar(service);
  const hadCompleted = service !== undefined && hasRunToEnd(view, service);
  return {
    begunAt: null,
    undoneAt: null,
    ...(wasBarred && { wasBarred }),
    ...(service?.stopped && { wasStopped: true }),
    ...(hadCompleted && { hadCompleted }),
  };
}

function actionFor(
  view: StoreView,
  service: Service | undefined,
  spec: ServiceSpec,
  isOnce: boolean,
  isRollback: boolean,
): StepAction {
  if (service === undefined) return "STEP_CREATE";
  if (serviceModeOf(spec) !== serviceModeOf(service.spec)) {
    const name = spec.annotations?.name;
    const message = `service ${name} cannot change its mode; remove it first with \`skep service rm ${name}\``;
    throw failedPrecondition(message);
  }
  const isSame = sameServiceSpec(spec, service.spec);
  if (isOnce && isRollback) return isSame && !service.stopped ? "STEP_KEEP" : "STEP_RECORD";
  if (!isSame) return isOnce && hasDoneWork(view, service, spec) ? "STEP_RECORD" : "STEP_UPDATE";
  const { failed, givenUp, completed, wanted } = lastRunOf(view, service);
  const isStuck = isOnce ? failed !== undefined : givenUp !== undefined || isPaused(service);
  if (isStuck || isStoppedByBar(service)) return "STEP_RETRY";
  if (!isRollback && ranOtherSpec(view, service)) return "STEP_RETRY";
  if (!service.stopped) return "STEP_KEEP";
  // Work that was done before the stop is not repeated.
  return completed >= wanted ? "STEP_RECORD" : "STEP_RETRY";
}

// Any update would start a job again, also one that changes no container.
function hasDoneWork(view: StoreView, service: Service, spec: ServiceSpec): boolean {
  const former = service.spec;
  const isSameWork =
    runsAlike(spec.task, former?.task) &&
    sameEndpoint(spec.endpoint, former?.endpoint) &&
    spec.replicatedJob?.totalCompletions === former?.replicatedJob?.totalCompletions;
  if (!isJob(service) || scheduleOf(service) || !isSameWork || ranOtherSpec(view, service))
    return false;
  const { completed, wanted } = lastRunOf(view, { ...service, spec });
  return completed >= wanted;
}

function keepsTasks(view: StoreView, service: Service, spec: ServiceSpec): boolean {
  const specVersion = { index: Number.MAX_SAFE_INTEGER };
  const updated = { ...service, spec, specVersion, previousSpec: service.spec };
  const tasks = wantedSlots(view, service).slots.flatMap((slot) => slot.tasks);
  return tasks.length > 0 && stayingTasks(updated, tasks, nodesOf(view)).size === tasks.length;
}

// These parts of a spec are no settings of a stack. Another count of forced updates would replace all tasks.
function withStateOf(service: Service, wanted: ServiceSpec): ServiceSpec {
  const scaled = withAutoscaledReplicas(wanted, desiredReplicas(service));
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
