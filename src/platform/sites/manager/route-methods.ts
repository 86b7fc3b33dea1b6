import { routeName } from "../../../api/syntax/routes/route-text.ts";
import { sleep } from "../../../base/clock.ts";
import type { ListedRoute } from "../../../gen/skep/ListedRoute.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import { requireLeaderComponent } from "../../../manager/common/not-leader.ts";
import { required } from "../../../manager/common/resolve.ts";
import type {
  ControlDeps,
  ControlMethods,
  LeaderControlDeps,
} from "../../../manager/control/methods.ts";
import type { NodeRpc } from "../../../manager/dispatcher/node-rpc.ts";
import { isRouted } from "../../../model/routes/service-routes.ts";
import { usageIntervalMs } from "../../../model/usage.ts";
import { listRoutes } from "./routes/list-routes.ts";
import { planMaintenance } from "./routes/plan-maintenance.ts";
import { routeTop } from "./routes/route-top.ts";
import { listProxies, routeWarnings } from "./routes/route-warnings.ts";

/** When the cluster gets its first route, how long the response waits for nodes to report whether they can serve it. */
const reportWaitMs = 3_000;
const pollMs = 50;

interface RouteSources {
  readonly nodes: NodeRpc;
  readonly metrics: { readonly traffic: { readonly routes: RecentTraffic } };
}

interface RecentTraffic {
  trafficOf(serviceId: string, route: string, seconds: number): ListedRoute["traffic"];
}

/** The control methods behind `skep route`. */
export function routeMethods({
  store,
  readBarrier,
  clock,
  leader,
}: LeaderControlDeps<RouteSources>): Pick<
  ControlMethods,
  "listRoutes" | "getRouteTop" | "setMaintenance"
> {
  return {
    async listRoutes({ withTraffic }) {
      await readBarrier();
      const response = listRoutes(store.view(), clock.now());
      const records = withTraffic ? leader?.()?.metrics?.traffic.routes : undefined;
      for (const listed of response.routes) {
        const { serviceId, route } = listed;
        const traffic =
          route && records?.trafficOf(serviceId, routeName(route), usageIntervalMs / 1_000);
        if (traffic) listed.traffic = traffic;
      }
      return response;
    },
    async getRouteTop(request) {
      await readBarrier();
      return routeTop(
        request,
        store.view(),
        requireLeaderComponent(leader?.()?.nodes),
        clock.now(),
      );
    },
    async setMaintenance(request) {
      await store.update((tx) => {
        const cluster = required(tx.cluster() ?? null, "the cluster");
        const sites = planMaintenance(tx, request);
        if (request.isOn || cluster.maintenance)
          tx.update("cluster", { ...cluster, maintenance: { sites } });
      });
      return {};
    },
  };
}

/** The warnings about the routes of a service that has just been written. */
export async function awaitRouteWarnings(
  service: Service | null,
  { store, clock }: ControlDeps,
): Promise<string[]> {
  if (service === null || !isRouted(service.spec)) return [];
  const hasPendingReports = () => listProxies(store.view()).some(({ status }) => status === null);
  const endMs = clock.monotonic() + (isRouted(service.previousSpec) ? 0 : reportWaitMs);
  while (clock.monotonic() < endMs && hasPendingReports()) await sleep(clock, pollMs);
  return routeWarnings(store.view(), service, service.previousSpec);
}
