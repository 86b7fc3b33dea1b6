import type { Clock } from "../../../../base/clock.ts";
import type { CheckedHost } from "../../../../gen/skep/CheckedHost.ts";
import type { CheckHostsRequest } from "../../../../gen/skep/CheckHostsRequest.ts";
import type { CheckHostsResponse } from "../../../../gen/skep/CheckHostsResponse.ts";
import type { HostFindings } from "../../../../gen/skep/HostFindings.ts";
import type { HostOrder } from "../../../../gen/skep/HostOrder.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { ReportHostRequest } from "../../../../gen/skep/ReportHostRequest.ts";
import { PolledOrders } from "../../../../manager/common/polled-orders.ts";
import { hasFeature } from "../../../../model/features/features.ts";
import { hostnameOf } from "../../../../model/volumes/copies.ts";
import type { Store } from "../../../../store/store.ts";

const kind = { workMs: 60_000, activity: "the hosts are being examined" };
const failures = {
  down: "it is down",
  silent: "it does not answer",
  slow: "its doctor has not finished in a minute",
};
/** What a node says beyond these limits is dropped. */
const problemsMax = 30;
const textMax = 1_000;

/** Has nodes examine their hosts for `skep swarm check`. */
export class HostOrders {
  readonly #store: Pick<Store, "view">;
  readonly #orders: PolledOrders<HostOrder, HostFindings>;

  constructor(
    deps: { readonly store: Pick<Store, "view">; readonly clock: Clock },
    wakeSession: (nodeId: string) => void,
  ) {
    this.#store = deps.store;
    this.#orders = new PolledOrders(kind, deps.clock, wakeSession);
  }

  /** Gives the order unless its id is known, and says how far it is. Throws RESOURCE_EXHAUSTED. */
  check({ orderId, nodeIds }: CheckHostsRequest): CheckHostsResponse {
    const nodes = nodeIds.flatMap((id) => this.#store.view().get("node", id) ?? []);
    const isOld = ({ description }: Node) =>
      description !== null && !hasFeature(description, "host-checks");
    const answers = this.#orders.poll(
      { id: orderId },
      nodes.filter((node) => !isOld(node)),
    );
    if (answers === undefined) return { isComplete: false, hosts: [] };
    const asked = answers.map(({ node, report }) =>
      typeof report === "string"
        ? unexamined(node, failures[report], `run "skep system doctor" on ${hostnameOf(node)}`)
        : { nodeId: node.id, findings: report, unexamined: null },
    );
    const old = nodes
      .filter(isOld)
      .map((node) =>
        unexamined(node, "it runs an older version of Skep", 'run "skep node upgrade"'),
      );
    return { isComplete: true, hosts: [...asked, ...old] };
  }

  /** The part of the node's session message with its open orders; empty if there are none. */
  ordersFor(nodeId: string): { hostOrders?: HostOrder[] } {
    const hostOrders = this.#orders.ordersFor(nodeId);
    return hostOrders.length === 0 ? {} : { hostOrders };
  }

  report(nodeId: string, { orderId, findings }: ReportHostRequest): void {
    this.#orders.report(nodeId, orderId, findings && bounded(findings));
  }
}

function unexamined({ id }: Node, reason: string, remedy: string): CheckedHost {
  return {
    nodeId: id,
    findings: null,
    unexamined: { text: `it was not examined, because ${reason}`, remedy },
  };
}

function bounded({ rebootReason, problems }: HostFindings): HostFindings {
  return {
    rebootReason: rebootReason.slice(0, textMax),
    problems: problems.slice(0, problemsMax).map(({ text, remedy }) => ({
      text: text.slice(0, textMax),
      remedy: remedy.slice(0, textMax),
    })),
  };
}
