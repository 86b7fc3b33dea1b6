import { hasAccessLog } from "../../../../api/syntax/routes/access-log.ts";
import type { CertificateAssignment } from "../../../../gen/skep/CertificateAssignment.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { ProxyAssignment } from "../../../../gen/skep/ProxyAssignment.ts";
import type { RouteAssignment } from "../../../../gen/skep/RouteAssignment.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import { nodesOf } from "../../../../manager/orchestrator/node-list.ts";
import { specName } from "../../../../model/object-name.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import { isProxyNode, proxySettingsOf } from "../../../../model/routes/proxy-nodes.ts";
import { isRouted, previousPortsOf } from "../../../../model/routes/service-routes.ts";
import { timestampMs } from "../../../../model/time.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { ejectionPolicy } from "../traffic/ejections.ts";
import { routeWeights } from "../traffic/weights.ts";
import { routedServices, routeOwner, routeOwners } from "./protections/route-owners.ts";
import { routesInEffect, type Sites, sitesInEffect } from "./protections/sites-in-effect.ts";

/** The sites of all services. Scans them. */
export function currentSites(view: StoreView): Sites {
  return sitesInEffect(routeOwners(view));
}

/** The basic route data of each service that has routes, which `routeAssignment` extends for the proxies. */
export function routeItems(view: StoreView, sites = currentSites(view)): RouteAssignment[] {
  return routedServices(view).flatMap((service) => routeItem(view, service, sites) ?? []);
}

/** Has the protections that are in effect, so the proxies know nothing of inheritance. Undefined without routes. */
export function routeItem(
  view: StoreView,
  service: Service,
  sites: Sites,
): RouteAssignment | undefined {
  const { id, meta, spec, pendingDelete } = service;
  if (pendingDelete || !isRouted(spec)) return undefined;
  const routes = routesInEffect(routeOwner(service), sites);
  return {
    id,
    serviceName: specName(spec),
    stack: stackOfSpec(spec),
    createdMs: Math.floor(timestampMs(meta?.createdAt ?? null)),
    routes,
    formerPorts: previousPortsOf(routes, service.previousSpec),
    weights: routeWeights(service, view.tasksOfService(id), nodesOf(view)),
    ejection: ejectionPolicy(service, view.tasksOfService(id), nodesOf(view)),
    ...(hasAccessLog(spec?.annotations?.labels) && { hasAccessLog: true }),
  };
}

export function proxyItem(view: StoreView): ProxyAssignment {
  const cluster = view.cluster();
  const { proxyProtocolFrom, trustedProxies, headerBytesMax } = proxySettingsOf(cluster?.spec);
  return {
    id: "proxy",
    proxyProtocolFrom,
    trustedProxies,
    headerBytesMax,
    acmeThumbprint: cluster?.acme?.thumbprint ?? "",
  };
}

/** Undefined if the host has no certificate to serve. */
export function certificateItem(view: StoreView, host: string): CertificateAssignment | undefined {
  const served = view.get("certificate", host)?.served;
  return served ? { id: host, chain: served.chain, key: served.key } : undefined;
}

/** Whether the node is sent route assignments. */
export function getsRoutes(view: StoreView, node: Node | undefined): boolean {
  return (
    node !== undefined &&
    node.description !== null &&
    isProxyNode(node, proxySettingsOf(view.cluster()?.spec))
  );
}
