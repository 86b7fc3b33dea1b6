import type { Clock } from "../../base/clock.ts";
import { ClusterError } from "../../base/errors.ts";
import type { CheckDisksResponse } from "../../gen/skep/CheckDisksResponse.ts";
import type { DiskOrder } from "../../gen/skep/DiskOrder.ts";
import type { DiskReport } from "../../gen/skep/DiskReport.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { ReportDiskRequest } from "../../gen/skep/ReportDiskRequest.ts";
import { emptyDiskReport, largestMax } from "../../model/disk-report.ts";
import type { Store } from "../../store/store.ts";
import { OrderRelay, type Round } from "../common/order-relay.ts";

/** How long a node has to say that it is at work, and to finish. */
const answerMs = 10_000;
const workMs = 600_000;
/** An order is forgotten when its caller has not asked for this long. */
const forgetMs = 30_000;
/** Further orders are refused. */
const ordersMax = 8;
const textMax = 300;

export interface DiskOrdersDeps {
  readonly store: Pick<Store, "view">;
  readonly clock: Clock;
}

interface DiskRound extends Round<DiskOrder, DiskReport> {
  readonly startMs: number;
  askedMs: number;
  /** The nodes that have said that they are at work. */
  readonly working: Set<string>;
}

/** Hands the orders of `skep system df` and `prune` to the sessions of all nodes, and collects their reports. */
export class DiskOrders {
  readonly #deps: DiskOrdersDeps;
  readonly #relay: OrderRelay<DiskOrder, DiskReport>;
  readonly #rounds = new Map<string, DiskRound>();

  constructor(deps: DiskOrdersDeps, wakeSession: (nodeId: string) => void) {
    this.#deps = deps;
    this.#relay = new OrderRelay(wakeSession);
  }

  /** Gives the order unless its id is known, and says how far it is. Throws RESOURCE_EXHAUSTED. */
  check(order: DiskOrder): CheckDisksResponse {
    const nowMs = this.#deps.clock.monotonic();
    const nodes = [...this.#deps.store.view().all("node")];
    const round = this.#rounds.get(order.id) ?? this.#begin(order, nodes, nowMs);
    round.askedMs = nowMs;
    const asked = nodes.filter(({ id }) => round.open.has(id) || round.reports.has(id));
    const reports = asked.flatMap((node) => outcome(node, round, nowMs) ?? []);
    if (reports.length < asked.length) return { isComplete: false, reports: [] };
    round.end();
    return { isComplete: true, reports };
  }

  /** The part of the node's session message with its open orders; empty if there are none. */
  ordersFor(nodeId: string): { diskOrders?: DiskOrder[] } {
    this.#forgetAbandoned();
    const diskOrders = this.#relay.ordersFor(nodeId);
    return diskOrders.length === 0 ? {} : { diskOrders };
  }

  report(nodeId: string, { orderId, report }: ReportDiskRequest): void {
    if (report) this.#relay.report(nodeId, orderId, bounded(report));
    else this.#rounds.get(orderId)?.working.add(nodeId);
  }

  #forgetAbandoned(): void {
    for (const [id, { askedMs, end }] of this.#rounds) {
      if (this.#deps.clock.monotonic() - askedMs <= forgetMs) continue;
      end();
      this.#rounds.delete(id);
    }
  }

  #begin(order: DiskOrder, nodes: readonly Node[], nowMs: number): DiskRound {
    this.#forgetAbandoned();
    if (this.#relay.openRounds >= ordersMax) {
      throw new ClusterError(
        "RESOURCE_EXHAUSTED",
        `the disks of the nodes are being measured ${ordersMax} times already; try again when that has ended`,
      );
    }
    const orders = nodes.map(({ id }) => [id, order] as const);
    const begun = this.#relay.begin(order.id, orders);
    const round = { ...begun, startMs: nowMs, askedMs: nowMs, working: new Set<string>() };
    this.#rounds.set(order.id, round);
    return round;
  }
}

/** Undefined while the node is waited for. */
function outcome(node: Node, round: DiskRound, nowMs: number): DiskReport | undefined {
  const names = { nodeId: node.id, hostname: node.description?.hostname || node.id };
  const failed = (error: string) => ({ ...emptyDiskReport, ...names, error });
  const report = round.reports.get(node.id);
  if (report) return { ...report, ...names };
  if (node.status?.state === "DOWN") return failed("it is down");
  const waitedMs = nowMs - round.startMs;
  if (!round.working.has(node.id) && waitedMs > answerMs) {
    return failed("it does not answer, or runs an older version of Skep");
  }
  return waitedMs > workMs
    ? failed(`it has not finished in ${workMs / 60_000} minutes`)
    : undefined;
}

function bounded(report: DiskReport): DiskReport {
  const largest = report.largest.slice(0, largestMax).map((item) => ({
    ...item,
    kind: item.kind.slice(0, textMax),
    name: item.name.slice(0, textMax),
  }));
  return { ...report, nodeId: "", hostname: "", error: report.error.slice(0, textMax), largest };
}
