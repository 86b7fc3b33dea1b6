import type { Clock } from "../../../base/clock.ts";
import type { CheckDisksResponse } from "../../../gen/skep/CheckDisksResponse.ts";
import type { DiskOrder } from "../../../gen/skep/DiskOrder.ts";
import type { DiskReport } from "../../../gen/skep/DiskReport.ts";
import type { ReportDiskRequest } from "../../../gen/skep/ReportDiskRequest.ts";
import { PolledOrders } from "../../../manager/common/polled-orders.ts";
import { emptyDiskReport, largestMax } from "../../../model/disk-report.ts";
import type { Store } from "../../../store/store.ts";

const kind = { workMs: 600_000, activity: "the disks of the nodes are being measured" };
const failures = {
  down: "it is down",
  silent: "it does not answer, or runs an older version of Skep",
  slow: `it has not finished in ${kind.workMs / 60_000} minutes`,
};
const textMax = 300;

export interface DiskOrdersDeps {
  readonly store: Pick<Store, "view">;
  readonly clock: Clock;
}

/** Hands the orders of `skep system df` and `prune` to the sessions of all nodes, and collects their reports. */
export class DiskOrders {
  readonly #deps: DiskOrdersDeps;
  readonly #orders: PolledOrders<DiskOrder, DiskReport>;

  constructor(deps: DiskOrdersDeps, wakeSession: (nodeId: string) => void) {
    this.#deps = deps;
    this.#orders = new PolledOrders(kind, deps.clock, wakeSession);
  }

  /** Gives the order unless its id is known, and says how far it is. Throws RESOURCE_EXHAUSTED. */
  check(order: DiskOrder): CheckDisksResponse {
    const answers = this.#orders.poll(order, [...this.#deps.store.view().all("node")]);
    const reports = (answers ?? []).map(({ node, report }) => ({
      ...(typeof report === "string" ? { ...emptyDiskReport, error: failures[report] } : report),
      nodeId: node.id,
      hostname: node.description?.hostname || node.id,
    }));
    return { isComplete: answers !== undefined, reports };
  }

  /** The part of the node's session message with its open orders; empty if there are none. */
  ordersFor(nodeId: string): { diskOrders?: DiskOrder[] } {
    const diskOrders = this.#orders.ordersFor(nodeId);
    return diskOrders.length === 0 ? {} : { diskOrders };
  }

  report(nodeId: string, { orderId, report }: ReportDiskRequest): void {
    this.#orders.report(nodeId, orderId, report && bounded(report));
  }
}

function bounded(report: DiskReport): DiskReport {
  const largest = report.largest.slice(0, largestMax).map((item) => ({
    ...item,
    kind: item.kind.slice(0, textMax),
    name: item.name.slice(0, textMax),
  }));
  return { ...report, nodeId: "", hostname: "", error: report.error.slice(0, textMax), largest };
}
