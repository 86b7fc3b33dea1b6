import { type Clock, sleep } from "../../base/clock.ts";
import { errorMessage } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import type { DiskOrder } from "../../gen/skep/DiskOrder.ts";
import type { DiskReport } from "../../gen/skep/DiskReport.ts";
import type { ReportDiskRequestInput } from "../../gen/skep/ReportDiskRequest.ts";
import type { ChannelPool } from "../../rpc/channel-pool.ts";

const timeoutMs = 5_000;
const triesMax = 3;
const retryMs = 1_000;

export interface DiskReporterDeps {
  /** Never rejects. */
  readonly carryOutDiskOrder: (order: DiskOrder) => Promise<DiskReport>;
  readonly channels: Pick<ChannelPool, "unary">;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Carries out this node's part of `skep system df` and `prune`, and reports to the leader. */
export class DiskReporter {
  readonly #deps: DiskReporterDeps;
  #leader = "";
  /** The work on each open order, and whether the present leader has been answered. */
  #orders = new Map<string, { readonly report: Promise<DiskReport>; isAnswered: boolean }>();

  constructor(deps: DiskReporterDeps) {
    this.#deps = deps;
  }

  connected(leaderAddress: string): void {
    this.#leader = leaderAddress;
    for (const order of this.#orders.values()) order.isAnswered = false;
  }

  /** Every message of the session repeats the open orders, but each is carried out once. */
  follow(orders: readonly DiskOrder[]): void {
    const before = this.#orders;
    this.#orders = new Map();
    for (const order of orders) {
      const work = before.get(order.id) ?? {
        report: this.#deps.carryOutDiskOrder(order),
        isAnswered: false,
      };
      this.#orders.set(order.id, work);
      if (work.isAnswered) continue;
      work.isAnswered = true;
      void this.#send({ orderId: order.id });
      void work.report.then((report) => this.#send({ orderId: order.id, report }));
    }
  }

  async #send(request: ReportDiskRequestInput): Promise<void> {
    const { channels, clock, log } = this.#deps;
    for (let tries = 0; tries < triesMax; tries += 1) {
      try {
        await channels.unary(this.#leader, "Dispatcher", "ReportDisk", request, { timeoutMs });
        return;
      } catch (error) {
        log.debug({ err: errorMessage(error) }, "could not report the use of the disk");
        await sleep(clock, retryMs);
      }
    }
  }
}
