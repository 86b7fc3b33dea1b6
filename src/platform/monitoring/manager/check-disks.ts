import type { CheckDisksResponse } from "../../../gen/skep/CheckDisksResponse.ts";
import type { DiskOrder } from "../../../gen/skep/DiskOrder.ts";
import type { DiskReport } from "../../../gen/skep/DiskReport.ts";
import type { NodeRpc } from "../../../manager/dispatcher/node-rpc.ts";
import { emptyDiskReport, largestMax } from "../../../model/disk-report.ts";
import type { StoreView } from "../../../store/store-view.ts";

const pollOptions = {
  kind: "disk",
  workMs: 600_000,
  activity: "the disks of the nodes are being measured",
} as const;
const failures = {
  down: "it is down",
  silent: "it does not answer",
  slow: `it has not finished in ${pollOptions.workMs / 60_000} minutes`,
};
const textMax = 300;

/** Polls all nodes for `skep system df` and `prune`. */
export function checkDisks(
  command: DiskOrder,
  view: StoreView,
  nodes: NodeRpc,
): CheckDisksResponse {
  const responses = nodes.poll(
    pollOptions,
    command.id,
    [...view.all("node")].map((node) => [node, command]),
  );
  const reports = (responses ?? []).map(({ node, report }) => ({
    ...(typeof report === "string"
      ? { ...emptyDiskReport, error: failures[report] }
      : truncateReport(report)),
    nodeId: node.id,
    hostname: node.description?.hostname || node.id,
  }));
  return { isComplete: responses !== undefined, reports };
}

function truncateReport(report: DiskReport): DiskReport {
  const largest = report.largest.slice(0, largestMax).map((item) => ({
    ...item,
    kind: item.kind.slice(0, textMax),
    name: item.name.slice(0, textMax),
  }));
  return { ...report, error: report.error.slice(0, textMax), largest };
}
