import type { Service } from "../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import { scheduleOf } from "../../../model/job-schedule.ts";
import { specName } from "../../../model/object-name.ts";
import { activeReleaseOf, isAwaited, releasesOf, stackOfSpec } from "../../../model/releases.ts";
import {
  cancellationOf,
  mayRunOnce,
  specOfRun,
  withSpecOfRun,
} from "../../../model/runs/last-run.ts";
import { desiredReplicas, isGlobal, isGlobalJob, isJob } from "../../../model/service-mode.ts";
import { sameContainer, sameEndpoint, sameServiceSpec } from "../../../model/specs/same-specs.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { eligibleNodes, isNodePaused } from "../modes/global.ts";
import { completionsOf, splitByIteration } from "../modes/replicated-job.ts";
import { nodesOf } from "../node-list.ts";
import { isAttempt } from "../restart-policy.ts";
import { isCompleted, isRunning, type Slot, slotKeysOf, slotsOf } from "../slots.ts";
import { isComplete, specVersionOf } from "../task-queries.ts";
import {
  planRun,
  type RunEffect,
  type RunFacts,
  type RunState,
  type SpecChange,
  type WriteCause,
} from "./plan-run.ts";

/** After this many failed attempts, a run counts as failing even while another attempt runs. */
const failingAttemptsMin = 3;

export interface RunQuestion {
  readonly cause: WriteCause;
  /** Whether the caller knows that the spec is meant to end. By default, the stack's newest release says so. */
  readonly endsByItself?: boolean | undefined;
}

/** What it does to the tasks to give the service this spec. `stored` is undefined for a new service. */
export function decideRun(
  view: StoreView,
  stored: Service | undefined,
  spec: ServiceSpec,
  question: RunQuestion,
): RunEffect {
  const { cause } = question;
  const kind = kindOf(view, stored, spec, question);
  if (stored === undefined || kind === "service")
    return planRun({ cause, kind, change: "image", state: "underWay", version: "same" });
  const change = changeOf(view, stored, spec);
  // A deploy also makes up for what earlier writes have stored without a run.
  const sinceRun = cause === "deploy" ? changeOf(view, withSpecOfRun(stored), spec) : "none";
  return planRun({
    cause,
    kind,
    change:
      sinceRun === "size" || sinceRun === "container" || sinceRun === "image" ? sinceRun : change,
    state: runStateOf(view, stored),
    version: versionOf(stored, spec),
  });
}

/** The state of the last run of a job, or of a service that runs once. */
export function runStateOf(view: StoreView, stored: Service): RunState {
  const [service, nodes] = [withSpecOfRun(stored), nodesOf(view)];
  const { current } = splitByIteration(service, view.tasksOfService(service.id));
  const nodeIds = nodeIdsOf(view, service);
  const slots = slotsOf(service, current, nodes, slotKeysOf(service)).filter(
    ({ key }) => nodeIds?.includes(key.nodeId) ?? true,
  );
  const isDone = (slot: Slot) =>
    isJob(service) ? isCompleted(slot) : slot.finished && slot.tasks.slice(-1).some(isComplete);
  const open = slots.filter((slot) => !isDone(slot));
  const wanted =
    nodeIds?.length ?? (isJob(service) ? completionsOf(service) : desiredReplicas(service));
  if (slots.length - open.length >= wanted) return "completed";
  const hasEnded = cancellationOf(service) !== "" || service.jobStatus?.exceededLimitMs;
  if (hasEnded || (open.length > 0 && open.every(({ finished }) => finished))) return "failed";
  if (service.stopped) return "interrupted";
  return open.some((slot) => isFailing(service, slot)) ? "failing" : "underWay";
}

function kindOf(
  view: StoreView,
  stored: Service | undefined,
  spec: ServiceSpec,
  { cause, endsByItself }: RunQuestion,
): RunFacts["kind"] {
  if (isJob({ spec })) return scheduleOf({ spec }) ? "scheduled" : "job";
  if (endsByItself ?? isAwaitedInStack(view, spec)) return "once";
  if (stored === undefined || !mayRunOnce(spec)) return "service";
  // That a version has exited says nothing about an earlier one, which may be a server.
  if (cause === "rollback" || cause === "undo")
    return stored.lastRun?.isOtherVersion ? "once" : "service";
  const hasTasks = isGlobal(stored) || desiredReplicas(stored) > 0;
  const hasCompleted =
    hasTasks && mayRunOnce(stored.spec) && runStateOf(view, stored) === "completed";
  return stored.lastRun || hasCompleted ? "once" : "service";
}

/** Whether other services of the stack's newest release wait until this one has completed. */
export function isAwaitedInStack(
  view: Pick<StoreView, "get" | "all" | "byName">,
  spec: ServiceSpec | null,
): boolean {
  const stack = stackOfSpec(spec);
  return (
    stack !== "" &&
    isAwaited(
      (activeReleaseOf(view, stack) ?? releasesOf(view, stack)[0])?.steps ?? [],
      specName(spec),
    )
  );
}

function changeOf(view: StoreView, service: Service, spec: ServiceSpec): SpecChange {
  const [from, to] = [service.spec?.task, spec.task];
  if ((from?.forceUpdate ?? 0) !== (to?.forceUpdate ?? 0)) return "restart";
  if (from?.container?.image !== to?.container?.image) return "image";
  if (!sameContainer(from, to) || !sameEndpoint(service.spec?.endpoint, spec.endpoint))
    return "container";
  const nodeIds = nodeIdsOf(view, service);
  const changesSize =
    service.spec?.replicatedJob?.totalCompletions !== spec.replicatedJob?.totalCompletions ||
    (spec.replicated?.replicas ?? 0) > (service.spec?.replicated?.replicas ?? 0) ||
    nodeIdsOf(view, { ...service, spec })?.some((id) => !nodeIds?.includes(id));
  if (changesSize) return "size";
  return sameServiceSpec(service.spec, spec) ? "none" : "settings";
}

function versionOf(service: Service, next: ServiceSpec): RunFacts["version"] {
  if (!service.lastRun?.isOtherVersion) return "same";
  const [ran, current] = [specOfRun(service)?.task, service.spec?.task];
  if (!ran?.container || !current?.container) return "other";
  const { image, env } = current.container;
  const aligned = { ...ran, container: { ...ran.container, image, env } };
  if (!sameContainer(aligned, current)) return "other";
  // A restored value that the write replaces anyway, such as a wrong password, makes no other version.
  const replaced = differingNames(env, next.task?.container?.env ?? []);
  const isReplaced = differingNames(ran.container.env, env).every((name) =>
    replaced.includes(name),
  );
  return isReplaced && replaced.length > 0 && ran.container.image === image ? "same" : "otherImage";
}

function differingNames(a: readonly string[], b: readonly string[]): string[] {
  return [...a, ...b]
    .filter((entry) => a.includes(entry) !== b.includes(entry))
    .map((entry) => entry.replace(/=.*/s, ""));
}

/** The nodes on which a global service or job gets a task; undefined for a replicated one. */
function nodeIdsOf(view: StoreView, service: Service): string[] | undefined {
  if (!isGlobal(service) && !isGlobalJob(service)) return undefined;
  const eligible = [...eligibleNodes(service, nodesOf(view)).values()];
  return eligible.filter((node) => !isNodePaused(node)).map(({ id }) => id);
}

function isFailing(service: Service, slot: Slot): boolean {
  const { length } = slot.tasks.filter(
    (task) => specVersionOf(task) === specVersionOf(service) && isAttempt(task),
  );
  return length >= (isRunning(slot) ? failingAttemptsMin : 1);
}
