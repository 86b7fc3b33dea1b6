import type { ProxyRoutesState } from "../../api/syntax/reasons/kinds.ts";
import { routeOptions } from "../../api/syntax/routes/route-text.ts";
import type { RouteCertificateJson, RouteJson, RouteListJson } from "../../api/wire/route.ts";
import { must } from "../../base/assert.ts";
import type { ListedRoute } from "../../gen/skep/ListedRoute.ts";
import { readJson } from "../http/body.ts";
import { anyValueOf, parseFilters } from "../http/filters.ts";
import { queryFlag } from "../http/query.ts";
import { empty, ok, type Reply } from "../http/reply.ts";
import type { RestContext, RestRequest, Route } from "../http/request.ts";
import { trafficJson } from "../translate/cluster/metrics.ts";
import { JsonObject } from "../translate/fields/json-object.ts";
import { timestampJson } from "../translate/fields/time.ts";
import { withPlainErrors } from "./plain-errors.ts";

/** The routes from host names to services. Docker's API has no such paths. */
export const siteRoutes: readonly Route[] = [
  { method: "GET", pattern: "/routes", handler: list },
  { method: "GET", pattern: "/routes/top", handler: withPlainErrors(top), cluster: true },
  {
    method: "POST",
    pattern: "/routes/maintenance",
    handler: withPlainErrors(setMaintenance),
    cluster: true,
  },
  {
    method: "DELETE",
    pattern: "/routes/maintenance",
    handler: withPlainErrors(setMaintenance),
    cluster: true,
  },
];

const issuers = {
  ISSUER_CLUSTER: "cluster",
  ISSUER_ACME: "acme",
  ISSUER_SECRET: "secret",
} as const;

async function list({ query }: RestRequest, { backend }: RestContext): Promise<Reply> {
  const filters = parseFilters(query, ["name", "service", "stack"]);
  const anyValueMatches = anyValueOf(filters);
  const matches = ({ Host, Path, ServiceName, Stack }: RouteJson) =>
    anyValueMatches("name", (prefix) => (Host + Path).startsWith(prefix)) &&
    anyValueMatches("service", (service) => service === ServiceName) &&
    anyValueMatches("stack", (stack) => stack === Stack);
  const { routes, proxies, outdatedProxies, warnings } = await backend.cluster.listRoutes({
    withTraffic: queryFlag(query, "traffic"),
  });
  return ok({
    Routes: routes.map(routeJson).filter(matches),
    Proxies: proxies.map(({ nodeId, hostname, status }) => ({
      NodeID: nodeId,
      Hostname: hostname,
      Ports: status?.ports ?? [],
      Problems: status?.problems ?? [],
    })),
    ...(outdatedProxies.length > 0 && {
      OutdatedProxies: outdatedProxies.map(({ hostname, state, problems }) => ({
        Hostname: hostname,
        State: state as ProxyRoutesState,
        Problems: problems,
      })),
    }),
    Warnings: warnings,
  } satisfies RouteListJson);
}

async function top(request: RestRequest, context: RestContext): Promise<Reply> {
  const { routeTop } = await import("./route-top.ts");
  return await routeTop(request, context);
}

async function setMaintenance(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const isOn = request.method === "POST";
  const object = new JsonObject(isOn ? await readJson(request) : {});
  await backend.cluster.setMaintenance({
    hosts: request.query.getAll("names").flatMap((names) => names.split(",")),
    isOn,
    page: object.text("Page"),
    allowed: [...object.texts("Allow")],
  });
  return empty(204);
}

function routeJson(listed: ListedRoute): RouteJson {
  const route = must(listed.route, "a listed route");
  return {
    Host: route.host,
    Path: route.path,
    Port: route.port,
    Options: routeOptions(route),
    ...(listed.inherited && { Inherited: listed.inherited }),
    ServiceID: listed.serviceId,
    ServiceName: listed.serviceName,
    Stack: listed.stack,
    ServingTasks: listed.servingTasks,
    ...(listed.isOnDownNodes && { OnDownNodes: true }),
    Problem: listed.problem,
    ...(listed.isInMaintenance && { Maintenance: true }),
    ...(listed.traffic && { Traffic: trafficJson(listed.traffic) }),
    Certificate: certificateJson(listed),
  };
}

function certificateJson({ certificate: state }: ListedRoute): RouteCertificateJson | null {
  if (!state?.expiresAt || state.issuer === "ISSUER_NONE") return null;
  return {
    Issuer: issuers[state.issuer],
    IssuerName: state.issuerName,
    ExpiresAt: timestampJson(state.expiresAt),
    Note: state.note,
    IsProblem: state.isProblem,
  };
}
