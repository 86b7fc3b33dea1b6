import type { Clock } from "../../../../base/clock.ts";
import { errorMessage } from "../../../../base/errors.ts";
import type { Logger } from "../../../../base/log.ts";
import type { ReportTrafficRequestInput } from "../../../../gen/skep/ReportTrafficRequest.ts";
import type { ChannelPool } from "../../../../rpc/channel-pool.ts";
import { parseSamples, samplesCommand } from "../proxy/plans/samples.ts";
import type { RunningProxy } from "../proxy/proxy-deps.ts";
import type { Ejector } from "./ejection/ejector.ts";
import { countsCommand, readCounts, readRows } from "./read-counts.ts";
import { readVisits } from "./read-visits.ts";
import { readWaits, type Waiting } from "./read-waits.ts";

/** Counts that cover a longer interval, as after a daemon stall, are discarded as stale. */
const durationMaxMs = 10_000;
/**
 * This many entries per list, plus the per-client counts (`visits`), fit into the leader's 64 KiB limit. The rest go
 * into further reports.
 */
const countsPerReportMax = 300;
const timeoutMs = 2_000;
/** Counters are read this often even without a sign of a request. */
const quietMs = 30_000;

export interface TrafficMeterDeps {
  readonly channels: Pick<ChannelPool, "unary">;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Reports this node's proxy counters to the leader. Counts that cannot be sent immediately are dropped. */
export class TrafficMeter {
  readonly #deps: TrafficMeterDeps;
  readonly #ejector: Pick<Ejector, "follow" | "isIdle">;
  #hasRequest = false;
  #leader: string | undefined;
  #readAtMs = Number.NEGATIVE_INFINITY;
  /** Set if the last reading found no request. */
  #quiet: { readonly tcpCounters: string; readonly untilMs: number } | undefined;
  #before: { readonly socketPath: string; readonly waiting: Waiting } | undefined;

  constructor(deps: TrafficMeterDeps, ejector: Pick<Ejector, "follow" | "isIdle">) {
    this.#ejector = ejector;
    this.#deps = deps;
  }

  useLeader(address: string | undefined): void {
    this.#leader = address;
  }

  /** Signals that the proxy logged a request. It may have responded itself, which the TCP counters do not show. */
  noteRequest(): void {
    this.#hasRequest = true;
  }

  /** Never rejects. The first call only resets the counters, because the interval that they cover is unknown. */
  async measure(proxy: RunningProxy): Promise<void> {
    await this.#measure(proxy).catch((error: unknown) => this.#logFailure(error));
  }

  async #measure(proxy: RunningProxy): Promise<void> {
    const { clock } = this.#deps;
    const tcpCounters = proxy.tcpCounters();
    // The statistics have a row for every routed task in the cluster, so skip reading them while there is no traffic.
    if (this.#ejector.isIdle && this.#isStillQuiet(proxy.socketPath, tcpCounters)) {
      this.#readAtMs = clock.monotonic();
      return;
    }
    this.#quiet = undefined;
    this.#hasRequest = false;
    const csv = await proxy.ask(`${countsCommand};${samplesCommand}`);
    const durationMs = Math.round(clock.monotonic() - this.#readAtMs);
    this.#readAtMs = clock.monotonic();
    const rows = readRows(csv, (name) => proxy.backendOf(name)?.serviceId);
    if (tcpCounters !== undefined && rows.every(({ open, responses }) => open + responses === 0)) {
      this.#quiet = { tcpCounters, untilMs: clock.monotonic() + quietMs };
    }
    const { socketPath } = proxy;
    // After a reload, the waiting requests stay with the old worker.
    const before =
      this.#before && (this.#before.socketPath === socketPath ? this.#before.waiting : new Map());
    const { waits, waiting } = readWaits(rows, before);
    this.#before = { socketPath, waiting };
    if (durationMs > durationMaxMs) return;
    const { services, tasks } = readCounts(rows);
    const visits = readVisits(parseSamples(csv), tasks, waits);
    while (services.length + tasks.length + waits.length > 0) {
      this.send({
        durationMs,
        services: services.splice(0, countsPerReportMax),
        tasks: tasks.splice(0, countsPerReportMax),
        waits: waits.splice(0, countsPerReportMax),
        visits: visits.splice(0),
      });
    }
    await this.#ejector.follow(proxy, rows, { before: before ?? waiting, after: waiting });
  }

  send(request: ReportTrafficRequestInput): void {
    if (this.#leader === undefined) return;
    this.#deps.channels
      .unary(this.#leader, "Dispatcher", "Report", { traffic: request }, { timeoutMs })
      .catch((error: unknown) => this.#logFailure(error));
  }

  #isStillQuiet(socketPath: string, tcpCounters: string | undefined): boolean {
    const quiet = this.#quiet;
    if (quiet === undefined || this.#hasRequest || this.#before?.socketPath !== socketPath)
      return false;
    return quiet.tcpCounters === tcpCounters && this.#deps.clock.monotonic() < quiet.untilMs;
  }

  #logFailure(error: unknown): void {
    this.#deps.log.debug({ err: errorMessage(error) }, "could not report the proxy's traffic");
  }
}
