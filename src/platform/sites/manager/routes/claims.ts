import { routeName } from "../../../../api/syntax/routes/route-text.ts";
import { invalidArgument } from "../../../../base/errors.ts";
import type { PortConfig } from "../../../../gen/skep/PortConfig.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import { specToReturnTo } from "../../../../manager/orchestrator/needed-objects.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import { isRouted, routesOf } from "../../../../model/routes/service-routes.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { checkRouteOptions } from "./check-options.ts";
import { checkTurnedOff } from "./protections/record-inheritance.ts";
import { listProxies } from "./route-warnings.ts";

/** Limited because every proxy holds all routes in memory. */
const clusterRoutesMax = 10_000;

/**
 * Throws INVALID_ARGUMENT if another stack uses one of the hosts, including in a spec that it may still roll back to.
 * Services without a stack may share a host but not a route. Services in the same stack may share a route, so that a
 * deploy can move it. Also rejects newly publishing a port that a proxy uses, and runs `checkRouteOptions`.
 */
export function checkRouteClaims(
  view: StoreView,
  spec: ServiceSpec,
  serviceId: string,
  isDryRun = false,
): void {
  checkProxyPorts(view, spec, serviceId);
  checkRouteOptions(view, spec, serviceId, isDryRun);
  checkTurnedOff(view, spec);
  const requested = routesOf(spec.annotations?.labels);
  if (requested.length === 0) return;
  const hosts = new Set(requested.map(({ host }) => host));
  const names = new Set(requested.map(routeName));
  const stack = stackOfSpec(spec);
  let count = requested.length;
  for (const service of view.all("service")) {
    if (service.id === serviceId || service.pendingDelete) continue;
    const name = service.spec?.annotations?.name;
    const routes = routesOf(service.spec?.annotations?.labels);
    count += routes.length;
    const earlier = routesOf(specToReturnTo(service)?.annotations?.labels);
    const otherStack = stackOfSpec(service.spec);
    const shared = [...routes, ...earlier].find(({ host }) => hosts.has(host));
    if (shared !== undefined && otherStack !== stack) {
      const owner =
        otherStack === "" ? `the service ${name}` : `the stack ${otherStack} (service ${name})`;
      const remedy = routes.includes(shared)
        ? "remove its routes there first"
        : "wait until its update has ended";
      throw invalidArgument(
        `host ${shared.host} belongs to ${owner}: use another name, or ${remedy}`,
      );
    }
    const same = stack === "" ? routes.find((route) => names.has(routeName(route))) : undefined;
    if (same !== undefined) {
      throw invalidArgument(
        `route ${routeName(same)} leads to the service ${name}: use another name or path, or remove it there first`,
      );
    }
  }
  if (count > clusterRoutesMax) {
    throw invalidArgument(`a swarm may have at most ${clusterRoutesMax} routes: use wildcards`);
  }
}

function checkProxyPorts(view: StoreView, spec: ServiceSpec, serviceId: string): void {
  const previousPorts = webPortsOf(view.get("service", serviceId)?.spec);
  for (const { publishedPort: port, publishMode } of webPortsOf(spec)) {
    if (previousPorts.some(({ publishedPort }) => publishedPort === port)) continue;
    const holders = listProxies(view).filter(({ status }) => status?.ports.includes(port));
    const [proxy] = holders;
    // A task with a host port can run on a node that has no proxy.
    const upCount = [...view.all("node")].filter(({ status }) => status?.state !== "DOWN").length;
    if (proxy === undefined || (publishMode === "HOST" && holders.length < upCount)) continue;
    const isOtherRoutedService = ({ id, spec, pendingDelete }: Service) =>
      id !== serviceId && !pendingDelete && isRouted(spec);
    // If this write removes the cluster's last route, the proxies stop and free their ports.
    if (!isRouted(spec) && ![...view.all("service")].some(isOtherRoutedService)) return;
    throw invalidArgument(
      `port '${port}' is already in use for routes on ${proxy.hostname}: give the service a route (--route HOST:PORT), or publish another port`,
    );
  }
}

function webPortsOf(spec: ServiceSpec | null | undefined): PortConfig[] {
  return (spec?.endpoint?.ports ?? []).filter(
    ({ protocol, publishedPort }) => protocol === "TCP" && [80, 443].includes(publishedPort),
  );
}
