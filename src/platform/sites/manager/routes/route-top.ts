import type { GetRouteTopResponse } from "../../../../gen/skep/GetRouteTopResponse.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { RouteTopOrder } from "../../../../gen/skep/RouteTopOrder.ts";
import type { NodeRpc } from "../../../../manager/dispatcher/node-rpc.ts";
import { timestampMs } from "../../../../model/time.ts";
import { hostnameOf } from "../../../../model/volumes/copies.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { RequestRows, rankedMax } from "../../model/request-rows.ts";
import { getsRoutes } from "./route-items.ts";

const rpcOptions = {
  kind: "routeTop",
  workMs: 10_000,
  activity: "the requests of routes are being collected",
} as const;
const failures = {
  down: "it is down",
  silent: "it does not answer",
  slow: "it does not answer",
};

/** Asks the nodes with a proxy for the rows of `skep route top`, and adds them up. */
export function routeTop(
  request: RouteTopOrder,
  view: StoreView,
  nodes: NodeRpc,
  nowMs: number,
): GetRouteTopResponse {
  const ageSeconds = (object: Pick<Node, "meta"> | undefined) =>
    Math.floor((nowMs - timestampMs(object?.meta?.createdAt ?? null)) / 1_000);
  const proxies = [...view.all("node")].filter((node) => getsRoutes(view, node));
  const responses = nodes.poll(
    rpcOptions,
    request.id,
    proxies.map((node) => [node, request]),
  );
  if (responses === undefined) return { isComplete: false, top: null, warnings: [] };
  const warnings: string[] = [];
  // No requests can be missing from before the oldest of the services existed.
  const ages = request.routes.map(({ serviceId }) => ageSeconds(view.get("service", serviceId)));
  const seconds = Math.min(request.seconds, Math.max(...ages));
  const sum = new RequestRows();
  for (const { node, report } of responses) {
    if (typeof report === "string") {
      warnings.push(missingNodeWarning(node, report));
      continue;
    }
    if (report.top) sum.merge(report.top);
    // Allow 10 seconds, because a node's worker starts shortly after the node has joined.
    if (report.uptimeSeconds < Math.min(seconds, ageSeconds(node) - 10)) {
      warnings.push(
        `the daemon of node ${hostnameOf(node)} started ${report.uptimeSeconds} s ago, so its earlier requests are missing`,
      );
    }
  }
  return { isComplete: true, top: sum.trim(rankedMax).top(), warnings };
}

function missingNodeWarning(node: Node, why: keyof typeof failures): string {
  return `the requests at node ${hostnameOf(node)} are missing, because ${failures[why]}`;
}
