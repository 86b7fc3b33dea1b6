import { routeName } from "../../api/syntax/routes/route-text.ts";
import { routesAt } from "../../api/syntax/routes/routes-at.ts";
import { recentSeconds, topLimits } from "../../api/syntax/routes/top-limits.ts";
import type { RequestCountsJson, RouteTopJson } from "../../api/wire/route.ts";
import { must } from "../../base/assert.ts";
import { isClusterError } from "../../base/errors.ts";
import { newId } from "../../base/ids.ts";
import type { ListedRoute } from "../../gen/skep/ListedRoute.ts";
import type { RequestRow } from "../../gen/skep/RequestRow.ts";
import type { RouteTop } from "../../gen/skep/RouteTop.ts";
import { emptyRow, rankings, topRows } from "../../platform/sites/model/request-rows.ts";
import type { ClusterApi } from "../backend/cluster-api.ts";
import { badRequest, notFound } from "../http/http-error.ts";
import { queryInteger, queryTimeMs } from "../http/query.ts";
import { ok, type Reply } from "../http/reply.ts";
import type { RestContext, RestRequest } from "../http/request.ts";
import { trafficJson } from "../translate/cluster/metrics.ts";
import { olderLeaderError } from "./older-leader.ts";
import { pollUntilComplete } from "./until-complete.ts";

const nameLengthMax = 600;

/** Answers GET /routes/top. */
export async function routeTop(
  { query, signal }: RestRequest,
  { backend, clock, random }: RestContext,
): Promise<Reply> {
  const [seconds, limit] = [
    queryBoundedInteger(query, "seconds"),
    queryBoundedInteger(query, "limit"),
  ];
  const untilMs = queryTimeMs(query, "until") ?? Infinity;
  const endSeconds = Math.max(0, Math.round((clock.now() - untilMs) / 1_000));
  if (endSeconds >= seconds)
    throw badRequest(`invalid until: it must be within the last ${seconds} seconds`);
  const listed = await findRoutes(backend.cluster, query.get("name") ?? "");
  const routes = listed.map((route) => ({
    serviceId: route.serviceId,
    route: listedRouteName(route),
  }));
  const topRequest = { id: newId(random), routes, seconds, endSeconds };
  const poll = () => backend.cluster.getRouteTop(topRequest);
  const { top, warnings, hasRange } = await pollUntilComplete(poll, clock, signal);
  if (!hasRange && (endSeconds > 0 || seconds > recentSeconds)) throw olderLeaderError();
  return ok({
    Routes: listed.map((route) => ({
      Route: listedRouteName(route),
      ServiceName: route.serviceName,
      Traffic: route.traffic ? trafficJson(route.traffic) : null,
    })),
    Seconds: seconds,
    EndSeconds: endSeconds,
    ...listsJson(top, limit),
    Warnings: warnings,
  } satisfies RouteTopJson);
}

async function findRoutes(cluster: ClusterApi, name: string): Promise<ListedRoute[]> {
  if (name === "" || name.length > nameLengthMax)
    throw badRequest("invalid name: give a host or a service");
  const { routes } = await cluster.listRoutes({ withTraffic: true });
  const hostRoutes = routesAt(routes, name);
  if (hostRoutes.length > 0) return hostRoutes;
  const { service } = await cluster.getService({ ref: name }).catch((error: unknown) => {
    if (!isClusterError(error, "NOT_FOUND")) throw error;
    throw notFound(
      `no route or service is named ${JSON.stringify(name)}: "skep route ls" lists them`,
    );
  });
  const serviceRoutes = routes.filter(({ serviceId }) => serviceId === service?.id);
  if (serviceRoutes.length > 0) return serviceRoutes;
  throw notFound(
    `service ${service?.spec?.annotations?.name} has no route: "skep route ls" lists those that have`,
  );
}

function queryBoundedInteger(query: URLSearchParams, name: keyof typeof topLimits): number {
  const { usual, max } = topLimits[name];
  const value = queryInteger(query, name, usual);
  if (value < 1 || value > max) throw badRequest(`invalid ${name}: give a number from 1 to ${max}`);
  return value;
}

function listedRouteName({ route }: ListedRoute): string {
  return routeName(must(route, "a listed route"));
}

function listsJson(top: RouteTop | null, limit: number) {
  const list = (dimension: "clients" | "paths", by: keyof typeof rankings) =>
    topRows(top?.[dimension] ?? [], rankings[by], limit).map((row) => ({
      Name: row.name,
      ...countsJson(row),
    }));
  return {
    IsSampled: top?.isSampled ?? false,
    Total: countsJson(top?.total ?? emptyRow("")),
    BusiestClients: list("clients", "busiest"),
    RefusedClients: list("clients", "refused"),
    BusiestPaths: list("paths", "busiest"),
    SlowestPaths: list("paths", "slowest"),
    FailingPaths: list("paths", "failing"),
  };
}

function countsJson(row: RequestRow): RequestCountsJson {
  return {
    Requests: row.requests,
    Limited: row.limited,
    Refused: row.refused,
    ClientErrors: row.clientErrors,
    Errors: row.errors,
    Unanswered: row.unanswered,
    MeanMs: row.timed > 0 ? Math.round(row.sumMs / row.timed) : null,
    MaxMs: row.timed > 0 ? row.maxMs : null,
  };
}
