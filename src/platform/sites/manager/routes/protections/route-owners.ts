import { turnsOff } from "../../../../../api/syntax/routes/protections.ts";
import { parseRoute } from "../../../../../api/syntax/routes/route-text.ts";
import type { RemovedRoute } from "../../../../../gen/skep/RemovedRoute.ts";
import type { Route } from "../../../../../gen/skep/Route.ts";
import type { Service } from "../../../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../../../gen/skep/ServiceSpec.ts";
import { specName } from "../../../../../model/object-name.ts";
import { stackOfSpec } from "../../../../../model/releases.ts";
import { routesOf } from "../../../../../model/routes/service-routes.ts";
import { currentRevisionOf } from "../../../../../model/specs/revisions.ts";
import { timestampMs } from "../../../../../model/time.ts";
import type { StoreView } from "../../../../../store/store-view.ts";

/** What decides the protections of a service's routes. */
export interface RouteOwner {
  readonly name: string;
  readonly stack: string;
  readonly routes: readonly Route[];
  /** False for a service that nobody has written since routes began to inherit. */
  readonly inherits: boolean;
  readonly removed: readonly FormerRoute[];
}

export interface FormerRoute extends RemovedRoute {
  readonly route: Route;
}

/** The services that have routes or are `included`. Oldest first, because the oldest wins a conflict. */
export function routedServices(
  view: StoreView,
  included: Pick<ReadonlySet<string>, "keys"> = new Set(),
): Service[] {
  // A service that this transaction creates has no date yet.
  const createdMs = ({ meta }: Service) =>
    meta?.createdAt ? Math.floor(timestampMs(meta.createdAt)) : Number.MAX_SAFE_INTEGER;
  const named = [...included.keys()].flatMap((name) => {
    const service = view.byName("service", name);
    return service && specName(service.spec) === name ? service : [];
  });
  return [...new Set([...view.servicesWith("routes"), ...named])]
    .filter(({ pendingDelete }) => !pendingDelete)
    .sort((a, b) => createdMs(a) - createdMs(b) || (a.id < b.id ? -1 : 1));
}

export function routeOwners(
  view: StoreView,
  included?: Pick<ReadonlySet<string>, "keys">,
): RouteOwner[] {
  return routedServices(view, included).map(routeOwner);
}

export function routeOwner(service: Service): RouteOwner {
  const removed = (service.inheritance?.removed ?? []).map((entry) => ({
    ...entry,
    route: parseRoute(entry.text),
  }));
  const owner = { ...ownerOfSpec(service.spec), inherits: inherits(service), removed };
  if (owner.inherits) return owner;
  // When this spec was written, "login=off" named a secret.
  const routes = owner.routes.map((route) =>
    turnsOff(route, "login") ? { ...route, login: "off" } : route,
  );
  return { ...owner, routes };
}

export function ownerOfSpec(
  spec: ServiceSpec | null,
): Pick<RouteOwner, "name" | "stack" | "routes"> {
  return {
    name: specName(spec),
    stack: stackOfSpec(spec),
    routes: routesOf(spec?.annotations?.labels),
  };
}

/** The automatic undo of the write that started the inheritance ends it again, so that it restores what served. */
export function inherits(service: Service): boolean {
  if (!service.inheritance) return false;
  const { lastFormerRevision: former } = service.inheritance;
  if (former === 0) return true;
  const { number, cause, restores } = currentRevisionOf(service);
  const isUndone = number > former + 1 && cause !== "CAUSE_UPDATE" && restores <= former;
  return !isUndone;
}
