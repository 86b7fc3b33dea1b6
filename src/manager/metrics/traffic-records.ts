import type { Clock } from "../../base/clock.ts";
import type { ReportTrafficRequest } from "../../gen/skep/ReportTrafficRequest.ts";
import type { Traffic } from "../../gen/skep/Traffic.ts";
import type { TrafficCount } from "../../gen/skep/TrafficCount.ts";
import { isProxyNode, proxySettingsOf } from "../../model/routes/proxy-nodes.ts";
import type { Store } from "../../store/store.ts";
import type { TaskAnswers } from "../orchestrator/judging/task-answers.ts";
import type { Second } from "../orchestrator/judging/verdict.ts";
import { shouldRun } from "../orchestrator/task-facts.ts";
import { lagSeconds, RateWindow } from "./rate-window.ts";

/** What a service has answered since this manager became the leader. */
export interface TrafficTotals {
  requests: number;
  errors: number;
  responseSeconds: number;
}

export interface TrafficRecordsDeps {
  readonly store: Pick<Store, "view">;
  readonly clock: Pick<Clock, "monotonic">;
}

/** A task keeps so many seconds with answers. Even with one request each, they must be enough to pass an update. */
const secondsMax = 150;
/** The answers of so many ended tasks are kept as the measure for their successors. Beyond that, the oldest go. */
const endedMax = 1_000;
/** How long nodes may need to find a new leader. */
const connectMs = 5_000;
const latencyMaxMs = 86_400_000;
const noTraffic: Traffic = { requestsPerSecond: 0, errorsPerSecond: 0, latencyMs: Number.NaN };

/** The requests of routes, as the proxies of all nodes report them. It has no timer, and nothing without traffic. */
export class TrafficRecords implements TaskAnswers {
  readonly #deps: TrafficRecordsDeps;
  readonly #rates = new Map<string, RateWindow>();
  readonly #totals = new Map<string, TrafficTotals>();
  readonly #seconds = new Map<string, Second[]>();
  readonly #ended = new Set<string>();
  readonly #startedAtMs: number;

  constructor(deps: TrafficRecordsDeps) {
    this.#deps = deps;
    this.#startedAtMs = deps.clock.monotonic();
  }

  /** Takes the counts of a proxy. Impossible values, unknown objects and nodes without a proxy are ignored. */
  report(nodeId: string, { durationMs, services, tasks }: ReportTrafficRequest): void {
    const view = this.#deps.store.view();
    const node = view.get("node", nodeId);
    if (durationMs === 0 || !node || !isProxyNode(node, proxySettingsOf(view.cluster()?.spec)))
      return;
    for (const count of services.filter(isPossible)) {
      if (view.get("service", count.id) === undefined) continue;
      this.#addRate(count, durationMs);
      const totals = this.totalsOf(count.id);
      totals.requests += count.requests;
      totals.errors += count.errors;
      totals.responseSeconds += (count.requests * count.latencyMs) / 1_000;
      this.#totals.set(count.id, totals);
    }
    for (const count of tasks.filter(isPossible)) {
      const task = view.get("task", count.id);
      // The requests that are cut off when a task stops say nothing about its version.
      if (task === undefined || !shouldRun(task) || this.#ended.has(task.id)) continue;
      this.#addRate(count, durationMs);
      this.#addSecond(count);
    }
  }

  /** The recent means of a service or task. */
  trafficOf(id: string, seconds: number): Traffic {
    return this.#rates.get(id)?.traffic(this.#deps.clock.monotonic(), seconds) ?? noTraffic;
  }

  /** Whether this leader has listened long enough for the means of so many seconds. Before, they are too low. */
  covers(seconds: number): boolean {
    return this.listenedMs() >= (seconds + lagSeconds) * 1_000;
  }

  totalsOf(serviceId: string): TrafficTotals {
    return this.#totals.get(serviceId) ?? { requests: 0, errors: 0, responseSeconds: 0 };
  }

  secondsOf(taskId: string): readonly Second[] {
    return this.#seconds.get(taskId) ?? [];
  }

  nowSecond(): number {
    return Math.floor(this.#deps.clock.monotonic() / 1_000);
  }

  listenedMs(): number {
    return this.#deps.clock.monotonic() - this.#startedAtMs - connectMs;
  }

  /** Must be called when a task no longer runs. */
  end(taskId: string): void {
    if (!this.#rates.delete(taskId)) return;
    this.#ended.add(taskId);
    const [oldest = ""] = this.#ended;
    if (this.#ended.size > endedMax) this.remove(oldest);
  }

  /** Must be called when a service or task leaves the store. */
  remove(id: string): void {
    for (const table of [this.#rates, this.#totals, this.#seconds, this.#ended]) table.delete(id);
  }

  #addRate(count: TrafficCount, durationMs: number): void {
    const rates = this.#rates.get(count.id) ?? new RateWindow();
    rates.add(this.#deps.clock.monotonic(), durationMs, count);
    this.#rates.set(count.id, rates);
  }

  #addSecond({ id, requests, errors }: TrafficCount): void {
    const at = this.nowSecond();
    const seconds = this.#seconds.get(id) ?? [];
    const same = seconds.at(-1)?.at === at ? seconds.pop() : undefined;
    seconds.push({
      at,
      requests: requests + (same?.requests ?? 0),
      errors: errors + (same?.errors ?? 0),
    });
    if (seconds.length > secondsMax) seconds.shift();
    this.#seconds.set(id, seconds);
  }
}

function isPossible({ requests, errors, latencyMs }: TrafficCount): boolean {
  return requests > 0 && errors <= requests && latencyMs >= 0 && latencyMs <= latencyMaxMs;
}
