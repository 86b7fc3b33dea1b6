import type { Clock } from "../../base/clock.ts";
import { errorMessage } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import type { ReportTrafficRequestInput } from "../../gen/skep/ReportTrafficRequest.ts";
import type { ChannelPool } from "../../rpc/channel-pool.ts";
import type { RunningProxy } from "../proxy/proxy-deps.ts";
import { countsCommand, readCounts } from "./read-counts.ts";

/** Counts of more time, as after a stall of the daemon, would not describe the present. */
const durationMaxMs = 10_000;
/** So many services and so many tasks fit into the 64 KiB that the leader accepts. More take further reports. */
const countsPerReportMax = 500;
const timeoutMs = 2_000;

export interface TrafficMeterDeps {
  readonly channels: Pick<ChannelPool, "unary">;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Tells the leader what this node's proxy has counted. Counts that cannot be sent at once are dropped. */
export class TrafficMeter {
  readonly #deps: TrafficMeterDeps;
  #leader: string | undefined;
  #readAtMs = Number.NEGATIVE_INFINITY;

  constructor(deps: TrafficMeterDeps) {
    this.#deps = deps;
  }

  useLeader(address: string | undefined): void {
    this.#leader = address;
  }

  /** Never rejects. The first call only clears the counters, because it is unknown since when they count. */
  async measure(proxy: RunningProxy): Promise<void> {
    await this.#measure(proxy).catch((error: unknown) => this.#dropped(error));
  }

  async #measure(proxy: RunningProxy): Promise<void> {
    const { channels, clock } = this.#deps;
    const csv = await proxy.ask(countsCommand);
    const durationMs = Math.round(clock.monotonic() - this.#readAtMs);
    this.#readAtMs = clock.monotonic();
    if (this.#leader === undefined || durationMs > durationMaxMs) return;
    const { services, tasks } = readCounts(csv, proxy.serviceOfBackend);
    while (services.length + tasks.length > 0) {
      const request: ReportTrafficRequestInput = {
        durationMs,
        services: services.splice(0, countsPerReportMax),
        tasks: tasks.splice(0, countsPerReportMax),
      };
      channels
        .unary(this.#leader, "Dispatcher", "ReportTraffic", request, { timeoutMs })
        .catch((error: unknown) => this.#dropped(error));
    }
  }

  #dropped(error: unknown): void {
    this.#deps.log.debug({ err: errorMessage(error) }, "could not report the proxy's traffic");
  }
}
