import { errorMessage } from "../../../../base/errors.ts";
import { Budget } from "../../../../base/template/budget.ts";
import type { DryRunRequest } from "../../../../gen/skep/DryRunRequest.ts";
import type { DryRunResponse } from "../../../../gen/skep/DryRunResponse.ts";
import type { DryRunService } from "../../../../gen/skep/DryRunService.ts";
import type { DryRunTask } from "../../../../gen/skep/DryRunTask.ts";
import type { Service, ServiceInput } from "../../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import {
  type FileSpec,
  fileTables,
  withPlaceholderFileIds,
} from "../../../../manager/common/file-references.ts";
import { tryResolve } from "../../../../manager/common/resolve.ts";
import { limitWarnings } from "../../../../manager/control/limit-warnings.ts";
import { logWarnings } from "../../../../manager/control/log-warnings.ts";
import { checkPublishedPorts } from "../../../../manager/control/published-ports.ts";
import { withFreedName } from "../../../../manager/control/removed-name.ts";
import { checkFileNames } from "../../../../manager/control/service-references.ts";
import { trafficWarnings } from "../../../../manager/control/write-service.ts";
import type { DecisionContext } from "../../../../manager/orchestrator/new-task.ts";
import { nodesOf } from "../../../../manager/orchestrator/node-list.ts";
import { reconcileService } from "../../../../manager/orchestrator/reconcile-service.ts";
import { firstHistory } from "../../../../manager/orchestrator/revisions/next-history.ts";
import { withHeldImage } from "../../../../manager/orchestrator/served-images/kept-image.ts";
import { isPaused } from "../../../../manager/orchestrator/update-status.ts";
import { stayingTasks } from "../../../../manager/orchestrator/updates/staying-tasks.ts";
import { withFollowedTag } from "../../../../model/images/followed-tag.ts";
import { classifiedInCluster } from "../../../../model/managed/accepted-spec.ts";
import { specName } from "../../../../model/object-name.ts";
import { templateLimits } from "../../../../model/placeholder.ts";
import { withPreviewedSpec } from "../../../../model/specs/revisions.ts";
import { sameServiceSpec } from "../../../../model/specs/same-specs.ts";
import { atLeast } from "../../../../model/task-state.ts";
import { checkMountCounts } from "../../../../model/validate/mount-counts.ts";
import { validateServiceSpec } from "../../../../model/validate/service.ts";
import { privilegeWarnings } from "../../../../model/withheld-keys.ts";
import { messageCodec } from "../../../../rpc/load-proto.ts";
import { nodeInfoOf } from "../../../../scheduler/node-info.ts";
import { withReservations } from "../../../../scheduler/reservations/held-room.ts";
import { needsScheduling, schedule } from "../../../../scheduler/schedule.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { withNetworks } from "../../../deploys/manager/releases/content.ts";
import { keptFilesOf } from "../../../deploys/manager/releases/deployed-files.ts";
import { withStoredLogin } from "../../../images/model/stored-login.ts";
import { hostOf } from "../../../problems/manager/journal/about.ts";
import { restoreWarnings } from "../../../problems/manager/risks/policy-warnings.ts";
import { deployedContent } from "../../../secrets/manager/deployed-content.ts";
import { checkRouteClaims } from "../../../sites/manager/routes/claims.ts";
import { routeWarnings } from "../../../sites/manager/routes/route-warnings.ts";
import { proxyGapWarnings } from "../../../sites/model/proxy-gap.ts";
import { checkServiceEdit } from "../../../storage/manager/handover/check-edit.ts";
import { checkChangedDrivers } from "../../../storage/manager/volumes/changed-drivers.ts";
import {
  pinForPreview,
  previewNotes,
  previewService,
} from "../../../storage/manager/volumes/preview.ts";
import { volumeWarnings } from "./volume-warnings.ts";

const codec = messageCodec<ServiceInput, Service>("Service");

/** The expected result for one service, before nodes are chosen for its new tasks. */
interface Preview {
  readonly name: string;
  /** The validation error, or "" if the spec would be accepted. */
  readonly refusal: string;
  readonly isRefusalFinal?: boolean;
  /** The service as it would be; undefined if it would be refused. */
  readonly service?: Service;
  readonly warnings: readonly string[];
  /** Tasks that stay on their nodes. */
  readonly staying: readonly Task[];
  /** Tasks that need scheduling. */
  readonly waiting: readonly Task[];
  /** Ids of tasks whose resources become free. */
  readonly stopping: readonly string[];
}

/**
 * Predicts where these services' tasks would run, using the leader's orchestrator and scheduler. Replaced tasks free
 * their resources. `view` is a scratch transaction for simulating volume changes, and must not be committed.
 */
export function dryRun(
  view: Transaction,
  input: Omit<DryRunRequest, "stoppedServices">,
  context: DecisionContext,
): DryRunResponse {
  const removed = new Set(input.removedServiceIds);
  for (const service of [...removed].flatMap((id) => view.get("service", id) ?? [])) {
    view.update("service", { ...service, pendingDelete: true, spec: withFreedName(service) });
  }
  const templateBudget = new Budget(templateLimits.dryRun);
  const previews = input.services.map((requested) => {
    const { spec, warnings } = previewedSpecOf(view, requested, context.nowMs);
    const preview = planPreview(view, spec, context, templateBudget);
    // Apply the service to the scratch transaction, so that later services see its volumes.
    if (preview.service) previewService(view, preview.service, preview.waiting, context);
    return { ...preview, warnings: [...warnings, ...preview.warnings] };
  });
  const stopping = new Set(previews.flatMap((preview) => preview.stopping));
  const occupied = [...view.all("node")].map((node) =>
    nodeInfoOf(
      node,
      view
        .tasksOfNode(node.id)
        .filter(({ id, serviceId }) => !stopping.has(id) && !removed.has(serviceId)),
    ),
  );
  const infos = [...withReservations(view, occupied)];
  const waiting = previews.flatMap((preview) => preview.waiting);
  const { tasks, unplaced } = pinForPreview(view, waiting, infos, context.nowMs);
  const placements = schedule({ tasks, nodes: infos, nowMs: context.nowMs });
  const nodeOf = new Map(placements.assignments.map(({ taskId, nodeId }) => [taskId, nodeId]));
  const reasonOf = new Map(
    [...unplaced, ...placements.unplaced].map(({ taskId, explanation }) => [taskId, explanation]),
  );
  return {
    services: previews.map((preview) => ({
      ...resultOf(view, preview, nodeOf, reasonOf),
      volumeNotes: preview.service ? previewNotes(view, preview.service) : [],
    })),
    ...fileOutcomes(view, input),
  };
}

/** The spec as a write would accept it: classified, and for a new database with the image that has served its data. */
export function previewedSpecOf(view: StoreView, requested: ServiceSpec, nowMs: number) {
  const stored = view.byName("service", specName(requested))?.spec;
  const spec = classifiedInCluster(view, requested);
  return stored ? { spec, warnings: [] } : withHeldImage(view, undefined, spec, nowMs);
}

function planPreview(
  view: Transaction,
  requested: ServiceSpec,
  context: DecisionContext,
  templateBudget: Budget,
): Preview {
  const name = requested.annotations?.name ?? "";
  const existing = view.byName("service", name);
  const emptyPreview = { name, warnings: [], staying: [], waiting: [], stopping: [] };
  const refusal = validationErrorOf(view, requested, existing?.id ?? "", templateBudget);
  if (refusal !== "") return { ...emptyPreview, refusal };
  const dataError = dataErrorOf(view, requested, existing);
  if (dataError !== "") return { ...emptyPreview, refusal: dataError, isRefusalFinal: true };
  const stored = existing?.spec ?? null;
  // Uses ids for existing networks, as the store does.
  const withNetworkIds = withNetworks(
    requested,
    (name) => tryResolve(view, "network", name)?.id ?? name,
  );
  const spec = withStoredLogin(withFollowedTag(withNetworkIds, stored), stored);
  const nodes = nodesOf(view);
  const tasks = existing === undefined ? [] : view.tasksOfService(existing.id);
  const live = tasks.filter(({ desiredState }) => !atLeast(desiredState, "SHUTDOWN"));
  const changed = simulateService(spec, existing, context);
  const warnings = [
    ...checkServiceEdit(view, spec),
    ...volumeWarnings(view, changed, stored),
    ...restoreWarnings(view, changed, context.nowMs),
    ...limitWarnings(view, spec),
    ...privilegeWarnings(spec, view.all("node")),
    ...proxyGapWarnings(spec, stored),
    ...routeWarnings(view, changed, stored),
    ...logWarnings(spec),
    ...trafficWarnings(spec),
  ];
  const base = { name, refusal, service: changed, warnings };
  // A service without a change stays as it is, unless the write resumes its paused update.
  if (existing !== undefined && !isPaused(existing) && sameServiceSpec(spec, existing.spec)) {
    const unchanged = { ...existing, spec, jobStatus: changed.jobStatus };
    return { ...base, ...planTasks(unchanged, tasks, nodes, context) };
  }
  const staying = stayingTasks(changed, tasks, nodes);
  const next = planTasks(changed, [...staying], nodes, context);
  const replaced = live.filter((task) => !staying.has(task)).map(({ id }) => id);
  return { ...base, ...next, stopping: [...next.stopping, ...replaced] };
}

function planTasks(
  service: Service,
  existingTasks: readonly Task[],
  nodes: Parameters<typeof reconcileService>[2],
  context: DecisionContext,
): Pick<Preview, "staying" | "waiting" | "stopping"> {
  const actions = reconcileService(service, existingTasks, nodes, context);
  const stopped = new Set(
    actions.flatMap((action) =>
      action.kind === "setDesired" && atLeast(action.desired, "SHUTDOWN") ? [action.taskId] : [],
    ),
  );
  const remaining = existingTasks.filter(
    (task) => !stopped.has(task.id) && !atLeast(task.desiredState, "SHUTDOWN"),
  );
  const created = actions.flatMap((action) =>
    action.kind === "createTask" ? [simulateAllocation(service, action.task)] : [],
  );
  const isPlaced = (task: Task): boolean => atLeast(task.status?.state ?? "NEW", "ASSIGNED");
  return {
    staying: remaining.filter(isPlaced),
    waiting: [
      ...remaining
        .filter((task) => !isPlaced(task))
        .map((task) => simulateAllocation(service, task)),
      ...created,
    ].filter(needsScheduling),
    stopping: [...stopped],
  };
}

// Returns the task as the allocator would, ready for the scheduler.
function simulateAllocation(service: Service, task: Task): Task {
  const endpoint = { spec: service.spec?.endpoint ?? null, ports: [], virtualIps: [] };
  const { status } = task;
  return {
    ...task,
    endpoint: task.endpoint ?? endpoint,
    status: status === null ? null : { ...status, state: "PENDING" },
  };
}

// Uses a spec version that no task has, which forces tasks to be compared by spec content.
function simulateService(
  spec: ServiceSpec,
  existing: Service | undefined,
  context: DecisionContext,
): Service {
  if (existing !== undefined) {
    // `startedAs` holds the settings of a scheduled job's current run. Clear it to preview the next run.
    const jobStatus = existing.jobStatus && { ...existing.jobStatus, startedAs: null };
    return { ...withPreviewedSpec(existing, spec), updateStatus: null, jobStatus };
  }
  const fields = {
    specVersion: { index: Number.MAX_SAFE_INTEGER },
    jobStatus: { jobIteration: { index: 0 } },
    revisionHistory: firstHistory(context),
  };
  // The round trip through the codec fills in the defaults of all other fields.
  return codec.decode(codec.encode({ id: context.newId(), spec, ...fields }));
}

function validationErrorOf(
  view: StoreView,
  spec: ServiceSpec,
  serviceId: string,
  templateBudget: Budget,
): string {
  const stored = view.get("service", serviceId)?.spec;
  try {
    validateServiceSpec(withPlaceholderFileIds(spec), templateBudget);
    checkMountCounts(spec, stored);
    checkFileNames(view, spec, stored);
    checkPublishedPorts(view, spec, serviceId);
    const isDryRun = true;
    checkRouteClaims(view, spec, serviceId, isDryRun);
    return "";
  } catch (error) {
    return errorMessage(error);
  }
}

function dataErrorOf(view: StoreView, spec: ServiceSpec, stored: Service | undefined): string {
  try {
    checkChangedDrivers(view, { id: stored?.id ?? "", spec }, stored?.spec ?? null);
    checkServiceEdit(view, spec);
    return "";
  } catch (error) {
    return errorMessage(error);
  }
}

function resultOf(
  view: StoreView,
  { name, refusal, isRefusalFinal, warnings, staying, waiting }: Preview,
  nodeOf: ReadonlyMap<string, string>,
  reasonOf: ReadonlyMap<string, string>,
): Omit<DryRunService, "volumeNotes"> {
  const toDryRunTask = (task: Task, nodeId: string, staysOnNode: boolean): DryRunTask => ({
    slot: task.slot,
    nodeId,
    hostname: hostOf(view, nodeId),
    kept: staysOnNode,
  });
  const tasks = [
    ...staying.map((task) => toDryRunTask(task, task.nodeId, true)),
    ...waiting.flatMap((task) => {
      const nodeId = nodeOf.get(task.id);
      return nodeId === undefined ? [] : [toDryRunTask(task, nodeId, false)];
    }),
  ].sort((a, b) => a.slot - b.slot || (a.hostname < b.hostname ? -1 : 1));
  const unplaced = [...Map.groupBy(waiting, ({ id }) => reasonOf.get(id))].flatMap(
    ([explanation, { length: count }]) => (explanation === undefined ? [] : { count, explanation }),
  );
  return {
    name,
    tasks,
    unplaced,
    refusal,
    ...(isRefusalFinal && { isRefusalFinal }),
    warnings: [...warnings],
  };
}

function fileOutcomes(
  view: StoreView,
  input: Pick<DryRunRequest, "secrets" | "configs">,
): Pick<DryRunResponse, "changedSecrets" | "keptFiles"> {
  const files = fileTables.flatMap((table) => {
    const specs: readonly FileSpec[] = input[`${table}s`];
    return specs.map((sent) => {
      const name = specName(sent);
      const { verdict, spec } = deployedContent(view, table, sent);
      const current = view.byName(table, name)?.spec?.data;
      const isChanged = current !== undefined && Buffer.compare(current, spec.data) !== 0;
      return { table, name, isChanged, isKept: verdict === "stale" };
    });
  });
  const changed = files.filter(({ table, isChanged }) => table === "secret" && isChanged);
  return { changedSecrets: changed.map(({ name }) => name), ...keptFilesOf(files) };
}
