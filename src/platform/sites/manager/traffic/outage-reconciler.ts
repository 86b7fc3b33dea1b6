import type { Service } from "../../../../gen/skep/Service.ts";
import { nodesOf } from "../../../../manager/orchestrator/node-list.ts";
import {
  hasEnded,
  isOnDownNode,
  observedAtMs,
  shouldRun,
} from "../../../../manager/orchestrator/task-queries.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import { isRouted, routesOf } from "../../../../model/routes/service-routes.ts";
import { toTimestamp } from "../../../../model/time.ts";
import type { Reconciler } from "../../../../store/reconcile-loop.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { maintenanceOf } from "../../model/maintenance.ts";
import { evaluateSite } from "./evaluate-site.ts";
import { runningTasks } from "./route-responses.ts";
import type { TaskTraffic } from "./task-traffic.ts";

/** Traffic counts are polled, because they are not in the store and cause no events. */
const pollIntervalMs = 3_000;

/** Writes `Service.doubted_at` (an outage is suspected) and `Service.outage` (it is confirmed). Keyed by service id. */
export function outageReconciler(traffic: TaskTraffic): Reconciler {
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
      // The fields with an underscore are protobuf's presence markers, which must be dropped with their fields.
      const { outage, _outage, doubtedAt, _doubtedAt, ...rest } = service;
      const running = isPubliclyServed(view, service) ? runningTasks(view, service) : [];
      const { isDown, isSuspect } = evaluateSite(
        service,
        running,
        traffic,
        nowMs,
        lastStopMs(view, service, nowMs),
      );
      const wakeAtMs = nowMs + pollIntervalMs;
      if (isDown === Boolean(outage) && isSuspect === Boolean(doubtedAt))
        return { changes: [], wakeAtMs };
      const next = {
        ...rest,
        ...(isDown && { outage: outage ?? toTimestamp(nowMs) }),
        ...(isSuspect && { doubtedAt: doubtedAt ?? toTimestamp(nowMs) }),
      };
      return { changes: [(tx) => tx.update("service", next)], wakeAtMs };
    },
  };
}

function lastStopMs(view: StoreView, { id }: Service, nowMs: number): number {
  const nodes = nodesOf(view);
  return view
    .tasksOfService(id)
    .filter((task) => !shouldRun(task) && task.nodeId !== "" && !isOnDownNode(task, nodes))
    .map((task) => (hasEnded(task) ? observedAtMs(task) : nowMs))
    .reduce((a, b) => Math.max(a, b), Number.NEGATIVE_INFINITY);
}

function isWatched({ spec, outage, doubtedAt }: Service): boolean {
  return isRouted(spec) || Boolean(outage ?? doubtedAt);
}

/** Whether ordinary clients reach the service. They do not in maintenance mode, or through a redirect (port 0). */
function isPubliclyServed(view: StoreView, { spec }: Service): boolean {
  return routesOf(spec?.annotations?.labels).some(
    ({ host, port }) => port !== 0 && !maintenanceOf(view.cluster(), host, stackOfSpec(spec)),
  );
}
