import type { Clock } from "../../base/clock.ts";
import { ClusterError } from "../../base/errors.ts";
import type { Node } from "../../gen/skep/Node.ts";
import { OrderRelay, type Round } from "./order-relay.ts";

/** How long a node has to say that it is at work. */
const answerMs = 10_000;
/** An order is forgotten when its caller has not asked for this long. */
const forgetMs = 30_000;
/** Further orders are refused. */
const ordersMax = 8;

export interface PolledKind {
  /** How long a node has to finish. */
  readonly workMs: number;
  /** For the refusal of too many orders, such as "the hosts are being examined". */
  readonly activity: string;
}

/** A node's report, or why it has given none. */
export interface Answer<Report> {
  readonly node: Node;
  readonly report: Report | "down" | "silent" | "slow";
}

interface PolledRound<Order, Report> extends Round<Order, Report> {
  readonly startMs: number;
  askedMs: number;
  /** The nodes that have said that they are at work. */
  readonly working: Set<string>;
}

/** Orders to nodes that may take longer than a call to the leader. The caller repeats its call until all have answered. */
export class PolledOrders<Order extends { readonly id: string }, Report extends object> {
  readonly #kind: PolledKind;
  readonly #clock: Clock;
  readonly #relay: OrderRelay<Order, Report>;
  readonly #rounds = new Map<string, PolledRound<Order, Report>>();

  constructor(kind: PolledKind, clock: Clock, wakeSession: (nodeId: string) => void) {
    this.#kind = kind;
    this.#clock = clock;
    this.#relay = new OrderRelay(wakeSession);
  }

  /** Gives the order unless its id is known. Undefined while a node is waited for. Throws RESOURCE_EXHAUSTED. */
  poll(order: Order, nodes: readonly Node[]): Answer<Report>[] | undefined {
    const nowMs = this.#clock.monotonic();
    const round = this.#rounds.get(order.id) ?? this.#begin(order, nodes, nowMs);
    round.askedMs = nowMs;
    const answers: Answer<Report>[] = [];
    for (const node of nodes.filter(({ id }) => round.open.has(id) || round.reports.has(id))) {
      const report = round.reports.get(node.id) ?? this.#failure(node, round);
      if (report === undefined) return undefined;
      answers.push({ node, report });
    }
    round.end();
    return answers;
  }

  ordersFor(nodeId: string): Order[] {
    this.#forgetAbandoned();
    return this.#relay.ordersFor(nodeId);
  }

  /** Without a report, the node only says that it is at work. */
  report(nodeId: string, orderId: string, report: Report | null): void {
    if (report) this.#relay.report(nodeId, orderId, report);
    else this.#rounds.get(orderId)?.working.add(nodeId);
  }

  #failure(node: Node, { startMs, askedMs, working }: PolledRound<Order, Report>) {
    if (node.status?.state === "DOWN") return "down";
    if (!working.has(node.id) && askedMs - startMs > answerMs) return "silent";
    return askedMs - startMs > this.#kind.workMs ? "slow" : undefined;
  }

  #forgetAbandoned(): void {
    for (const [id, { askedMs, end }] of this.#rounds) {
      if (this.#clock.monotonic() - askedMs <= forgetMs) continue;
      end();
      this.#rounds.delete(id);
    }
  }

  #begin(order: Order, nodes: readonly Node[], nowMs: number): PolledRound<Order, Report> {
    this.#forgetAbandoned();
    if (this.#relay.openRounds >= ordersMax) {
      throw new ClusterError(
        "RESOURCE_EXHAUSTED",
        `${this.#kind.activity} ${ordersMax} times already; try again when that has ended`,
      );
    }
    const orders = nodes.map(({ id }) => [id, order] as const);
    const begun = this.#relay.begin(order.id, orders);
    const round = { ...begun, startMs: nowMs, askedMs: nowMs, working: new Set<string>() };
    this.#rounds.set(order.id, round);
    return round;
  }
}
