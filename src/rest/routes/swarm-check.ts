import { isClusterError } from "../../base/errors.ts";
import { newId } from "../../base/ids.ts";
import type { CheckedHost } from "../../gen/skep/CheckedHost.ts";
import { badRequest, notFound } from "../http/http-error.ts";
import { queryFlag } from "../http/query.ts";
import { ok, type Reply } from "../http/reply.ts";
import type { RestContext, RestRequest, Route } from "../http/request.ts";
import { swarmCheckJson } from "../translate/cluster/swarm-check.ts";
import { pollUntilComplete } from "./until-complete.ts";

/** Forecasts the impact of losing each host. Docker's API has no such path. */
export const swarmCheckRoutes: readonly Route[] = [
  { method: "GET", pattern: "/swarm/check", handler: check, cluster: true },
];

async function check({ query, signal }: RestRequest, context: RestContext): Promise<Reply> {
  const forecast = await context.backend.cluster
    .getForecast({ node: query.get("node") ?? "" })
    .catch(rethrowAsHttpError);
  const nodeIds = forecast.nodes.filter(({ down }) => !down).map(({ nodeId }) => nodeId);
  const hosts = queryFlag(query, "brief")
    ? []
    : await checkHosts(nodeIds, context, signal).catch(rethrowAsHttpError);
  return ok(swarmCheckJson(forecast, hosts));
}

async function checkHosts(
  nodeIds: string[],
  { backend, clock, random }: RestContext,
  signal: AbortSignal,
): Promise<CheckedHost[]> {
  const request = { orderId: newId(random), nodeIds };
  return (await pollUntilComplete(() => backend.cluster.checkHosts(request), clock, signal)).hosts;
}

function rethrowAsHttpError(error: unknown): never {
  if (isClusterError(error, "NOT_FOUND")) throw notFound(error.message);
  if (isClusterError(error, "INVALID_ARGUMENT")) throw badRequest(error.message);
  throw error;
}
