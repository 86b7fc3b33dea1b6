import { join } from "node:path";
import type { Timer } from "../../base/clock.ts";
import type { AssignmentSet } from "../agent/assignment-set.ts";
import type { RunningProxy } from "../proxy/proxy-deps.ts";
import { AccessLogFiles } from "./access-log-files.ts";
import { AccessLogTap } from "./access-log-tap.ts";
import { RouteProber, type RouteProberDeps } from "./route-prober.ts";
import { TrafficMeter, type TrafficMeterDeps } from "./traffic-meter.ts";

const intervalMs = 1_000;
const logFileBytes = 10 * 2 ** 20;

export interface NodeTrafficDeps extends TrafficMeterDeps, RouteProberDeps {
  readonly stateDir: string;
  readonly proxy: () => RunningProxy | undefined;
}

/** Reads the counters and the access log of this node's proxy. It has a timer only while the node should run one. */
export class NodeTraffic {
  readonly meter: TrafficMeter;
  readonly prober: RouteProber;
  readonly accessLogs: AccessLogFiles;
  readonly #deps: NodeTrafficDeps;
  readonly #tap: AccessLogTap;
  /** Undefined until the first complete set. */
  #routes: AssignmentSet["route"] | undefined;
  #hasLogs = false;
  #timer: Timer | undefined;

  constructor(deps: NodeTrafficDeps) {
    const { stateDir, clock, log } = deps;
    this.#deps = deps;
    this.meter = new TrafficMeter(deps);
    this.prober = new RouteProber(deps, (probe) => this.meter.send({ probes: [probe] }));
    const folder = join(stateDir, "access-logs");
    this.accessLogs = new AccessLogFiles({ folder, fileBytes: logFileBytes, clock, log });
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
      const hasLost = before === undefined || [...before.keys()].some((id) => !route.has(id));
      if (hasLost) void this.accessLogs.keepOnly((serviceId) => route.has(serviceId));
    }
    if (proxy.size === 0) this.#stopLooking();
    else if (this.#timer === undefined) this.#lookLater();
  }

  stop(): void {
    this.prober.follow(undefined);
    this.#stopLooking();
  }

  #stopLooking(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#tap.listenTo(undefined);
  }

  #lookLater(): void {
    const look = async (): Promise<void> => {
      const proxy = this.#deps.proxy();
      if (proxy !== undefined) {
        this.#tap.listenTo(this.#hasLogs ? proxy.socketPath : undefined);
        await this.meter.measure(proxy);
      }
      if (this.#timer === timer) this.#lookLater();
    };
    const timer = this.#deps.clock.setTimer(intervalMs, () => void look());
    this.#timer = timer;
  }
}
