import { addressOf } from "../../../../../base/ip.ts";
import type { EndpointAssignment } from "../../../../../gen/skep/EndpointAssignment.ts";
import type { RouteAssignment } from "../../../../../gen/skep/RouteAssignment.ts";
import { defaultWeight, portOnTask } from "../../../../../model/routes/service-routes.ts";
import type { UsableSet } from "../../../../../worker/paths/usable-set.ts";
import { unmaskRoute } from "../../../model/route-mask.ts";
import { rankRoutes } from "../../../model/route-precedence.ts";
import { type RouteWithExtras, withExtras } from "./route-options.ts";

export interface Server {
  /** "address:port" */
  readonly target: string;
  readonly weight: number;
}

/** The serving tasks behind all routes of a service that have the same port and options. */
export interface Backend {
  readonly serviceId: string;
  readonly isHttp2: boolean;
  readonly isSticky: boolean;
  /** The HTML body of the backend's 503 response. */
  readonly errorPage?: string;
  readonly compresses?: true;
  /** By "task id:port". */
  readonly servers: ReadonlyMap<string, Server>;
}

/** The routes and backends that the proxy should serve. */
export interface Sites {
  /** The keys are the same on all nodes. The part after "/" identifies the error page and compression. */
  readonly backends: ReadonlyMap<string, Backend>;
  readonly routes: readonly (RouteWithExtras & {
    readonly backendKey: string;
    /** The id of the service if it has an access log, and otherwise "". */
    readonly logsAs: string;
  })[];
  /** See `unreachedServices`. */
  readonly unreached?: ReadonlySet<string>;
}

/** The routes that are in effect, and their tasks. Routes that lost a conflict with another service are skipped. */
export function planSites(set: Pick<UsableSet, "route" | "endpoint" | "silent">): Sites {
  const serving = [...set.endpoint.values()].filter(
    (assignment) => assignment.routed && assignment.serving,
  );
  const tasks = Map.groupBy(serving, ({ serviceId }) => serviceId);
  const backends = new Map<string, Backend>();
  const routes = rankRoutes(set.route.values()).flatMap(({ route, service, shadowedBy }) => {
    if (shadowedBy !== undefined) return [];
    const { port, isHttp2, isSticky } = route;
    // A leader of the previous release masks the allow list of some routes.
    const site = withExtras(unmaskRoute(route), service);
    const page = site.errorPage;
    const backendKey = [
      `${service.id}:${port}`,
      isHttp2 ? ":h2" : "",
      isSticky ? ":sticky" : "",
      page ? `/${page.key}` : "",
      route.compresses ? "/gzip" : "",
    ].join("");
    if (!backends.has(backendKey)) {
      const servers = serversOf(service, port, tasks.get(service.id) ?? []);
      backends.set(backendKey, {
        serviceId: service.id,
        isHttp2,
        isSticky,
        servers,
        ...(page && { errorPage: page.html }),
        ...(route.compresses && { compresses: true }),
      });
    }
    return { ...site, backendKey, logsAs: service.hasAccessLog ? service.id : "" };
  });
  return { backends, routes, unreached: unreachedServices(set) };
}

/** The ids of routed services whose serving tasks are all unreachable (`silent`) from this node. */
export function unreachedServices({
  endpoint,
  silent,
}: Pick<UsableSet, "endpoint" | "silent">): Set<string> {
  if (!silent?.size) return new Set();
  const tasks = [...endpoint.values()].filter(({ routed, serving }) => routed && serving);
  const services = new Set(tasks.map(({ serviceId }) => serviceId));
  for (const { id, serviceId } of tasks) if (!silent.has(id)) services.delete(serviceId);
  return services;
}

function serversOf(
  service: RouteAssignment,
  routePort: number,
  tasks: readonly EndpointAssignment[],
): Map<string, Server> {
  const servers = new Map<string, Server>();
  for (const { taskId, address, routed } of tasks) {
    const port = portOnTask(routePort, routed?.ports ?? [], service);
    if (port === undefined) continue;
    const weight = service.weights[taskId] ?? defaultWeight;
    servers.set(`${taskId}:${port}`, { target: `${addressOf(address)}:${port}`, weight });
  }
  return servers;
}
