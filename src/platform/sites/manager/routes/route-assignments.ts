import { isDeepStrictEqual } from "node:util";
import type { Assignment } from "../../../../gen/skep/Assignment.ts";
import type { RouteAssignment } from "../../../../gen/skep/RouteAssignment.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import type { AssignmentPart, DirtyItem } from "../../../../manager/dispatcher/assignment-index.ts";
import { type ItemKey, splitKey } from "../../../../manager/dispatcher/assignment-items.ts";
import { canaryPercentOf } from "../../../../model/canary.ts";
import { isRouted } from "../../../../model/routes/service-routes.ts";
import type { StoreEvent } from "../../../../store/objects.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { routeOwner } from "./protections/route-owners.ts";
import type { Sites } from "./protections/sites-in-effect.ts";
import { routeAssignment, routesConcerned } from "./route-extras.ts";
import { certificateItem, currentSites, getsRoutes, proxyItem } from "./route-items.ts";

const scope = "part/proxy";
/**
 * Whether a node runs the proxy is re-evaluated for each message to it, so marking this key dirty also starts or stops
 * the proxy.
 */
const proxyKey = "proxy/proxy";

/** The settings, routes and certificates for the nodes that run the proxy. */
export class RouteAssignments implements AssignmentPart {
  readonly scope = scope;
  /** The routes of each service that has any. */
  readonly #routes = new Map<string, RouteAssignment>();
  #sites: Sites = new Map();

  reset(view: StoreView): void {
    this.#sites = currentSites(view);
    this.#routes.clear();
    for (const { id } of view.all("service")) this.#refreshRoutes(id, view);
  }

  includes(view: StoreView, nodeId: string): boolean {
    return this.#routes.size > 0 && getsRoutes(view, view.get("node", nodeId));
  }

  keys(view: StoreView): ItemKey[] {
    return [
      proxyKey,
      ...[...this.#routes.keys()].map((id) => `route/${id}` as const),
      ...[...view.all("certificate")].map(({ id }) => `certificate/${id}` as const),
    ];
  }

  apply(event: StoreEvent, view: StoreView): DirtyItem[] {
    const { id } = event.object;
    const hadRoutes = this.#routes.size > 0;
    const serviceIds = [...routesConcerned(event, this.#routes)];
    if (event.table === "service") serviceIds.push(id, ...this.#refreshSites(event, view));
    if (event.table === "task" && this.#affectsWeights(event.object, view))
      serviceIds.push(event.object.serviceId);
    const dirty = serviceIds.flatMap((serviceId) => this.#refreshRoutes(serviceId, view));
    if (event.table === "certificate") dirty.push({ scope, key: `certificate/${id}` });
    if (this.#routes.size === 0) return dirty;
    if (event.table === "cluster" || !hadRoutes) dirty.push({ scope: "all", key: proxyKey });
    if (event.table === "node") dirty.push({ scope: `node/${id}`, key: proxyKey });
    return dirty;
  }

  itemOf(key: ItemKey, _nodeId: string, view: StoreView): Assignment | undefined {
    const { kind, id } = splitKey(key);
    if (kind === "proxy") return { proxy: proxyItem(view), item: kind };
    const route = kind === "route" && this.#routes.get(id);
    if (route) return { route, item: "route" };
    const certificate = kind === "certificate" && certificateItem(view, id);
    return certificate ? { certificate, item: "certificate" } : undefined;
  }

  /** A task only affects route weights during a canary update, or if a task has been failed for its HTTP errors. */
  #affectsWeights(task: Task, view: StoreView): boolean {
    const routes = this.#routes.get(task.serviceId);
    const service = routes && view.get("service", task.serviceId);
    if (routes === undefined || service === undefined) return false;
    const isEven = Object.keys(routes.weights).length === 0;
    return !isEven || Boolean(task.trafficFailure) || canaryPercentOf(service) !== undefined;
  }

  /** Returns the ids of the services whose routes may have changed with those of this one. */
  #refreshSites(event: StoreEvent & { table: "service" }, view: StoreView): string[] {
    const { object, previous } = event;
    if (!isRouted(object.spec) && !isRouted(previous?.spec)) return [];
    const isUnchanged =
      previous &&
      previous.pendingDelete === object.pendingDelete &&
      view.get("service", object.id) !== undefined &&
      isDeepStrictEqual(routeOwner(previous), routeOwner(object));
    if (isUnchanged) return [];
    const before = this.#sites;
    this.#sites = currentSites(view);
    const names = [...before.keys(), ...this.#sites.keys()].flatMap((name) => {
      const versions = [before.get(name), this.#sites.get(name)];
      const [was, is] = versions.map((site) => [site?.service.name, site?.route]);
      return isDeepStrictEqual(was, is) ? [] : versions.flatMap((site) => site?.service.name ?? []);
    });
    return [...new Set(names)].flatMap((name) => view.byName("service", name)?.id ?? []);
  }

  #refreshRoutes(id: string, view: StoreView): DirtyItem[] {
    const service = view.get("service", id);
    const routes = service && routeAssignment(view, service, this.#sites);
    if (isDeepStrictEqual(routes, this.#routes.get(id))) return [];
    if (routes === undefined) this.#routes.delete(id);
    else this.#routes.set(id, routes);
    return [{ scope, key: `route/${id}` }];
  }
}
