import type { AutoscalePolicy } from "../../../../api/syntax/autoscale/policy.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import { createDirtyCheck } from "../../../../manager/orchestrator/dirty.ts";
import { nodesOf } from "../../../../manager/orchestrator/node-list.ts";
import {
  hasEnded,
  isUnassigned,
  shouldRun,
} from "../../../../manager/orchestrator/task-queries.ts";
import { isPaused, isRollback } from "../../../../manager/orchestrator/update-status.ts";
import { desiredReplicas } from "../../../../model/service-mode.ts";
import { timestampMs, toTimestamp } from "../../../../model/time.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import type { TaskSamples } from "../metrics/task-samples.ts";
import { decideReplicas, type Recommendation, type ScaleDecision } from "./decide.ts";
import { demandsOf, type QueryResult } from "./demand.ts";

/** What the leader knows about a service besides the contents of the store. */
export interface ScaleContext {
  readonly policy: AutoscalePolicy;
  readonly history: readonly Recommendation[];
  readonly samples: TaskSamples;
  readonly query: QueryResult | undefined;
  readonly nowMs: number;
  readonly monotonicMs: number;
}

/** How many recent scaling events are stored per service. */
const changesMax = 10;
/** The window for the request rate. Matches the span of the averaged task samples. */
const requestSeconds = 10;

/** Gathers a service's metrics and decides its replica count. */
export function planScale(view: StoreView, service: Service, context: ScaleContext): ScaleDecision {
  const { policy, history, samples, query, nowMs, monotonicMs } = context;
  const live = view.tasksOfService(service.id).filter((task) => shouldRun(task) && !hasEnded(task));
  const tasks = live
    .filter((task) => !isUnassigned(task))
    .map(({ id }) => samples.recentSamples(id));
  const requests = samples.requestRate(service.id, requestSeconds);
  return decideReplicas({
    policy,
    replicas: desiredReplicas(service),
    demands: demandsOf(policy, service.spec, { tasks, query, requests }, monotonicMs),
    blocker: scalingBlocker(view, service, live),
    history,
    lastChangeMs: timestampMs(service.autoscale?.changes[0]?.at),
    nowMs,
  });
}

/**
 * Applies a scaling decision. Leaves `previousSpec` unchanged for rollbacks. Also leaves the spec version unchanged, so
 * that a user's concurrent update is not "out of sequence" and restart attempts are not reset.
 */
export function applyScaleDecision(
  service: Service,
  { replicas, reason }: ScaleDecision,
  nowMs: number,
): Service {
  const change = { at: toTimestamp(nowMs), from: desiredReplicas(service), to: replicas, reason };
  const changes = [change, ...(service.autoscale?.changes ?? [])].slice(0, changesMax);
  return {
    ...service,
    spec: service.spec && { ...service.spec, replicated: { replicas } },
    autoscale: { changes, reason: "" },
  };
}

function scalingBlocker(
  view: StoreView,
  service: Service,
  live: readonly Task[],
): string | undefined {
  const operation = isRollback(service) ? "a rollback" : "an update";
  // New tasks would get the spec that has just failed, and working tasks might be removed.
  if (isPaused(service))
    return `${operation} is paused; scaling waits until you resume it, update the service or roll it back`;
  // Outdated tasks reveal an update whose status is not written yet.
  const isUpdating =
    isRollback(service) ||
    service.updateStatus?.state === "UPDATING" ||
    live.some(createDirtyCheck(service, nodesOf(view)));
  return isUpdating ? `${operation} is in progress; scaling resumes after it` : undefined;
}
