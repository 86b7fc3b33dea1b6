import type { DispatcherHandlers } from "../../../gen/skep/Dispatcher.ts";
import type { Node } from "../../../gen/skep/Node.ts";
import type { NodeOrder } from "../../../gen/skep/NodeOrder.ts";
import type { SessionMessageInput } from "../../../gen/skep/SessionMessage.ts";
import { hasFeature } from "../../../model/features/features.ts";
import type { ServiceHandlers } from "../../../rpc/api.ts";
import type { OrderKind } from "../../../rpc/orders.ts";

// Nodes before 0.6.0 have a field of the session, and a method of the dispatcher, for each kind of order.

/** Pure: the orders in the fields that the node knows. */
export function orderFields(node: Node | undefined, orders: NodeOrder[]): SessionMessageInput {
  if (orders.length === 0) return {};
  if (hasFeature(node?.description ?? null, "orders")) return { orders };
  return {
    probeOrder: orders.find(({ probes }) => probes)?.probes ?? null,
    diskOrders: orders.flatMap(({ disk }) => disk ?? []),
    hostOrders: orders.flatMap(({ host }) => host ?? []),
    adoptionOrders: orders.flatMap(({ adoption }) => adoption ?? []),
    routeTopOrders: orders.flatMap(({ routeTop }) => routeTop ?? []),
  };
}

type Handlers = ServiceHandlers<DispatcherHandlers>;

export function olderReportHandlers(report: Handlers["report"]) {
  const of = (kind: OrderKind | "traffic", orderId: string, content: object | null) => ({
    orderId,
    kind,
    isAtWork: content === null,
    [kind]: content,
  });
  return {
    reportProbes: (one, context) => report(of("probes", one.orderId, one), context),
    reportDisk: (one, context) => report(of("disk", one.orderId, one.report), context),
    reportHost: (one, context) => report(of("host", one.orderId, one.findings), context),
    reportAdoption: (one, context) => report(of("adoption", one.orderId, one.report), context),
    reportRouteTop: (one, context) => report(of("routeTop", one.orderId, one.report), context),
    reportTraffic: (one, context) => report(of("traffic", "", one), context),
  } satisfies Partial<Handlers>;
}
