import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import type { UpdateTraffic } from "../../../../gen/skep/UpdateTraffic.ts";
import type { Action } from "../../../../manager/orchestrator/actions.ts";
import type { Slot } from "../../../../manager/orchestrator/slots.ts";
import {
  observedState,
  runningAtMs,
  specVersionOf,
} from "../../../../manager/orchestrator/task-queries.ts";
import { startedAtMs } from "../../../../manager/orchestrator/update-status.ts";
import { canaryPercentOf } from "../../../../model/canary.ts";
import { updateConfigOf } from "../../../../model/defaults.ts";
import { currentRevisionOf } from "../../../../model/specs/revisions.ts";
import { countedResponses } from "./counted-responses.ts";
import { suspectVersion } from "./suspect-version.ts";
import type { Suspicion } from "./suspicion.ts";
import type { TaskTraffic } from "./task-traffic.ts";
import {
  type Counts,
  compareErrorRates,
  errorShareOf,
  type Second,
  sumCounts,
  type Verdict,
} from "./verdict.ts";

/** Whether a rolling update may proceed, based on the HTTP responses of its old and new ("fresh") tasks. */
export interface TrafficDecision {
  /** Actions that mark tasks as failed. */
  readonly actions: readonly Action[];
  /** To be stored in the update's status. */
  readonly traffic: UpdateTraffic;
  /** What the update waits for, in words. */
  readonly waitsFor: string | undefined;
  /** How many more slots may start updating. The update only completes once this is unlimited. */
  readonly slotsMax: number;
}

/** Traffic is polled, because it is not in the store and causes no events. */
export const trafficPollIntervalMs = 250;

/** A service with this many requests in `busySeconds` is busy enough to wait for the new tasks' responses. */
const busyRequests = 10;
const busySeconds = 10;
/** The update waits for this many responses from the new version, for at most `initialSampleMs`. */
const initialSampleRequests = 10;
const initialSampleMs = 5_000;
/** How long an elevated but inconclusive error rate delays a batch. */
const inconclusiveWaitMs = 30_000;
/** The new version passes after this many responses with nothing suspicious. */
const passRequests = 100;
/**
 * Errors that affect only a few clients are ignored as outliers. A bad version looks the same at first, so wait this
 * long to see whether more clients get errors.
 */
const outlierWaitMs = 15_000;

/** A hint appended to a deploy's failure message. */
export const deployOverride = "`skep deploy --ignore-traffic` overrides this verdict";
const updateOverride = "--update-failure-action continue overrides this verdict";

/** For an update whose traffic check the user has disabled. This also skips the canary. */
export const exemptDecision: TrafficDecision = {
  actions: [],
  traffic: { ...initialTrafficState([], false), passed: true, canaryEnded: true },
  waitsFor: undefined,
  slotsMax: Number.POSITIVE_INFINITY,
};

/** Evaluates a routed service's update before each step. `hasFailed` is whether any new task has failed. */
export function evaluateUpdate(
  service: Service,
  slots: readonly Slot[],
  { hasFailed, isOfRelease }: { readonly hasFailed: boolean; readonly isOfRelease: boolean },
  traffic: TaskTraffic,
  nowMs: number,
): TrafficDecision {
  const canaryPercent = canaryPercentOf(service);
  const isCanary = canaryPercent !== undefined && !hasFailed;
  const { fresh, old, allOld } = splitByVersion(service, slots, traffic, isCanary);
  // The responses in one-second buckets, without those to outliers: single clients whose errors are ignored.
  const counted = countedResponses(traffic, fresh, old, nowMs - startedAtMs(service));
  const oldSeconds = old.map(({ id }) => counted.secondsOf(id));
  const freshSeconds = new Map(fresh.map(({ id }) => [id, counted.secondsOf(id)]));
  const isBusy = hasBusyTraffic([...oldSeconds, ...freshSeconds.values()], traffic.nowSecond());
  const stored =
    service.updateStatus?.traffic ?? initialTrafficState(oldSeconds.map(sumCounts), isBusy);
  const hasRunningOldTask = slots.some(
    ({ outdated, dirty: tasksToReplace }) => outdated && tasksToReplace.some(isUp),
  );

  // Gather the evidence: a statistical comparison of the error rates, and other signs of a bad version (suspicions).
  const verdict = compareErrorRates({
    fresh: freshSeconds,
    old: oldSeconds,
    before: { requests: stored.oldRequests, errors: stored.oldErrors },
    countsAfterOld: !hasRunningOldTask && !stored.passed && !stored.sawOutage,
  });
  const running = fresh.filter(isUp).sort((a, b) => upAtMs(a) - upAtMs(b));
  // Capped by how long this leader has been receiving reports, so that a leader change does not shorten the
  // observation.
  const ageMs = (task: Task): number => Math.min(nowMs - upAtMs(task), traffic.listenedMs());
  const { monitorMs, failureAction } = updateConfigOf(service);
  const [firstStarted] = running;
  const answered = sumCounts(fresh.flatMap(({ id }) => traffic.secondsOf(id)));
  const servesClients = answered.requests >= initialSampleRequests && errorShareOf(answered) < 0.1;
  const { suspicions, ...probesAndWaits } = suspectVersion(
    service,
    { fresh, old, allOld, counted, known: stored, servesClients },
    traffic,
    nowMs,
  );
  const lastStarted = running.at(-1);

  // When its grace period is over, a proven suspicion fails all new tasks, and an unproven one is dismissed.
  const isGraceOver = ({ isProven, graceMs }: Suspicion): boolean => {
    const task = isProven ? lastStarted : firstStarted;
    return task !== undefined && ageMs(task) >= graceMs;
  };
  const proven = suspicions.find((suspicion) => suspicion.isProven && isGraceOver(suspicion));
  const failures = proven
    ? running.map(({ id }) => [id, proven.reason] as const)
    : [...verdict.failures];
  const advice =
    failures.length > 0 &&
    `${counted.failedRequests()}; ${isOfRelease ? deployOverride : updateOverride}`;
  const actions = failures.map(
    ([taskId, reason]): Action => ({ kind: "failByTraffic", taskId, reason: `${reason}${advice}` }),
  );

  // Decide whether the new version has passed, and how far the update may go on.
  const mayFailMore =
    counted.hasNewOutliers && firstStarted !== undefined && ageMs(firstStarted) < outlierWaitMs;
  const isSuspect = mayFailMore || !suspicions.every(isGraceOver);
  const isGood =
    verdict.requests >= passRequests && !verdict.isElevated && !isSuspect && actions.length === 0;
  const hasOutlastedMonitor =
    firstStarted !== undefined && nowMs - upAtMs(firstStarted) >= monitorMs;
  const canaryEnded =
    canaryPercent === undefined ||
    !hasRunningOldTask ||
    hasFailed ||
    (isGood && hasOutlastedMonitor);
  const decision = (slotsMax: number, watched?: Task, waitsFor?: string): TrafficDecision => ({
    actions,
    traffic: {
      ...stored,
      ...probesAndWaits,
      passed: stored.passed || isGood,
      sawOutage: stored.sawOutage || verdict.isOutage,
      canaryEnded,
      watchedTaskId: watched?.id ?? "",
    },
    waitsFor,
    slotsMax,
  });

  if (!canaryEnded) {
    const hasBegun =
      slots.some(({ clean: upToDateTasks }) => upToDateTasks.length > 0) ||
      fresh.some((task) => upAtMs(task) > 0);
    const name = service.spec?.annotations?.name;
    const waitsFor = `the canary gets ${canaryPercent}% of the requests until it has answered ${passRequests} well; \`skep service resume ${name} --if-revision ${currentRevisionOf(service).number}\` goes on without that`;
    return decision(hasBegun ? 0 : 1, firstStarted, waitsFor); // The canary is a single slot.
  }
  // The service still has a canary percentage, so the canary has ended only in this decision. Store that before
  // updating more slots, so that the next decision uses the configured update order.
  if (canaryPercent !== undefined) return decision(0);
  if (
    firstStarted !== undefined &&
    lastStarted !== undefined &&
    failureAction !== "CONTINUE_UPDATE"
  ) {
    // `wellOnOld` lists the routes whose probe has succeeded on the old version, but not yet on the new one.
    const needsMoreResponses =
      lacksInitialSample(stored, verdict, isBusy) || probesAndWaits.probes.wellOnOld.length > 0;
    const wait = (waitsFor: string) => decision(0, lastStarted, waitsFor);
    if (verdict.isElevated && ageMs(lastStarted) < inconclusiveWaitMs)
      return wait("waiting to see whether the errors of the new tasks last");
    if (needsMoreResponses && ageMs(firstStarted) < initialSampleMs)
      return wait("waiting for the first answers of the new tasks");
    if (isSuspect)
      return wait(
        "the new tasks fail requests or let them wait; waiting to see whether that lasts",
      );
  }
  return decision(Number.POSITIVE_INFINITY);
}

/** Splits the tasks into `fresh` (current spec), `allOld`, and `old` (per slot, the old task that responded last). */
function splitByVersion(
  service: Service,
  slots: readonly Slot[],
  traffic: TaskTraffic,
  isCanary: boolean,
): { fresh: Task[]; old: Task[]; allOld: Task[] } {
  const allOld: Task[] = [];
  const fresh: Task[] = [];
  const old: Task[] = [];
  const lastAt = ({ id }: Task): number => traffic.secondsOf(id).at(-1)?.at ?? 0;
  for (const { tasks, clean: upToDateTasks } of slots) {
    const others: Task[] = [];
    for (const task of tasks) {
      const isUpToDate = upToDateTasks.includes(task);
      // Skip tasks that were already failed for their responses. A live canary is evaluated again, because its update
      // has restarted, as after `service scale`.
      if (task.trafficFailure && !(isCanary && isUpToDate)) continue;
      (isUpToDate || specVersionOf(task) === specVersionOf(service) ? fresh : others).push(task);
    }
    allOld.push(...others);
    old.push(...others.sort((a, b) => lastAt(a) - lastAt(b)).slice(-1));
  }
  return { fresh, old, allOld };
}

function hasBusyTraffic(secondsByTask: readonly (readonly Second[])[], nowSecond: number): boolean {
  const recent = secondsByTask.flatMap((seconds) =>
    seconds.slice(-busySeconds).filter(({ at }) => at > nowSecond - busySeconds),
  );
  return sumCounts(recent).requests >= busyRequests;
}

function initialTrafficState(old: readonly Counts[], wasBusy: boolean): UpdateTraffic {
  const { requests, errors } = sumCounts(old);
  return {
    oldRequests: requests,
    oldErrors: errors,
    wasBusy,
    passed: false,
    sawOutage: false,
    canaryEnded: false,
    watchedTaskId: "",
    failure: "",
  };
}

function lacksInitialSample(stored: UpdateTraffic, verdict: Verdict, isBusy: boolean): boolean {
  return (stored.wasBusy || isBusy) && !stored.passed && verdict.requests < initialSampleRequests;
}

function isUp(task: Task): boolean {
  return observedState(task) === "RUNNING" && task.desiredState === "RUNNING";
}

function upAtMs(task: Task): number {
  return runningAtMs(task) ?? 0;
}
