import type { Service } from "../../../gen/skep/Service.ts";
import { stackOfSpec } from "../../../model/releases.ts";
import { maintenanceOf } from "../../../model/routes/maintenance.ts";
import { isRouted, routesOf } from "../../../model/routes/service-routes.ts";
import { timestampMs, toTimestamp } from "../../../model/time.ts";
import type { Reconciler } from "../../../store/reconcile-loop.ts";
import type { StoreView } from "../../../store/store-view.ts";
import type { TaskAnswers } from "../judging/task-answers.ts";
import { observedState, runningAtMs, shouldRun } from "../task-facts.ts";
import { isOut } from "./streak.ts";

/** The counts are not in the store, and so cause no events. */
const lookEveryMs = 3_000;
/** Errors so soon after the start of a task may be those of its predecessor. */
const settleSeconds = 10;

/** Writes `Service.outage`. Keys are service ids. */
export function outageReconciler(answers: TaskAnswers): Reconciler {
  return {
    name: "outages",
    *keysOf({ table, object }, view) {
      if (table === "service" && isWatched(object)) yield object.id;
      if (table === "task" && view.get("service", object.serviceId)?.outage) yield object.serviceId;
    },
    allKeys: (view) => [...view.all("service")].filter(isWatched).map(({ id }) => id),
    reconcile(view, key, { nowMs }) {
      const service = view.get("service", key);
      if (service === undefined || !isWatched(service)) return { changes: [] };
      const { outage, _outage, ...rest } = service;
      const [streak, nowSecond] = [answers.streakOf(key), answers.nowSecond()];
      // Only tasks that were there for it count: a fix ends the outage, also if no visitor comes.
      const seenAtMs = outage
        ? timestampMs(outage)
        : nowMs - 1_000 * (nowSecond - (streak?.lastAt ?? 0) + settleSeconds);
      const isOutNow =
        isOpen(view, service) &&
        isOut(Boolean(outage), streak, nowSecond, answers.listenedMs()) &&
        view
          .tasksOfService(key)
          .some(
            (task) =>
              shouldRun(task) &&
              observedState(task) === "RUNNING" &&
              (runningAtMs(task) ?? 0) <= seenAtMs,
          );
      const wakeAtMs = nowMs + lookEveryMs;
      if (isOutNow === Boolean(outage)) return { changes: [], wakeAtMs };
      const next = isOutNow ? { ...rest, outage: toTimestamp(nowMs) } : rest;
      return { changes: [(tx) => tx.update("service", next)], wakeAtMs };
    },
  };
}

function isWatched({ spec, outage }: Service): boolean {
  return isRouted(spec) || Boolean(outage);
}

/** Whether visitors reach the service. During maintenance, only those who work on it do. */
function isOpen(view: StoreView, { spec }: Service): boolean {
  return routesOf(spec?.annotations?.labels).some(
    ({ host, port }) => port !== 0 && !maintenanceOf(view.cluster(), host, stackOfSpec(spec)),
  );
}
