import type { ReportTrafficRequest } from "../../../../gen/skep/ReportTrafficRequest.ts";
import type { RouteProbe } from "../../../../gen/skep/RouteProbe.ts";
import type { TaskWaits } from "../../../../gen/skep/TaskWaits.ts";
import type { Traffic } from "../../../../gen/skep/Traffic.ts";
import type { TrafficCount } from "../../../../gen/skep/TrafficCount.ts";
import type { Visit } from "../../../../gen/skep/Visit.ts";
import { shouldRun } from "../../../../manager/orchestrator/task-queries.ts";
import { isProxyNode, proxySettingsOf } from "../../../../model/routes/proxy-nodes.ts";
import { isHealthyProbeStatus, probedRoutesMax } from "../../../../model/routes/update-probe.ts";
import { nextStreak, type Outcomes, type Streak } from "../../../sites/manager/traffic/streak.ts";
import type {
  ClientStats,
  Probe,
  TaskTraffic,
  WaitSecond,
} from "../../../sites/manager/traffic/task-traffic.ts";
import type { Second } from "../../../sites/manager/traffic/verdict.ts";
import { RouteRecords, type RouteRecordsDeps } from "./latency/route-records.ts";
import { lagSeconds, noTraffic, RateWindow } from "./rate-window.ts";
import { TaskClients } from "./task-clients.ts";
import { UnansweredRates } from "./unanswered-rates.ts";

/** The cumulative traffic of a service or task since this manager became the leader. */
export interface TrafficTotals {
  requests: number;
  errors: number;
  responseSeconds: number;
}

/**
 * How many non-empty one-second buckets are retained per task. Must be enough to verify an update at one request per
 * bucket.
 */
const secondsMax = 150;
/** How many ended tasks keep their counts, as a baseline for their replacements. */
const endedMax = 1_000;
/** How long nodes may need to find a new leader. */
const connectMs = 5_000;
const latencyMaxMs = 86_400_000;

/**
 * Aggregates the HTTP traffic that all nodes' proxies report. Uses no timer, and no memory while there is no traffic.
 */
export class TrafficRecords implements TaskTraffic {
  readonly routes: RouteRecords;
  readonly #deps: RouteRecordsDeps;
  readonly #rates = new Map<string, RateWindow>();
  readonly #unanswered = new Map<string, UnansweredRates>();
  readonly #totals = new Map<string, TrafficTotals>();
  /** By task: one-second buckets of answered requests. */
  readonly #seconds = new Map<string, Second[]>();
  /** By task: one-second buckets of requests that are waiting for a response, or that the client has abandoned. */
  readonly #waits = new Map<string, WaitSecond[]>();
  /** By task: the latest result of each route probe, a GET request that Skep itself sends. */
  readonly #probes = new Map<string, (Probe & { readonly atMs: number })[]>();
  readonly #clients = new Map<string, TaskClients>();
  /** By service: the current run of failed requests. */
  readonly #streaks = new Map<string, Streak>();
  readonly #ended = new Set<string>();
  readonly #startedAtMs: number;

  constructor(deps: RouteRecordsDeps) {
    this.#deps = deps;
    this.routes = new RouteRecords(deps);
    this.#startedAtMs = deps.clock.monotonic();
  }

  /** Records a proxy's report. Ignores implausible values, unknown objects, and nodes without a proxy. */
  report(nodeId: string, request: Partial<ReportTrafficRequest>): void {
    const { durationMs = 0, services = [], tasks = [], waits = [], probes = [] } = request;
    for (const probe of probes) this.#addProbe(nodeId, probe);
    const view = this.#deps.store.view();
    const node = view.get("node", nodeId);
    if (durationMs === 0 || !node || !isProxyNode(node, proxySettingsOf(view.cluster()?.spec)))
      return;
    this.routes.report(nodeId, request.routes ?? [], durationMs);
    for (const count of services.filter(isPlausible)) {
      if (view.get("service", count.id) === undefined) continue;
      this.#addRate(count, durationMs);
      this.#addTotals(count);
      this.#addOutcomes(count.id, { errors: count.errors });
    }
    for (const visit of request.visits ?? []) this.#addVisit(visit);
    for (const taskWaits of waits) this.#addWaits(taskWaits, durationMs);
    for (const count of tasks.filter(isPlausible)) {
      const serviceId = this.#serviceOf(count.id);
      if (serviceId === undefined) continue;
      this.#addOutcomes(serviceId, { good: count.requests - count.errors });
      this.#addRate(count, durationMs);
      this.#addTotals(count);
      this.#addSecond(count);
    }
  }

  /** The recent means of a service or task, and a service's percentiles. */
  trafficOf(id: string, seconds: number): Traffic {
    const nowMs = this.#deps.clock.monotonic();
    const answered = this.#rates.get(id)?.traffic(nowMs, seconds) ?? noTraffic;
    const means = this.#unanswered.get(id)?.addTo(answered, nowMs, seconds) ?? answered;
    const percentiles = this.routes.percentilesOf(id);
    return percentiles ? { ...means, percentiles } : means;
  }

  /**
   * Whether this leader has been receiving reports long enough to average over `seconds`. Until then, rates are too
   * low.
   */
  covers(seconds: number): boolean {
    return this.listenedMs() >= (seconds + lagSeconds) * 1_000;
  }

  totalsOf(id: string): TrafficTotals {
    return this.#totals.get(id) ?? { requests: 0, errors: 0, responseSeconds: 0 };
  }

  secondsOf(taskId: string): readonly Second[] {
    return this.#seconds.get(taskId) ?? [];
  }

  waitsOf(taskId: string): readonly WaitSecond[] {
    return this.#waits.get(taskId) ?? [];
  }

  /** The task's HTTP clients. Only includes failures from the time that its one-second buckets still cover. */
  visitorsOf(taskId: string): ClientStats {
    const { failed, served } = this.#clients.get(taskId) ?? new TaskClients();
    const fromAt = this.secondsOf(taskId)[0]?.at ?? 0;
    return { failed: failed.filter(({ at }) => at >= fromAt), served };
  }

  probesOf(taskId: string, ageMaxMs: number): readonly Probe[] {
    const sinceMs = this.#deps.clock.monotonic() - ageMaxMs;
    return this.#probes.get(taskId)?.filter(({ atMs }) => atMs >= sinceMs) ?? [];
  }

  streakOf(serviceId: string): Streak | undefined {
    return this.#streaks.get(serviceId);
  }

  nowSecond(): number {
    return Math.floor(this.#deps.clock.monotonic() / 1_000);
  }

  /** How long this leader has been receiving reports, not counting the time that nodes need to connect to it. */
  listenedMs(): number {
    return this.#deps.clock.monotonic() - this.#startedAtMs - connectMs;
  }

  /** Must be called when a task no longer runs. */
  end(taskId: string): void {
    this.#rates.delete(taskId);
    this.#unanswered.delete(taskId);
    if (!this.#seconds.has(taskId) && !this.#waits.has(taskId)) return;
    this.#ended.add(taskId);
    const [oldest = ""] = this.#ended;
    if (this.#ended.size > endedMax) this.remove(oldest);
  }

  /** Must be called when a service or task leaves the store. */
  remove(id: string): void {
    this.routes.remove(id);
    for (const table of [this.#rates, this.#totals, this.#seconds, this.#ended]) table.delete(id);
    for (const table of [this.#waits, this.#probes, this.#streaks, this.#clients, this.#unanswered])
      table.delete(id);
  }

  /**
   * The id of the task's service. Undefined for a stopping task, so that its traffic is ignored: requests cut off by
   * its shutdown do not indicate a bad version.
   */
  #serviceOf(taskId: string): string | undefined {
    const task = this.#deps.store.view().get("task", taskId);
    return task && shouldRun(task) && !this.#ended.has(taskId) ? task.serviceId : undefined;
  }

  #addOutcomes(
    serviceId: string,
    { good = 0, errors = 0, abandoned = 0 }: Partial<Outcomes>,
  ): void {
    if (good + errors + abandoned === 0) return;
    const streak = nextStreak(
      this.streakOf(serviceId),
      { good, errors, abandoned },
      this.nowSecond(),
    );
    this.#streaks.set(serviceId, streak);
  }

  #addWaits(waits: TaskWaits, durationMs: number): void {
    const { id, waiting, abandoned, dropped } = waits;
    const serviceId = this.#serviceOf(id);
    if (serviceId === undefined) return;
    const rates = this.#unanswered.get(id) ?? new UnansweredRates();
    rates.add(this.#deps.clock.monotonic(), durationMs, waits);
    this.#unanswered.set(id, rates);
    this.#addOutcomes(serviceId, { errors: dropped, abandoned });
    if (dropped > 0) this.#addSecond({ id, requests: dropped, errors: dropped, latencyMs: 0 });
    if (waiting + abandoned === 0) return;
    const at = this.nowSecond();
    const seconds = this.#waits.get(id) ?? [];
    const currentBucket = seconds.at(-1)?.at === at ? seconds.pop() : undefined;
    seconds.push({
      at,
      waiting: waiting + (currentBucket?.waiting ?? 0),
      abandoned: abandoned + (currentBucket?.abandoned ?? 0),
    });
    this.#waits.set(id, seconds.slice(-secondsMax));
  }

  #addVisit(visit: Visit): void {
    if (this.#serviceOf(visit.taskId) === undefined) return;
    const clients = this.#clients.get(visit.taskId) ?? new TaskClients();
    clients.add(visit, this.nowSecond());
    this.#clients.set(visit.taskId, clients);
  }

  #addProbe(nodeId: string, { taskId, route, status, isChecked = false }: RouteProbe): void {
    const { store, clock } = this.#deps;
    if (store.view().get("task", taskId)?.nodeId !== nodeId) return;
    const known = this.#probes.get(taskId) ?? [];
    const before = known.find((probe) => probe.route === route);
    const hasRecovered =
      before !== undefined && !isHealthyProbeStatus(before.status) && isHealthyProbeStatus(status);
    const recoveredAt = hasRecovered ? this.nowSecond() : before?.recoveredAt;
    // Retain the most recent probes, leaving room for the new one.
    const others = known.filter((probe) => probe !== before).slice(1 - probedRoutesMax);
    this.#probes.set(taskId, [
      ...others,
      { route, status, recoveredAt, isChecked, atMs: clock.monotonic() },
    ]);
  }

  #addTotals({ id, requests, errors, latencyMs }: TrafficCount): void {
    const totals = this.totalsOf(id);
    totals.requests += requests;
    totals.errors += errors;
    totals.responseSeconds += (requests * latencyMs) / 1_000;
    this.#totals.set(id, totals);
  }

  #addRate(count: TrafficCount, durationMs: number): void {
    const rates = this.#rates.get(count.id) ?? new RateWindow();
    rates.add(this.#deps.clock.monotonic(), durationMs, count);
    this.#rates.set(count.id, rates);
  }

  #addSecond({ id, requests, errors }: TrafficCount): void {
    const at = this.nowSecond();
    const seconds = this.#seconds.get(id) ?? [];
    const currentBucket = seconds.at(-1)?.at === at ? seconds.pop() : undefined;
    seconds.push({
      at,
      requests: requests + (currentBucket?.requests ?? 0),
      errors: errors + (currentBucket?.errors ?? 0),
    });
    if (seconds.length > secondsMax) seconds.shift();
    this.#seconds.set(id, seconds);
  }
}

function isPlausible({ requests, errors, latencyMs }: TrafficCount): boolean {
  return requests > 0 && errors <= requests && latencyMs >= 0 && latencyMs <= latencyMaxMs;
}
