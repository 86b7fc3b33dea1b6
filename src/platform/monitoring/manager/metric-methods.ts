import { must } from "../../../base/assert.ts";
import { ClusterError, invalidArgument } from "../../../base/errors.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import { resolve } from "../../../manager/common/resolve.ts";
import type { ControlMethods, LeaderControlDeps } from "../../../manager/control/methods.ts";
import { specName } from "../../../model/object-name.ts";
import { stackOfSpec } from "../../../model/releases.ts";
import { hostnameOf } from "../../../model/volumes/copies.ts";
import { currentEjections } from "../../sites/manager/traffic/ejections.ts";
import type { FrameTables } from "./history/time-series/pieces.ts";
import { queryTimeSeries } from "./history/time-series/query-time-series.ts";
import { recentMeans } from "./history/time-series/recent-means.ts";
import type { ClusterMetrics } from "./metrics/cluster-metrics.ts";
import { currentRows } from "./metrics/current-rows.ts";
import { evaluateService } from "./service-status/evaluate-service.ts";

/** The control methods that read the leader's metrics. */
export function metricsMethods(
  deps: LeaderControlDeps<{ metrics: ClusterMetrics }> & { readonly timeSeries?: FrameTables },
): Pick<ControlMethods, "getMetrics" | "getMetricsHistory" | "getCurves"> {
  const leadersMetrics = async (): Promise<ClusterMetrics> => {
    await deps.readBarrier();
    const metrics = deps.leader?.()?.metrics;
    if (metrics !== undefined) return metrics;
    throw new ClusterError("UNAVAILABLE", "the leader has only just been elected; try again");
  };
  const history = () => must(deps.timeSeries, "the time series history");
  return {
    getCurves: (request) => queryTimeSeries(history(), request),
    async getMetrics({ serviceRef, nodeRef, withTasks }) {
      const metrics = await leadersMetrics();
      const view = deps.store.view();
      const serviceId = serviceRef && resolve(view, "service", serviceRef).id;
      const nodeId = nodeRef && resolve(view, "node", nodeRef).id;
      const stateOf = (service: Service) =>
        evaluateService(deps.store.view(), service, deps.clock.now()).state;
      // The tasks that have been taken out of load balancing.
      const ejected = new Set(currentEjections(view).keys());
      return await currentRows(metrics, { serviceId, nodeId }, withTasks, stateOf, ejected);
    },
    async getMetricsHistory({ kind, ref, seconds }) {
      if (kind !== "node" && kind !== "service" && kind !== "task") {
        throw invalidArgument("only nodes, services and tasks have metrics");
      }
      const metrics = await leadersMetrics();
      const view = deps.store.view();
      const spanMs = seconds * 1_000;
      if (kind === "task") return metrics.taskHistory(resolve(view, kind, ref).id, spanMs);
      if (kind === "node") {
        const name = hostnameOf(resolve(view, kind, ref));
        return await recentMeans(history(), { kind, name, stack: "" }, spanMs);
      }
      const { spec } = resolve(view, kind, ref);
      const name = specName(spec);
      return await recentMeans(history(), { kind, name, stack: stackOfSpec(spec) }, spanMs);
    },
  };
}
