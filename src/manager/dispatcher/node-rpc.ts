import type { Clock } from "../../base/clock.ts";
import { ClusterError } from "../../base/errors.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { NodeOrder } from "../../gen/skep/NodeOrder.ts";
import type { NodeReport } from "../../gen/skep/NodeReport.ts";
import type { OrderKind, OrderOf, ReportOf } from "../../rpc/orders.ts";

/** An order is forgotten when its caller has not polled for this long. */
const forgetMs = 30_000;
/** Further orders of a kind are refused. */
const openMax = 8;

export interface PollTerms<Kind extends OrderKind> {
  readonly kind: Kind;
  /** How long a node has to say that it is at work. The default is 10,000. */
  readonly answerMs?: number;
  /** How long a node has to finish. */
  readonly workMs: number;
  /** For the refusal of too many orders, such as "the hosts are being examined". */
  readonly activity: string;
  /** Such reports are forgotten once they are returned. Others stay, in case the caller has not received them. */
  readonly hasSecrets?: boolean;
}

/** A node's report, or why it has given none. */
export interface NodeAnswer<Kind extends OrderKind> {
  readonly node: Node;
  readonly report: ReportOf<Kind> | "down" | "silent" | "slow";
}

/** One order to several nodes. The collections are by node id. */
interface Round {
  readonly kind: OrderKind;
  readonly open: Map<string, NodeOrder>;
  readonly working: Set<string>;
  readonly reports: Map<string, NodeReport>;
  readonly startMs: number;
  polledMs: number;
  /** The caller has its answers, so the open orders are withdrawn. */
  isOver?: true;
  onComplete?: () => void;
}

/**
 * The leader's way to ask nodes. It may be unable to connect to them, so their sessions repeat each order until the
 * node has reported. A new kind needs two fields in proto/orders.proto, and a handler on the node.
 */
export class NodeRpc {
  readonly #clock: Clock;
  readonly #wakeSession: (nodeId: string) => void;
  /** By "KIND/ID". */
  readonly #rounds = new Map<string, Round>();

  constructor(clock: Clock, wakeSession: (nodeId: string) => void) {
    this.#clock = clock;
    this.#wakeSession = wakeSession;
  }

  /** Takes orders with this id by node id, and resolves with the reports that have come in time. */
  async ask<Kind extends OrderKind>(
    {
      kind,
      id,
      timeoutMs,
    }: { readonly kind: Kind; readonly id: string; readonly timeoutMs: number },
    orders: readonly (readonly [string, OrderOf<Kind>])[],
  ): Promise<Map<string, ReportOf<Kind>>> {
    if (orders.length === 0) return new Map();
    const round = this.#begin(kind, id, orders);
    await new Promise<void>((resolve) => {
      const timer = this.#clock.setTimer(timeoutMs, resolve);
      round.onComplete = () => {
        timer.cancel();
        resolve();
      };
    });
    this.#rounds.delete(`${kind}/${id}`);
    return new Map(
      [...round.reports].map(([nodeId, one]) => [nodeId, one[kind] as ReportOf<Kind>]),
    );
  }

  /**
   * For work that may take longer than a call to the leader: gives the orders unless their id is known, and returns
   * undefined while a node is waited for. Throws RESOURCE_EXHAUSTED.
   */
  poll<Kind extends OrderKind>(
    terms: PollTerms<Kind>,
    id: string,
    orders: readonly (readonly [Node, OrderOf<Kind>])[],
  ): NodeAnswer<Kind>[] | undefined {
    const { kind, activity } = terms;
    let round = this.#rounds.get(`${kind}/${id}`);
    if (round === undefined && this.openRounds(kind) >= openMax) {
      const message = `${activity} ${openMax} times already; try again when that has ended`;
      throw new ClusterError("RESOURCE_EXHAUSTED", message);
    }
    round ??= this.#begin(
      kind,
      id,
      orders.map(([node, order]) => [node.id, order]),
    );
    round.polledMs = this.#clock.monotonic();
    const answers: NodeAnswer<Kind>[] = [];
    for (const [node] of orders) {
      if (!round.open.has(node.id) && !round.reports.has(node.id)) continue;
      const report = round.reports.get(node.id)?.[kind] ?? failureOf(node, round, terms);
      if (report === undefined) return undefined;
      answers.push({ node, report });
    }
    round.isOver = true;
    if (terms.hasSecrets) this.#rounds.delete(`${kind}/${id}`);
    return answers;
  }

  openRounds(kind: OrderKind): number {
    return this.#open().filter((round) => round.kind === kind).length;
  }

  ordersFor(nodeId: string): NodeOrder[] {
    return this.#open().flatMap(({ open }) => open.get(nodeId) ?? []);
  }

  /** Ignores a report that is late, repeated or not asked for. */
  report(nodeId: string, report: NodeReport): void {
    const round = this.#rounds.get(`${report.kind}/${report.orderId}`);
    if (!round?.open.has(nodeId) || round.isOver) return;
    round.working.add(nodeId);
    if (report.isAtWork) return;
    round.open.delete(nodeId);
    round.reports.set(nodeId, report);
    if (round.open.size === 0) round.onComplete?.();
  }

  #open(): Round[] {
    for (const [key, { polledMs }] of this.#rounds) {
      if (this.#clock.monotonic() - polledMs > forgetMs) this.#rounds.delete(key);
    }
    return [...this.#rounds.values()].filter(({ open, isOver }) => open.size > 0 && !isOver);
  }

  #begin(kind: OrderKind, id: string, orders: readonly (readonly [string, object])[]): Round {
    const startMs = this.#clock.monotonic();
    const open = new Map(orders.map(([nodeId, order]) => [nodeId, { kind, [kind]: order }]));
    const round: Round = {
      kind,
      open,
      working: new Set(),
      reports: new Map(),
      startMs,
      polledMs: startMs,
    };
    this.#rounds.set(`${kind}/${id}`, round);
    for (const nodeId of open.keys()) this.#wakeSession(nodeId);
    return round;
  }
}

function failureOf(node: Node, round: Round, { answerMs = 10_000, workMs }: PollTerms<OrderKind>) {
  const waitedMs = round.polledMs - round.startMs;
  if (node.status?.state === "DOWN") return "down";
  if (!round.working.has(node.id) && waitedMs > answerMs) return "silent";
  return waitedMs > workMs ? "slow" : undefined;
}
