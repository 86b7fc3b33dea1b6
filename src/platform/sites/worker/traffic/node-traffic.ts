import { join } from "node:path";
import { pollDelayMs } from "../../../../base/async/poll-delay.ts";
import type { Timer } from "../../../../base/clock.ts";
import type { RouteTopOrder } from "../../../../gen/skep/RouteTopOrder.ts";
import type { RouteTopReport } from "../../../../gen/skep/RouteTopReport.ts";
import type { AssignmentSet } from "../../../../worker/agent/assignment-set.ts";
import { droppedText } from "../proxy/plans/access-log.ts";
import type { RunningProxy } from "../proxy/proxy-deps.ts";
import { AccessLogFiles } from "./access-log-files.ts";
import { AccessLogTap } from "./access-log-tap.ts";
import { Ejector } from "./ejection/ejector.ts";
import { PathHistory } from "./path-history.ts";
import type { RouteWatch } from "./requests/route-watch.ts";
import { RouteProber, type RouteProberDeps } from "./route-prober.ts";
import { TrafficMeter, type TrafficMeterDeps } from "./traffic-meter.ts";

const intervalMs = 1_000;
const logFileBytes = 10 * 2 ** 20;

export interface NodeTrafficDeps extends TrafficMeterDeps, RouteProberDeps {
  readonly stateDir: string;
  readonly refreshDescription: () => void;
  readonly proxy: () => RunningProxy | undefined;
}

/** Polls the counters and logs of this node's proxy, but only while the node is assigned a proxy. */
export class NodeTraffic {
  readonly meter: TrafficMeter;
  readonly ejector: Ejector;
  readonly prober: RouteProber;
  readonly accessLogs: AccessLogFiles;
  readonly #deps: NodeTrafficDeps;
  readonly #tap: AccessLogTap;
  readonly #history: PathHistory;
  /** Undefined until the first complete assignment set. */
  #routes: AssignmentSet["route"] | undefined;
  readonly #startedAtMs: number;
  #watch: RouteWatch | undefined;
  #hasLogs = false;
  #timer: Timer | undefined;

  constructor(deps: NodeTrafficDeps) {
    const { stateDir, clock, log } = deps;
    this.#deps = deps;
    this.#startedAtMs = clock.monotonic();
    this.ejector = new Ejector({ ...deps, policyOf: (id) => this.#routes?.get(id)?.ejection });
    this.meter = new TrafficMeter(deps, this.ejector);
    this.prober = new RouteProber(deps, (probe) => this.meter.send({ probes: [probe] }));
    const folder = join(stateDir, "access-logs");
    this.accessLogs = new AccessLogFiles({ folder, fileBytes: logFileBytes, clock, log });
    this.#history = new PathHistory({ folder: join(stateDir, "route-paths"), clock, log });
    const isKnown = (serviceId: string): boolean => this.#routes?.has(serviceId) === true;
    this.#tap = new AccessLogTap({ files: this.accessLogs, isKnown, clock });
  }

  follow(set: AssignmentSet): void {
    const { isComplete, proxy, route } = set;
    if (!isComplete) return;
    this.prober.follow(set);
    const before = this.#routes;
    this.#routes = route;
    if (route !== before) {
      this.#hasLogs = [...route.values()].some(({ hasAccessLog }) => hasAccessLog);
      const hasRemovals = before === undefined || [...before.keys()].some((id) => !route.has(id));
      if (hasRemovals) void this.accessLogs.keepOnly((serviceId) => route.has(serviceId));
    }
    if (proxy.size === 0) {
      this.#stopPolling();
      this.ejector.clear();
    } else if (this.#timer === undefined) this.#startPolling();
  }

  /** This node's part of `skep route top`. */
  async top(request: RouteTopOrder): Promise<RouteTopReport> {
    const uptimeSeconds = Math.ceil((this.#deps.clock.monotonic() - this.#startedAtMs) / 1_000);
    const historySeconds = Math.ceil((await this.#history.ageMs()) / 1_000);
    return { top: (await this.#watch?.top(request)) ?? null, uptimeSeconds, historySeconds };
  }

  async stop(): Promise<void> {
    this.prober.follow(undefined);
    this.#stopPolling();
    await this.#history.stop();
  }

  #startPolling(): void {
    const { clock, proxy, log } = this.#deps;
    const deps = { clock, proxy, sinceMs: clock.now(), routes: () => this.#routes };
    this.#schedulePoll();
    import("./requests/route-watch.ts").then(
      (loaded) => {
        if (this.#timer === undefined) return; // Polling was stopped during the import.
        this.#watch ??= new loaded.RouteWatch({
          ...deps,
          history: this.#history,
          onRequest: () => this.meter.noteRequest(),
          onDropped: ({ serviceId, route }, request) => {
            if (!this.#routes?.get(serviceId)?.hasAccessLog) return;
            void this.accessLogs.append([
              { serviceId, atMs: clock.now(), text: droppedText(route, request) },
            ]);
          },
          send: (report) => this.meter.send(report),
        });
      },
      (err: unknown) => log.error({ err }, "could not load the code that measures routes"),
    );
  }

  #stopPolling(): void {
    this.#watch?.stop();
    this.#watch = undefined;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#tap.listenTo(undefined);
  }

  #schedulePoll(): void {
    const poll = async (): Promise<void> => {
      const proxy = this.#deps.proxy();
      if (proxy !== undefined) {
        this.#tap.listenTo(this.#hasLogs ? proxy.socketPath : undefined);
        await this.meter.measure(proxy);
      }
      await this.#watch?.poll();
      if (this.#timer === timer) this.#schedulePoll();
    };
    const timer = this.#deps.clock.setTimer(
      pollDelayMs(this.#deps.clock, intervalMs),
      () => void poll(),
    );
    this.#timer = timer;
  }
}
