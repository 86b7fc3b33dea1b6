import { recentSeconds } from "../../../../api/syntax/routes/top-limits.ts";
import { formatDuration } from "../../../../base/duration.ts";
import type { GetRouteTopResponse } from "../../../../gen/skep/GetRouteTopResponse.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { RouteTopOrder } from "../../../../gen/skep/RouteTopOrder.ts";
import type { RouteTopReport } from "../../../../gen/skep/RouteTopReport.ts";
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
  outdated: "its version of Skep knows only the last hour",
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
  const { endSeconds = 0 } = request;
  const sum = new RequestRows();
  for (const { node, report } of responses) {
    if (typeof report === "string") {
      warnings.push(missingNodeWarning(node, report));
      continue;
    }
    // The previous release would pass off its last hour as any range.
    if (
      report.historySeconds === undefined &&
      (endSeconds > 0 || request.seconds > recentSeconds)
    ) {
      warnings.push(missingNodeWarning(node, "outdated"));
      continue;
    }
    if (report.top) sum.merge(report.top);
    // Allow 10 seconds, because a node's worker starts shortly after the node has joined.
    const range = { seconds: Math.min(seconds, ageSeconds(node) - 10), endSeconds };
    warnings.push(...gapWarnings(hostnameOf(node), report, range));
  }
  return { isComplete: true, top: sum.trim(rankedMax).top(), warnings, hasRange: true };
}

function gapWarnings(
  host: string,
  { uptimeSeconds, historySeconds = 0 }: RouteTopReport,
  { seconds, endSeconds }: { readonly seconds: number; readonly endSeconds: number },
): string[] {
  if (uptimeSeconds >= seconds) return [];
  const ago = (age: number) => `${formatDuration(age * 1e9)} ago`;
  const start = `the daemon of node ${host} started ${ago(uptimeSeconds)}`;
  if (historySeconds <= uptimeSeconds) return [`${start}, so its earlier requests are missing`];
  if (uptimeSeconds >= endSeconds)
    return [`${start}, so it lacks the earlier clients, and the requests while it was stopped`];
  return historySeconds < seconds
    ? [`node ${host} began to record requests ${ago(historySeconds)}`]
    : [];
}

function missingNodeWarning(node: Node, why: keyof typeof failures): string {
  return `the requests at node ${hostnameOf(node)} are missing, because ${failures[why]}`;
}
