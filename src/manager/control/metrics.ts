import { ClusterError } from "../../base/errors.ts";
import type { Service } from "../../gen/skep/Service.ts";
import { resolve } from "../common/resolve.ts";
import type { ClusterMetrics } from "../metrics/cluster-metrics.ts";
import { currentRows } from "../metrics/current-rows.ts";
import { judgeService } from "../standing/judge-service.ts";
import type { ControlDeps, ControlMethods } from "./methods.ts";

/** The control methods that read the leader's metrics. */
export function metricsMethods(
  deps: ControlDeps,
): Pick<ControlMethods, "getMetrics" | "getMetricsHistory"> {
  const leadersMetrics = async (): Promise<ClusterMetrics> => {
    await deps.readBarrier();
    const metrics = deps.metrics?.();
    if (metrics !== undefined) return metrics;
    throw new ClusterError("UNAVAILABLE", "the leader has only just been elected; try again");
  };
  return {
    async getMetrics({ serviceRef, nodeRef, withTasks }) {
      const metrics = await leadersMetrics();
      const view = deps.store.view();
      const serviceId = serviceRef && resolve(view, "service", serviceRef).id;
      const nodeId = nodeRef && resolve(view, "node", nodeRef).id;
      const stateOf = (service: Service) =>
        judgeService(deps.store.view(), service, deps.clock.now()).state;
      return await currentRows(metrics, { serviceId, nodeId }, withTasks, stateOf);
    },
    async getMetricsHistory({ kind, ref, seconds }) {
      if (kind !== "node" && kind !== "service" && kind !== "task") {
        throw new ClusterError("INVALID_ARGUMENT", "only nodes, services and tasks have metrics");
      }
      const metrics = await leadersMetrics();
      return metrics.history(kind, resolve(deps.store.view(), kind, ref).id, seconds * 1_000);
    },
  };
}
