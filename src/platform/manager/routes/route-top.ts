import type { Clock } from "../../../base/clock.ts";
import type { GetRouteTopResponse } from "../../../gen/skep/GetRouteTopResponse.ts";
import type { Node } from "../../../gen/skep/Node.ts";
import type { ReportRouteTopRequest } from "../../../gen/skep/ReportRouteTopRequest.ts";
import type { RouteTopOrder } from "../../../gen/skep/RouteTopOrder.ts";
import type { RouteTopReport } from "../../../gen/skep/RouteTopReport.ts";
import { PolledOrders } from "../../../manager/common/polled-orders.ts";
import { hasFeature } from "../../../model/features/features.ts";
import { RequestRows, rankedMax } from "../../../model/routes/request-rows.ts";
import { timestampMs } from "../../../model/time.ts";
import { hostnameOf } from "../../../model/volumes/copies.ts";
import type { Store } from "../../../store/store.ts";
import { getsRoutes } from "./route-items.ts";

const kind = { workMs: 10_000, activity: "the requests of routes are being collected" };
const failures = {
  down: "it is down",
  silent: "it does not answer",
  slow: "it does not answer",
  old: 'it runs an older version of Skep: run "skep node upgrade"',
};

export interface RouteTopOrdersDeps {
  readonly store: Pick<Store, "view">;
  readonly clock: Clock;
}

/** Asks the nodes with a proxy for the rows of `skep route top`, and adds them up. */
export class RouteTopOrders {
  readonly #deps: RouteTopOrdersDeps;
  readonly #orders: PolledOrders<RouteTopOrder, RouteTopReport>;

  constructor(deps: RouteTopOrdersDeps, wakeSession: (nodeId: string) => void) {
    this.#deps = deps;
    this.#orders = new PolledOrders(kind, deps.clock, wakeSession);
  }

  /** Gives the order unless its id is known, and says how far it is. Throws RESOURCE_EXHAUSTED. */
  check(order: RouteTopOrder): GetRouteTopResponse {
    const view = this.#deps.store.view();
    const proxies = [...view.all("node")].filter((node) => getsRoutes(view, node));
    const isNew = ({ description }: Node) => hasFeature(description, "route-latency");
    const answers = this.#orders.poll(order, proxies.filter(isNew));
    if (answers === undefined) return { isComplete: false, top: null, warnings: [] };
    const warnings = proxies.filter((node) => !isNew(node)).map((node) => missing(node, "old"));
    const ages = order.routes.map(({ serviceId }) =>
      this.#ageSeconds(view.get("service", serviceId)),
    );
    const seconds = Math.min(order.seconds, Math.max(...ages));
    const sum = new RequestRows();
    for (const { node, report } of answers) {
      if (typeof report === "string") {
        warnings.push(missing(node, report));
        continue;
      }
      if (report.top) sum.merge(report.top);
      // A node's worker starts a moment after it has joined.
      if (report.uptimeSeconds < Math.min(seconds, this.#ageSeconds(node) - 10)) {
        warnings.push(
          `the daemon of node ${hostnameOf(node)} started ${report.uptimeSeconds} s ago, so its earlier requests are missing`,
        );
      }
    }
    return { isComplete: true, top: sum.trim(rankedMax).top(), warnings };
  }

  /** The part of the node's session message with its open orders; empty if there are none. */
  ordersFor(nodeId: string): { routeTopOrders?: RouteTopOrder[] } {
    const routeTopOrders = this.#orders.ordersFor(nodeId);
    return routeTopOrders.length === 0 ? {} : { routeTopOrders };
  }

  report(nodeId: string, { orderId, report }: ReportRouteTopRequest): void {
    this.#orders.report(nodeId, orderId, report);
  }

  #ageSeconds(object: Pick<Node, "meta"> | undefined): number {
    return Math.floor(
      (this.#deps.clock.now() - timestampMs(object?.meta?.createdAt ?? null)) / 1_000,
    );
  }
}

function missing(node: Node, why: keyof typeof failures): string {
  return `the requests at node ${hostnameOf(node)} are missing, because ${failures[why]}`;
}
