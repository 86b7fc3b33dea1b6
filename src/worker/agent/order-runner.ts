import { retry } from "../../base/async/retry.ts";
import type { Clock } from "../../base/clock.ts";
import { errorMessage } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import type { NodeReportInput } from "../../gen/skep/NodeReport.ts";
import type { SessionMessage } from "../../gen/skep/SessionMessage.ts";
import type { ChannelPool } from "../../rpc/channel-pool.ts";
import type { OrderHandlers } from "../../rpc/orders.ts";
import { olderOrders } from "./older-versions/orders.ts";
import { sendReport } from "./send-report.ts";

const timeoutMs = 5_000;
const triesMax = 3;
const retryMs = 1_000;

export interface OrderRunnerDeps {
  readonly channels: Pick<ChannelPool, "unary">;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Carries out the orders that arrive in the session, and reports to the leader. */
export class OrderRunner {
  readonly #handlers: OrderHandlers;
  readonly #deps: OrderRunnerDeps;
  #leader = "";
  /** The work on each open order, and whether the present leader has been answered. */
  #orders = new Map<string, { readonly report: Promise<unknown>; isAnswered: boolean }>();

  constructor(handlers: OrderHandlers, deps: OrderRunnerDeps) {
    this.#handlers = handlers;
    this.#deps = deps;
  }

  connected(leaderAddress: string): void {
    this.#leader = leaderAddress;
    for (const order of this.#orders.values()) order.isAnswered = false;
  }

  /** Every message of the session repeats the open orders, but each is carried out once. */
  follow(message: SessionMessage): void {
    const before = this.#orders;
    this.#orders = new Map();
    for (const { kind, ...kinds } of [...message.orders, ...olderOrders(message)]) {
      const order = kind && kinds[kind];
      const carryOut = kind && this.#handlers[kind];
      if (!order || !carryOut) continue;
      const key = `${kind}/${order.id}`;
      const work = before.get(key) ?? { report: carryOut(order as never), isAnswered: false };
      this.#orders.set(key, work);
      if (work.isAnswered) continue;
      work.isAnswered = true;
      void this.#send({ orderId: order.id, isAtWork: true, [kind]: {} });
      void work.report.then(
        (report) => this.#send({ orderId: order.id, [kind]: report }),
        (err: unknown) => this.#deps.log.warn({ err }, "could not carry out an order"),
      );
    }
  }

  async #send(report: NodeReportInput): Promise<void> {
    const { channels, clock, log } = this.#deps;
    const send = () => sendReport(channels, this.#leader, report, timeoutMs);
    await retry(send, { attemptsMax: triesMax, clock, pauseMs: retryMs }).catch((error: unknown) =>
      log.debug({ err: errorMessage(error) }, "could not report on an order"),
    );
  }
}
