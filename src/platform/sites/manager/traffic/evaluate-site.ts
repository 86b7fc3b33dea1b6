import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import { runningAtMs } from "../../../../manager/orchestrator/task-queries.ts";
import { isHealthyProbeStatus } from "../../../../model/routes/update-probe.ts";
import { timestampMs } from "../../../../model/time.ts";
import { outlierClientsMax } from "./outlier-clients.ts";
import { isOutageStreak } from "./streak.ts";
import type { TaskTraffic } from "./task-traffic.ts";
import { errorShareOf, sumCounts } from "./verdict.ts";

/** Errors this soon after a task starts may come from its predecessor. */
const settleSeconds = 10;
/** How long a site stays suspect after its last failed request. Also the maximum age of a probe result. */
const suspectSeconds = 60;
/** How long to wait for the first probe result. */
const firstProbeTimeoutMs = 10_000;
/** The window for counting distinct failing clients. Over a whole night, scanners alone would reach the threshold. */
const clientsSeconds = 300;
/** The number of failed requests that confirms an outage when probes are inconclusive. */
const unprobedWeightMin = 20;

/**
 * Decides whether a site is down, and whether it is suspect, in which case its tasks get HTTP probes to find out.
 * `lastStopMs` is the last time at which a task that was told to stop may have had requests.
 */
export function evaluateSite(
  service: Service,
  running: readonly Task[],
  traffic: TaskTraffic,
  nowMs: number,
  lastStopMs = Number.NEGATIVE_INFINITY,
): { readonly isDown: boolean; readonly isSuspect: boolean } {
  const { outage } = service;
  // A streak is the service's current run of failed requests.
  const [streak, nowSecond] = [traffic.streakOf(service.id), traffic.nowSecond()];
  const quietSeconds = nowSecond - (streak?.lastAt ?? Number.NEGATIVE_INFINITY);
  // Require a task that was already running during the failures, so that deploying a fix ends the outage even without
  // traffic.
  const failuresSeenAtMs = outage
    ? timestampMs(outage)
    : nowMs - 1_000 * (quietSeconds + settleSeconds);
  const looksDown =
    isOutageStreak(Boolean(outage), streak, nowSecond, traffic.listenedMs()) &&
    running.some((task) => (runningAtMs(task) ?? 0) <= failuresSeenAtMs);
  const isDown = looksDown && isConfirmed(service, running, traffic, nowMs, lastStopMs);
  // Also probe when one task fails almost everything. An update needs that early, to tell an outlier client from a bad
  // version.
  const failsAll = ({ id }: Task): boolean => {
    const sum = sumCounts(
      traffic.secondsOf(id).filter(({ at }) => at > nowSecond - suspectSeconds),
    );
    return sum.errors > 1 && errorShareOf(sum) >= 0.9;
  };
  return {
    isDown,
    isSuspect: isDown || (looksDown && quietSeconds < suspectSeconds) || running.some(failsAll),
  };
}

/** Whether the site is really down, rather than just receiving bad requests. `doubtedAt` is when it became suspect. */
function isConfirmed(
  { id: serviceId, outage, doubtedAt }: Service,
  running: readonly Task[],
  traffic: TaskTraffic,
  nowMs: number,
  lastStopMs: number,
): boolean {
  const hadTimeToProbe =
    doubtedAt &&
    Math.min(nowMs - timestampMs(doubtedAt), traffic.listenedMs()) >= firstProbeTimeoutMs;
  if (!hadTimeToProbe) return Boolean(outage);
  const probes = running.flatMap(({ id }) => traffic.probesOf(id, 1_000 * suspectSeconds));
  const working = new Set(
    probes.filter(({ status }) => isHealthyProbeStatus(status)).map(({ route }) => route),
  );
  const hasRouteFailingOnAllTasks = probes.some(({ route }) => !working.has(route));
  if (hasRouteFailingOnAllTasks) return true;
  // From here on, any probes have succeeded. Without traffic, only their absence upholds a stored outage.
  const streak = traffic.streakOf(serviceId);
  if (streak === undefined) return probes.length === 0;
  const fromAt = Math.max(streak.firstAt, streak.lastAt - clientsSeconds);
  const failed = running
    .flatMap(({ id }) => traffic.visitorsOf(id).failed)
    .filter(({ at }) => at >= fromAt);
  // Too many clients fail for the clients to be at fault.
  if (new Set(failed.map(({ client }) => client)).size > outlierClientsMax) return true;
  // Successful probes mean nothing if the proxies cannot reach the tasks.
  const isReached = running.some(({ id }) =>
    [...traffic.secondsOf(id), ...traffic.waitsOf(id)].some(
      ({ at }) => at > streak.lastAt - settleSeconds,
    ),
  );
  if (probes.length > 0 && isReached) return false;
  // Requests that hang in a task fail when it stops, which may be long after its replacement has started.
  const lastFailureMs = nowMs - 1_000 * (traffic.nowSecond() - streak.lastAt);
  const outlastsStop = lastFailureMs > lastStopMs + 1_000 * settleSeconds;
  return Boolean(outage) || (outlastsStop && streak.weight >= unprobedWeightMin);
}
