import { routeName } from "../../../../api/syntax/routes/route-text.ts";
import { compareNames, fewNames } from "../../../../base/lists.ts";
import type { ListedProxy } from "../../../../gen/skep/ListedProxy.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import { isProxyNode, proxySettingsOf } from "../../../../model/routes/proxy-nodes.ts";
import { isRouted, routesOf } from "../../../../model/routes/service-routes.ts";
import { sameTaskSpec } from "../../../../model/specs/same-specs.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { targetSpecsOf } from "../../../storage/manager/handover/target-specs.ts";
import { stopsAllAtOnce } from "../../model/proxy-gap.ts";

/** A warning names this many nodes, and counts the others. */
const namedMax = 5;

/** The nodes that should run the proxy. The status of one that has not reported yet is null. */
export function listProxies(view: StoreView): ListedProxy[] {
  const settings = proxySettingsOf(view.cluster()?.spec);
  return [...view.all("node")]
    .filter((node) => node.status?.state !== "DOWN" && isProxyNode(node, settings))
    .flatMap(({ id, description }) => {
      if (description === null) return [];
      return {
        nodeId: id,
        hostname: description.hostname || id,
        status: description.proxy ?? null,
      };
    })
    .sort((a, b) => compareNames(a.hostname, b.hostname));
}

/** Warns about anything that keeps nodes from serving routes. Nodes with the same problem share a warning. */
export function proxyWarnings(view: StoreView): string[] {
  const proxies = listProxies(view);
  const selector = proxySettingsOf(view.cluster()?.spec).nodes;
  if (proxies.length === 0 && selector !== undefined) {
    const label = `${selector.key}=${selector.value ?? "true"}`;
    return [
      `no node serves routes, because none that is up has the label of --route-nodes: run skep node update --label-add ${label} NODE`,
    ];
  }
  const hostnamesByProblem = new Map<string, string[]>();
  for (const { hostname, status } of proxies) {
    for (const problem of status?.problems ?? []) {
      const names = hostnamesByProblem.get(problem) ?? [];
      names.push(hostname);
      hostnamesByProblem.set(problem, names);
    }
  }
  return [...hostnamesByProblem].map(
    ([problem, names]) => `routes on ${fewNames(names, namedMax)}: ${problem}`,
  );
}

/** Warnings about the routes of a spec that replaces `before`. */
export function routeWarnings(
  view: StoreView,
  { id, spec }: Pick<Service, "id" | "spec">,
  before: ServiceSpec | null,
): string[] {
  if (spec === null || !isRouted(spec)) return [];
  return [
    ...proxyWarnings(view),
    ...downtimeWarnings(spec, before),
    ...duplicateRouteWarnings(view, id, spec),
    ...grpcWarnings(view, spec),
  ];
}

// See decision 0103. Not reported as a node problem, because the node serves all other routes correctly.
function grpcWarnings(view: StoreView, spec: ServiceSpec): string[] {
  const route = routesOf(spec.annotations?.labels).find(({ isHttp2 }) => isHttp2);
  if (route === undefined) return [];
  const old = listProxies(view).flatMap(({ nodeId, hostname }) => {
    const version = view.get("node", nodeId)?.description?.haproxyVersion;
    return version?.startsWith("2.") ? `${hostname} (${version})` : [];
  });
  if (old.length === 0) return [];
  return [
    `a call of gRPC to ${routeName(route)} can run twice if its task dies before it answers, because HAProxy is older than 3.0 on ${fewNames(old, namedMax)}: make the calls safe to repeat, or upgrade HAProxy; Debian 13 has 3.0`,
  ];
}

function downtimeWarnings(spec: ServiceSpec, before: ServiceSpec | null): string[] {
  const hadGap = before !== null && isRouted(before) && stopsAllAtOnce(before);
  if (!stopsAllAtOnce(spec) || (hadGap && sameTaskSpec(before.task, spec.task))) return [];
  return [
    `an update of service ${spec.annotations?.name} stops all its tasks before new ones run, and its routes answer 503 meanwhile; use the update order start-first, or more replicas than an update replaces at a time`,
  ];
}

function duplicateRouteWarnings(view: StoreView, id: string, spec: ServiceSpec): string[] {
  const names = new Set(routesOf(spec.annotations?.labels).map(routeName));
  // The release that writes this spec may also remove the other service, or take the route from it.
  const targets = targetSpecsOf(view, stackOfSpec(spec));
  for (const other of view.all("service")) {
    if (other.id === id || other.pendingDelete) continue;
    const otherSpec = targets.has(other.id) ? targets.get(other.id) : other.spec;
    const { name, labels } = otherSpec?.annotations ?? {};
    const duplicate = routesOf(labels).find((route) => names.has(routeName(route)));
    if (duplicate === undefined) continue;
    return [
      `service ${name} has the route ${routeName(duplicate)} too: the older of the two gets its requests until you remove it from one`,
    ];
  }
  return [];
}
