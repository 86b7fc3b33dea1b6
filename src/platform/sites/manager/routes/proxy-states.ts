import type { ProxyRoutesState } from "../../../../api/syntax/reasons/kinds.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { ProxyRoutes } from "../../../../gen/skep/ProxyRoutes.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { routesDigestOf } from "../../model/routes-digest.ts";
import { routeAssignment } from "./route-extras.ts";
import { currentSites, getsRoutes } from "./route-items.ts";

/** The nodes that should run the proxy, and have not confirmed that it serves the current routes. */
export function outdatedProxies(view: StoreView): ProxyRoutes[] {
  const sites = currentSites(view);
  const digest = routesDigestOf(
    [...view.all("service")].flatMap((service) => routeAssignment(view, service, sites) ?? []),
  );
  return [...view.all("node")].flatMap((node) => {
    const state = getsRoutes(view, node) ? routesStateOf(node, digest) : undefined;
    if (state === undefined) return [];
    const problems = state === "failed" ? (node.description?.proxy?.problems ?? []) : [];
    return { hostname: node.description?.hostname || node.id, state, problems };
  });
}

/** Undefined if the node's proxy serves the routes with this digest. */
function routesStateOf(
  { description, status }: Pick<Node, "description" | "status">,
  digest: string,
): ProxyRoutesState | undefined {
  const proxy = description?.proxy;
  const isCurrent = proxy?.routes?.digest === digest;
  if (isCurrent && proxy?.routes?.isApplied) return undefined;
  if (status?.state === "DOWN") return "unreachable";
  return isCurrent ? "failed" : "pending";
}
