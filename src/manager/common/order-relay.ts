/** One order to several nodes. Both maps are by node id. */
export interface Round<Order, Report> {
  /** The orders of the nodes that have not reported yet. */
  readonly open: Map<string, Order>;
  readonly reports: Map<string, Report>;
  readonly ended: Promise<void>;
  /** Withdraws the open orders. The last report does this too. */
  end(): void;
}

/** Hands orders to the sessions of nodes, which repeat them until they are answered, and collects the reports. */
export class OrderRelay<Order, Report> {
  readonly #wakeSession: (nodeId: string) => void;
  readonly #rounds = new Map<string, Round<Order, Report>>();

  constructor(wakeSession: (nodeId: string) => void) {
    this.#wakeSession = wakeSession;
  }

  get openRounds(): number {
    return this.#rounds.size;
  }

  begin(id: string, orders: Iterable<readonly [string, Order]>): Round<Order, Report> {
    let onEnd = () => {};
    const ended = new Promise<void>((resolve) => {
      onEnd = resolve;
    });
    const end = (): void => {
      if (this.#rounds.delete(id)) onEnd();
    };
    const round = { open: new Map(orders), reports: new Map<string, Report>(), ended, end };
    this.#rounds.set(id, round);
    for (const nodeId of round.open.keys()) this.#wakeSession(nodeId);
    if (round.open.size === 0) end();
    return round;
  }

  ordersFor(nodeId: string): Order[] {
    return [...this.#rounds.values()].flatMap(({ open }) => open.get(nodeId) ?? []);
  }

  /** Ignores a report that is late, repeated or not asked for. */
  report(nodeId: string, id: string, report: Report): void {
    const round = this.#rounds.get(id);
    if (!round?.open.delete(nodeId)) return;
    round.reports.set(nodeId, report);
    if (round.open.size === 0) round.end();
  }
}
