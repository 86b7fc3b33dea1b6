import type { Clock } from "../../../base/clock.ts";
import { errorMessage } from "../../../base/errors.ts";
import type { Logger } from "../../../base/log.ts";
import type { ReportTrafficRequestInput } from "../../../gen/skep/ReportTrafficRequest.ts";
import type { ChannelPool } from "../../../rpc/channel-pool.ts";
import { sendReport } from "../../../worker/agent/send-report.ts";
import { parseSamples, samplesCommand } from "../proxy/plans/samples.ts";
import type { RunningProxy } from "../proxy/proxy-deps.ts";
import type { Ejector } from "./ejection/ejector.ts";
import { countsCommand, readCounts, readRows } from "./read-counts.ts";
import { readVisits } from "./read-visits.ts";
import { readWaits, type Waiting } from "./read-waits.ts";

/** Counts of more time, as after a stall of the daemon, would not describe the present. */
const durationMaxMs = 10_000;
/** So many of each kind fit into the 64 KiB that the leader accepts, beside the visits. More take further reports. */
const countsPerReportMax = 300;
const timeoutMs = 2_000;
/** Counters are read this often even without a sign of a request. */
const quietMs = 30_000;

export interface TrafficMeterDeps {
  readonly channels: Pick<ChannelPool, "unary">;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Tells the leader what this node's proxy has counted. Counts that cannot be sent at once are dropped. */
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

  /** The proxy has logged a request, which it may have answered without a task. */
  noteRequest(): void {
    this.#hasRequest = true;
  }

  /** Never rejects. The first call only clears the counters, because it is unknown since when they count. */
  async measure(proxy: RunningProxy): Promise<void> {
    await this.#measure(proxy).catch((error: unknown) => this.#dropped(error));
  }

  async #measure(proxy: RunningProxy): Promise<void> {
    const { clock } = this.#deps;
    const tcpCounters = proxy.tcpCounters();
    // The statistics have a line for each routed task of the swarm, so they are not read while they cannot have changed.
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
    if (tcpCounters !== undefined && rows.every(({ open, answers }) => open + answers === 0)) {
      this.#quiet = { tcpCounters, untilMs: clock.monotonic() + quietMs };
    }
    const { socketPath } = proxy;
    // After a reload, the waiting requests stay with the former process.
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
    sendReport(this.#deps.channels, this.#leader, { traffic: request }, timeoutMs).catch(
      (error: unknown) => this.#dropped(error),
    );
  }

  #isStillQuiet(socketPath: string, tcpCounters: string | undefined): boolean {
    const quiet = this.#quiet;
    if (quiet === undefined || this.#hasRequest || this.#before?.socketPath !== socketPath)
      return false;
    return quiet.tcpCounters === tcpCounters && this.#deps.clock.monotonic() < quiet.untilMs;
  }

  #dropped(error: unknown): void {
    this.#deps.log.debug({ err: errorMessage(error) }, "could not report the proxy's traffic");
  }
}
