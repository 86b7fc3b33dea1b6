import { routeName } from "../../../api/syntax/routes/route-text.ts";
import { invalidArgument } from "../../../base/errors.ts";
import type { PortConfig } from "../../../gen/skep/PortConfig.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import { specToReturnTo } from "../../../manager/orchestrator/needed-objects.ts";
import { stackOfSpec } from "../../../model/releases.ts";
import { isRouted, routesOf } from "../../../model/routes/service-routes.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { checkRouteOptions } from "./check-options.ts";
import { listProxies } from "./route-warnings.ts";

/** Every proxy has all routes in memory. Further ones are refused. */
const clusterRoutesMax = 10_000;

/**
 * Throws INVALID_ARGUMENT if another stack has one of the hosts, also in a spec that it may yet roll back to. Services
 * without a stack may share a host, but no route. Those of one stack may, so that a deployment can move it. It also
 * throws if the spec begins to publish a port that a proxy has, and the errors of `checkRouteOptions`.
 */
export function checkRouteClaims(
  view: StoreView,
  spec: ServiceSpec,
  ownId: string,
  isDryRun = false,
): void {
  checkProxyPorts(view, spec, ownId);
  checkRouteOptions(view, spec, ownId, isDryRun);
  const wanted = routesOf(spec.annotations?.labels);
  if (wanted.length === 0) return;
  const hosts = new Set(wanted.map(({ host }) => host));
  const names = new Set(wanted.map(routeName));
  const stack = stackOfSpec(spec);
  let count = wanted.length;
  for (const service of view.all("service")) {
    if (service.id === ownId || service.pendingDelete) continue;
    const name = service.spec?.annotations?.name;
    const routes = routesOf(service.spec?.annotations?.labels);
    count += routes.length;
    const earlier = routesOf(specToReturnTo(service)?.annotations?.labels);
    const other = stackOfSpec(service.spec);
    const shared = [...routes, ...earlier].find(({ host }) => hosts.has(host));
    if (shared !== undefined && other !== stack) {
      const owner = other === "" ? `the service ${name}` : `the stack ${other} (service ${name})`;
      const until = routes.includes(shared)
        ? "remove its routes there first"
        : "wait until its update has ended";
      throw invalidArgument(
        `host ${shared.host} belongs to ${owner}: use another name, or ${until}`,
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

function checkProxyPorts(view: StoreView, spec: ServiceSpec, ownId: string): void {
  const had = webPortsOf(view.get("service", ownId)?.spec);
  for (const { publishedPort: port, publishMode } of webPortsOf(spec)) {
    if (had.some(({ publishedPort }) => publishedPort === port)) continue;
    const holders = listProxies(view).filter(({ status }) => status?.ports.includes(port));
    const [proxy] = holders;
    // A task with a host port can run on a node that has no proxy.
    const upCount = [...view.all("node")].filter(({ status }) => status?.state !== "DOWN").length;
    if (proxy === undefined || (publishMode === "HOST" && holders.length < upCount)) continue;
    const isOthers = ({ id, spec, pendingDelete }: Service) =>
      id !== ownId && !pendingDelete && isRouted(spec);
    if (!isRouted(spec) && ![...view.all("service")].some(isOthers)) return;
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
