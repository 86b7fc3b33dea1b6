import { routeName } from "../../../../../api/syntax/routes/route-text.ts";
import { recentSeconds } from "../../../../../api/syntax/routes/top-limits.ts";
import type { Clock } from "../../../../../base/clock.ts";
import type { RouteCount } from "../../../../../gen/skep/RouteCount.ts";
import type { RouteRef } from "../../../../../gen/skep/RouteRef.ts";
import type { RouteTop } from "../../../../../gen/skep/RouteTop.ts";
import type { RouteTopOrder } from "../../../../../gen/skep/RouteTopOrder.ts";
import type { AssignmentSet } from "../../../../../worker/agent/assignment-set.ts";
import { RequestRows, rankedMax, routeKeyOf } from "../../../model/request-rows.ts";
import { rankRoutes } from "../../../model/route-precedence.ts";
import {
  keyOfRoute,
  quotaCommand,
  quotaMax,
  unansweredCommand,
  waitingCommand,
} from "../../proxy/plans/request-log.ts";
import type { RunningProxy } from "../../proxy/proxy-deps.ts";
import type { PathHistory } from "../path-history.ts";
import { DroppedRequests } from "./dropped-requests.ts";
import { readUnanswered, readWaiting, type SampledRequest } from "./read-requests.ts";
import { RecentRequests } from "./recent-requests.ts";
import { RequestTap } from "./request-tap.ts";
import { RouteCounts, type WatchedRoute } from "./route-counts.ts";

/** Total log lines per second above which the quota is halved, and below which it is doubled. */
const lineRates = { high: 1_000, low: 400 };
const quotaMin = 5;
const overdueEveryMs = 4_000;
const droppedEveryMs = 1_500;
/** `skep route top` shows a request as unanswered once it has waited for this long. */
const unansweredMs = 2_000;

export interface RouteWatchDeps {
  readonly clock: Clock;
  /** Requests that have ended before this time do not count. */
  readonly sinceMs: number;
  readonly routes: () => AssignmentSet["route"] | undefined;
  readonly proxy: () => Pick<RunningProxy, "ask" | "socketPath" | "tcpCounters"> | undefined;
  readonly history: PathHistory;
  readonly onRequest?: () => void;
  /** Called for requests that a task dropped, which the proxy does not log. */
  readonly onDropped?: (route: RouteRef, request: SampledRequest) => void;
  readonly send: (report: { durationMs: number; routes: RouteCount[] }) => void;
}

/** How many requests of each route the proxy may log in a second. */
export function nextQuota(quota: number, linesPerSecond: number): number {
  if (linesPerSecond > lineRates.high) return Math.max(quotaMin, Math.floor(quota / 2));
  return linesPerSecond < lineRates.low ? Math.min(quotaMax, 2 * quota) : quota;
}

/** Aggregates the proxy's sampled requests into counts for the leader, and into the rows of `skep route top`. */
export class RouteWatch {
  readonly #deps: RouteWatchDeps;
  readonly #tap: RequestTap;
  readonly #counts = new RouteCounts();
  readonly #recent: RecentRequests;
  readonly #startedAtMs: number;
  #assigned: AssignmentSet["route"] | undefined;
  #byKey = new Map<string, WatchedRoute>();
  #lines = 0;
  #quota = { value: quotaMax, socketPath: "" };
  #polledAtMs: number;
  #nextOverdueCheckAtMs = 0;
  readonly #dropped = new DroppedRequests();
  #nextDroppedCheckAtMs = 0;
  #tcpCounters: string | undefined;

  constructor(deps: RouteWatchDeps) {
    this.#deps = deps;
    this.#recent = new RecentRequests(deps.clock, deps.history);
    this.#startedAtMs = deps.clock.monotonic();
    deps.history.begin();
    this.#tap = new RequestTap(deps.clock, deps.sinceMs, (request) => this.#add(request));
    this.#polledAtMs = deps.clock.monotonic();
  }

  /** Must be called about once a second. Never rejects. */
  async poll(): Promise<void> {
    const { clock, send } = this.#deps;
    this.#recent.rotate();
    const proxy = this.#deps.proxy();
    if (proxy === undefined) return;
    this.#tap.listenTo(proxy.socketPath);
    await this.#findOverdue();
    await this.#findDropped();
    const durationMs = Math.max(1, Math.round(clock.monotonic() - this.#polledAtMs));
    this.#polledAtMs = clock.monotonic();
    for (const routes of this.#counts.take()) send({ durationMs, routes });
    const value = nextQuota(this.#quota.value, this.#lines / Math.max(1, durationMs / 1_000));
    this.#lines = 0;
    if (value === this.#quota.value && proxy.socketPath === this.#quota.socketPath) return;
    const isSet = (await this.#trySend(quotaCommand(value))) !== undefined;
    if (isSet) this.#quota = { value, socketPath: proxy.socketPath };
  }

  /** The paths come from memory if that covers the range, and otherwise from the coarser history. */
  async top({ routes, seconds, endSeconds = 0 }: Omit<RouteTopOrder, "id">): Promise<RouteTop> {
    const { clock, history } = this.#deps;
    const keys = routes.flatMap(({ serviceId, route }) =>
      this.#routes().get(keyOfRoute(route))?.serviceId === serviceId ? keyOfRoute(route) : [],
    );
    const thresholds = new Map(keys.map((key) => [key, unansweredMs]));
    const waiting = endSeconds > 0 ? [] : await this.#waiting(thresholds);
    const recent = await this.#recent.top(routes, { seconds, endSeconds }, waiting);
    const watchedMs = clock.monotonic() - this.#startedAtMs;
    const neededMs = Math.min(1_000 * seconds, await history.ageMs());
    if (seconds <= recentSeconds && neededMs <= watchedMs) return recent;
    const [sinceMs, untilMs] = [clock.now() - 1_000 * seconds, clock.now() - 1_000 * endSeconds];
    const sum = new RequestRows();
    sum.merge(this.#recent.unsaved(routes, { seconds, endSeconds }, waiting));
    sum.merge(await history.top(new Set(routes.map(routeKeyOf)), sinceMs, untilMs));
    return { ...sum.trim(rankedMax).top(), clients: recent.clients };
  }

  stop(): void {
    this.#tap.close();
    this.#recent.closeBucket();
  }

  #add(request: SampledRequest): void {
    this.#lines += 1;
    this.#dropped.noteLogged(request);
    this.#deps.onRequest?.();
    const route = this.#routes().get(request.routeKey);
    if (route === undefined) return;
    this.#counts.addEnded(route, request);
    this.#recent.add(route, request);
  }

  async #findDropped(): Promise<void> {
    const { clock, proxy, sinceMs, onDropped } = this.#deps;
    if (clock.monotonic() < this.#nextDroppedCheckAtMs) return;
    this.#nextDroppedCheckAtMs = clock.monotonic() + droppedEveryMs;
    const tcpCounters = proxy()?.tcpCounters();
    const isIdle = tcpCounters !== undefined && tcpCounters === this.#tcpCounters;
    this.#tcpCounters = tcpCounters;
    const table = isIdle ? "" : ((await this.#trySend(unansweredCommand)) ?? "");
    for (const request of this.#dropped.detect(readUnanswered(table))) {
      const route = this.#routes().get(request.routeKey);
      if (route === undefined || request.atMs <= sinceMs) continue;
      this.#add(request);
      onDropped?.(route, request);
    }
  }

  async #findOverdue(): Promise<void> {
    const nowMs = this.#deps.clock.monotonic();
    if (nowMs < this.#nextOverdueCheckAtMs) return;
    this.#nextOverdueCheckAtMs = nowMs + overdueEveryMs;
    const routes = this.#routes();
    const thresholds = new Map<string, number>();
    for (const [key, { slowMs }] of routes) if (slowMs) thresholds.set(key, slowMs);
    const overdue = (await this.#waiting(thresholds)).flatMap((request) => {
      const route = routes.get(request.routeKey);
      return route ? [[route, request] as const] : [];
    });
    this.#counts.setOverdue(overdue);
  }

  async #waiting(afterMs: ReadonlyMap<string, number>): Promise<SampledRequest[]> {
    if (afterMs.size === 0) return [];
    // Read the clock before querying, so that delays in the daemon do not make requests look late.
    const nowMs = this.#deps.clock.now();
    return readWaiting((await this.#trySend(waitingCommand)) ?? "", afterMs, nowMs);
  }

  /** Returns undefined if the proxy does not respond. `ProxyLoop` reports and repairs that. */
  async #trySend(command: string): Promise<string | undefined> {
    return await this.#deps
      .proxy()
      ?.ask(command)
      .catch(() => undefined);
  }

  #routes(): ReadonlyMap<string, WatchedRoute> {
    const assigned = this.#deps.routes();
    if (assigned === this.#assigned) return this.#byKey;
    this.#assigned = assigned;
    this.#byKey = new Map();
    for (const { route, service, shadowedBy } of rankRoutes(assigned?.values() ?? [])) {
      const watched = { serviceId: service.id, route: routeName(route), slowMs: route.slowMs };
      if (shadowedBy === undefined) this.#byKey.set(keyOfRoute(watched.route), watched);
    }
    return this.#byKey;
  }
}
