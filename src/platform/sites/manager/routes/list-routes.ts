import { routeName } from "../../../../api/syntax/routes/route-text.ts";
import { byText } from "../../../../base/lists.ts";
import type { ListedRoute } from "../../../../gen/skep/ListedRoute.ts";
import type { ListRoutesResponse } from "../../../../gen/skep/ListRoutesResponse.ts";
import { isServing } from "../../../../model/networks/endpoint-assignments.ts";
import { portOnTask, routedPorts } from "../../../../model/routes/service-routes.ts";
import { servesIfReachable } from "../../../../model/unreachable.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { certificateState } from "../../model/certificates/certificate-state.ts";
import { maintenanceOf } from "../../model/maintenance.ts";
import { rankRoutes } from "../../model/route-precedence.ts";
import { optionProblems } from "./check-options.ts";
import { inheritedOptions, type Site, sourceText } from "./protections/sites-in-effect.ts";
import { outdatedProxies } from "./proxy-states.ts";
import { currentSites, routeItems } from "./route-items.ts";
import { listProxies, proxyWarnings } from "./route-warnings.ts";

/** Lists all routes, sorted by name, with the tasks and nodes that serve them. */
export function listRoutes(view: StoreView, nowMs: number): ListRoutesResponse {
  const sites = currentSites(view);
  const services = routeItems(view, sites);
  if (services.length === 0) return { routes: [], proxies: [], outdatedProxies: [], warnings: [] };
  const backends = new Map(services.map(({ id }) => [id, backendsOf(view, id)]));
  const acme = view.cluster()?.acme;
  const ranked = rankRoutes(services);
  const problems = optionProblems(view, ranked);
  const routes = ranked.map(
    ({ route, service, shadowedBy }): ListedRoute => ({
      route,
      serviceId: service.id,
      serviceName: service.serviceName,
      stack: service.stack,
      certificate: certificateState(view.get("certificate", route.host), acme, nowMs),
      servingTasks: (backends.get(service.id)?.ports ?? []).filter(
        (ports) => portOnTask(route.port, ports, service) !== undefined,
      ).length,
      ...(backends.get(service.id)?.areOnDownNodes && { isOnDownNodes: true }),
      problem: shadowedBy
        ? `the older service ${shadowedBy.serviceName} has this route or its host`
        : (problems.get(route) ?? ""),
      ...(!shadowedBy && inheritanceOf(sites.get(routeName(route)))),
      ...(maintenanceOf(view.cluster(), route.host, service.stack) && { isInMaintenance: true }),
    }),
  );
  const nameOf = ({ route }: ListedRoute) => (route ? routeName(route) : "");
  routes.sort((a, b) => byText(nameOf(a), nameOf(b)));
  return {
    routes,
    proxies: listProxies(view),
    outdatedProxies: outdatedProxies(view),
    warnings: proxyWarnings(view),
  };
}

/** The routed ports of each task that gets requests. As in `usableEndpoints`, unreachable tasks are the fallback. */
function backendsOf(view: StoreView, serviceId: string) {
  const all = view.tasksOfService(serviceId);
  const serving = all.filter(isServing);
  const fallbacks = all.filter(
    (task) => servesIfReachable(task) && view.get("node", task.nodeId)?.status?.hostAnswers,
  );
  const areOnDownNodes = serving.length === 0 && fallbacks.length > 0;
  const tasks = areOnDownNodes ? fallbacks : serving;
  return {
    areOnDownNodes,
    ports: tasks.map((task) => routedPorts(task.serviceAnnotations?.labels)),
  };
}

function inheritanceOf(site: Site | undefined): Pick<ListedRoute, "inherited"> {
  const texts = (site ? inheritedOptions(site) : []).map(
    ([option, source]) => `${option} from ${sourceText(source)}`,
  );
  return texts.length === 0 ? {} : { inherited: texts.join(", ") };
}
