// A quiet route has too few requests to prove its recovery. So its errors and delays are forgotten once the tasks that
// caused them are gone.
import type { Service } from "../../../../../gen/skep/Service.ts";
import { createDirtyCheck } from "../../../../../manager/orchestrator/dirty.ts";
import { nodesOf } from "../../../../../manager/orchestrator/node-list.ts";
import {
  createdAtMs,
  hasEnded,
  observedAtMs,
  runningAtMs,
} from "../../../../../manager/orchestrator/task-queries.ts";
import type { StoreView } from "../../../../../store/store-view.ts";
import { runningTasks } from "../../../../sites/manager/traffic/route-responses.ts";

/** A span of time, in milliseconds. */
export interface Period {
  readonly fromMs: number;
  readonly untilMs: number;
}

/** The requests of a task may be reported this long after its end. */
const settleMs = 10_000;
/** How long to wait after that, to see whether the faults go on. */
const watchMs = 10_000;
/** Faults this far apart have different causes. */
const gapMsMax = 600_000;

/** The periods whose faults say nothing about the tasks that run now. Times are relative to now, and thus negative. */
export function replacedPeriods(view: StoreView, service: Service, nowMs: number): Period[] {
  const starts = runningTasks(view, service).map((task) => runningAtMs(task) ?? 0);
  if (starts.length === 0) return [];
  const periods = [{ fromMs: -Infinity, untilMs: starts.reduce((a, b) => Math.min(a, b)) }];
  // A rollback may keep some of the old tasks. It explains only the faults that began with the undone version.
  const isOutdated = createDirtyCheck(service, nodesOf(view));
  const outdated = view.tasksOfService(service.id).filter(isOutdated);
  if (outdated.every(hasEnded))
    for (const task of outdated)
      periods.push({ fromMs: createdAtMs(task), untilMs: observedAtMs(task) });
  return periods
    .map(({ fromMs, untilMs }) => ({ fromMs: fromMs - nowMs, untilMs: untilMs + settleMs - nowMs }))
    .filter(({ untilMs }) => untilMs <= -watchMs);
}

/** Extends the period of a route's faults by one more. */
export function withFaultAt(faults: Period | undefined, nowMs: number): Period {
  const continues = faults !== undefined && nowMs - faults.untilMs < gapMsMax;
  return { fromMs: continues ? faults.fromMs : nowMs, untilMs: nowMs };
}

/** Whether one of the `replacedPeriods` contains all of the faults. */
export function isExplainedBy(periods: readonly Period[], faults: Period, nowMs: number): boolean {
  return periods.some(
    ({ fromMs, untilMs }) => nowMs + fromMs <= faults.fromMs && faults.untilMs <= nowMs + untilMs,
  );
}
