import type { Clock } from "../../../../base/clock.ts";
import { ClusterError } from "../../../../base/errors.ts";
import type { AdoptionOrder } from "../../../../gen/skep/AdoptionOrder.ts";
import type { AdoptionReport } from "../../../../gen/skep/AdoptionReport.ts";
import type { AdoptionRound } from "../../../../gen/skep/AdoptionRound.ts";
import type { CheckAdoptionResponse } from "../../../../gen/skep/CheckAdoptionResponse.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { ReportAdoptionRequest } from "../../../../gen/skep/ReportAdoptionRequest.ts";
import { OrderRelay, type Round } from "../../../../manager/common/order-relay.ts";
import { hostnameOf, isDown } from "../../../../model/volumes/copies.ts";
import type { Store } from "../../../../store/store.ts";

/** How long a node has to say that it is at work. The work has no limit here: a copy that stands still fails there. */
const answerMs = 30_000;
/** A round is forgotten, with the secrets in its reports, when its caller has not asked for this long. */
const forgetMs = 30_000;
/** Further rounds are refused. */
const roundsMax = 8;

interface OpenRound extends Round<AdoptionOrder, AdoptionReport> {
  readonly startMs: number;
  askedMs: number;
  readonly working: Set<string>;
}

export interface AdoptionOrdersDeps {
  readonly store: Pick<Store, "view">;
  readonly clock: Clock;
}

/** Hands the orders of `skep adopt` to the sessions of nodes, and collects their reports. */
export class AdoptionOrders {
  readonly #deps: AdoptionOrdersDeps;
  readonly #relay: OrderRelay<AdoptionOrder, AdoptionReport>;
  readonly #rounds = new Map<string, OpenRound>();

  constructor(deps: AdoptionOrdersDeps, wakeSession: (nodeId: string) => void) {
    this.#deps = deps;
    this.#relay = new OrderRelay(wakeSession);
  }

  /** Gives the orders unless the round is known, and says how far it is. Throws RESOURCE_EXHAUSTED. */
  check({ id, orders }: AdoptionRound): CheckAdoptionResponse {
    const nowMs = this.#deps.clock.monotonic();
    const view = this.#deps.store.view();
    const round = this.#rounds.get(id) ?? this.#begin({ id, orders }, nowMs);
    round.askedMs = nowMs;
    const reports = orders.flatMap(({ nodeId }) => {
      const node = view.get("node", nodeId);
      const names = { nodeId, hostname: node ? hostnameOf(node) : nodeId };
      const report = round.reports.get(nodeId);
      if (report) return { ...report, ...names };
      const isSilent = !round.working.has(nodeId) && nowMs - round.startMs > answerMs;
      const error = obstacleOf(node) ?? (isSilent ? "it does not answer" : undefined);
      return error === undefined ? [] : { ...names, error, survey: null, items: [], secrets: [] };
    });
    if (reports.length < orders.length) return { isComplete: false, reports: [] };
    this.#forget(id);
    return { isComplete: true, reports };
  }

  /** The part of the node's session message with its open orders; empty if there are none. */
  ordersFor(nodeId: string): { adoptionOrders?: AdoptionOrder[] } {
    this.#forgetAbandoned();
    const adoptionOrders = this.#relay.ordersFor(nodeId);
    return adoptionOrders.length === 0 ? {} : { adoptionOrders };
  }

  report(nodeId: string, { orderId, report }: ReportAdoptionRequest): void {
    if (report) this.#relay.report(nodeId, orderId, report);
    else this.#rounds.get(orderId)?.working.add(nodeId);
  }

  #begin({ id, orders }: AdoptionRound, nowMs: number): OpenRound {
    this.#forgetAbandoned();
    if (this.#rounds.size >= roundsMax) {
      const message = `${roundsMax} projects are being adopted already; try again when one has ended`;
      throw new ClusterError("RESOURCE_EXHAUSTED", message);
    }
    const begun = this.#relay.begin(
      id,
      orders.map((order) => [order.nodeId, { ...order, id }] as const),
    );
    const round = { ...begun, startMs: nowMs, askedMs: nowMs, working: new Set<string>() };
    this.#rounds.set(id, round);
    return round;
  }

  #forgetAbandoned(): void {
    for (const [id, { askedMs }] of this.#rounds) {
      if (this.#deps.clock.monotonic() - askedMs > forgetMs) this.#forget(id);
    }
  }

  #forget(id: string): void {
    this.#rounds.get(id)?.end();
    this.#rounds.delete(id);
  }
}

function obstacleOf(node: Node | undefined): string | undefined {
  if (isDown(node)) return "it is down: bring it back, or remove it from the swarm";
  const isOld = node?.description && !node.description.docker;
  return isOld ? "its version of Skep cannot adopt: upgrade it" : undefined;
}
