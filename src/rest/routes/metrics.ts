import { isClusterError } from "../../base/errors.ts";
import { badRequest, clusterErrorToHttp, notFound } from "../http/http-error.ts";
import { queryFlag, queryInteger } from "../http/query.ts";
import { ok, type Reply } from "../http/reply.ts";
import type { RestContext, RestRequest, Route } from "../http/request.ts";
import { clusterMetricsJson, historyJson } from "../translate/cluster/metrics.ts";

const hourSeconds = 3_600;

/** The metrics of the cluster, which are not part of Docker's API. */
export const metricsRoutes: readonly Route[] = [
  { method: "GET", pattern: "/swarm/metrics", handler: currentMetrics, cluster: true },
  { method: "GET", pattern: "/nodes/{id}/metrics", handler: historyHandler("node"), cluster: true },
  {
    method: "GET",
    pattern: "/services/{id}/metrics",
    handler: historyHandler("service"),
    cluster: true,
  },
  { method: "GET", pattern: "/tasks/{id}/metrics", handler: historyHandler("task"), cluster: true },
];

async function currentMetrics({ query }: RestRequest, { backend }: RestContext): Promise<Reply> {
  const call = backend.cluster.getMetrics({
    serviceRef: query.get("service") ?? "",
    nodeRef: query.get("node") ?? "",
    withTasks: queryFlag(query, "tasks", true),
  });
  return ok(clusterMetricsJson(await call.catch(rethrowAsHttpError)));
}

function historyHandler(kind: string): Route["handler"] {
  return async ({ params, query }, { backend }) => {
    const seconds = Math.min(queryInteger(query, "seconds", hourSeconds), hourSeconds);
    if (seconds < 1) throw badRequest(`invalid seconds: ${seconds} is less than 1`);
    const call = backend.cluster.getMetricsHistory({ kind, ref: params["id"] ?? "", seconds });
    return ok(historyJson(await call.catch(rethrowAsHttpError)));
  };
}

function rethrowAsHttpError(error: unknown): never {
  if (isClusterError(error, "NOT_FOUND")) throw notFound(error.message);
  throw clusterErrorToHttp(error);
}
