import { type Clock, sleep } from "../../base/clock.ts";
import { errorMessage } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import type { ChannelPool } from "../../rpc/channel-pool.ts";

const timeoutMs = 5_000;
const triesMax = 3;
const retryMs = 1_000;

export interface OrderKind<Order> {
  /** The method of the dispatcher that takes the reports. */
  readonly method: string;
  /** Whether an empty report first tells the leader that the node is at work. */
  readonly announces?: boolean;
  /** Resolves with the method's request, without the order's id. */
  carryOut(order: Order): Promise<object>;
}

export interface OrderRunnerDeps {
  readonly channels: Pick<ChannelPool, "unary">;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Carries out the orders of one kind that arrive in the session, and reports to the leader. */
export class OrderRunner<Order extends { readonly id: string }> {
  readonly #kind: OrderKind<Order>;
  readonly #deps: OrderRunnerDeps;
  #leader = "";
  /** The work on each open order, and whether the present leader has been answered. */
  #orders = new Map<string, { readonly report: Promise<object>; isAnswered: boolean }>();

  constructor(kind: OrderKind<Order>, deps: OrderRunnerDeps) {
    this.#kind = kind;
    this.#deps = deps;
  }

  connected(leaderAddress: string): void {
    this.#leader = leaderAddress;
    for (const order of this.#orders.values()) order.isAnswered = false;
  }

  /** Every message of the session repeats the open orders, but each is carried out once. */
  follow(orders: readonly Order[]): void {
    const before = this.#orders;
    this.#orders = new Map();
    for (const order of orders) {
      const work = before.get(order.id) ?? {
        report: this.#kind.carryOut(order),
        isAnswered: false,
      };
      this.#orders.set(order.id, work);
      if (work.isAnswered) continue;
      work.isAnswered = true;
      if (this.#kind.announces) void this.#send({ orderId: order.id });
      void work.report.then(
        (report) => this.#send({ orderId: order.id, ...report }),
        (err: unknown) => this.#deps.log.warn({ err }, "could not carry out an order"),
      );
    }
  }

  async #send(request: object): Promise<void> {
    const { channels, clock, log } = this.#deps;
    const { method } = this.#kind;
    for (let tries = 0; tries < triesMax; tries += 1) {
      try {
        await channels.unary(this.#leader, "Dispatcher", method, request, { timeoutMs });
        return;
      } catch (error) {
        log.debug({ method, err: errorMessage(error) }, "could not report on an order");
        await sleep(clock, retryMs);
      }
    }
  }
}
