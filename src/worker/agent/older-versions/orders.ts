import type { NodeOrder } from "../../../gen/skep/NodeOrder.ts";
import type { NodeReportInput } from "../../../gen/skep/NodeReport.ts";
import type { SessionMessage } from "../../../gen/skep/SessionMessage.ts";

// Leaders before 0.6.0 have a field of the session, and a method of the dispatcher, for each kind of order.

export function olderOrders(message: SessionMessage): NodeOrder[] {
  return [
    ...(message.probeOrder ? [{ kind: "probes", probes: message.probeOrder } as const] : []),
    ...message.diskOrders.map((disk) => ({ kind: "disk", disk }) as const),
    ...message.hostOrders.map((host) => ({ kind: "host", host }) as const),
    ...message.adoptionOrders.map((adoption) => ({ kind: "adoption", adoption }) as const),
    ...message.routeTopOrders.map((routeTop) => ({ kind: "routeTop", routeTop }) as const),
  ];
}

/** Pure: the method and request for a report; undefined if such a leader does not take it. */
export function olderCall({ orderId = "", isAtWork, ...one }: NodeReportInput) {
  const done = <Content>(content: Content) => (isAtWork ? null : content);
  if (one.disk) return ["ReportDisk", { orderId, report: done(one.disk) }] as const;
  if (one.host) return ["ReportHost", { orderId, findings: done(one.host) }] as const;
  if (one.adoption) return ["ReportAdoption", { orderId, report: done(one.adoption) }] as const;
  if (one.routeTop) return ["ReportRouteTop", { orderId, report: done(one.routeTop) }] as const;
  if (one.probes && !isAtWork) return ["ReportProbes", { ...one.probes, orderId }] as const;
  return one.traffic ? (["ReportTraffic", one.traffic] as const) : undefined;
}
