import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { ProblemTime } from "../../../../gen/skep/ProblemTime.ts";
import {
  alertKey,
  conditionKeys,
  coverageBy,
  levelKey,
  levelKeys,
  recoveryMs,
  retentionMs,
  rootIdOf,
  suppressedKey,
} from "../detection/conditions.ts";
import { levelOf } from "../detection/levels.ts";

/**
 * The observed history of one condition, such as "problem X is at level N". The levels are warning, critical and
 * outage. Times are monotonic.
 */
export interface ConditionObservation {
  /** The total time for which the condition has been present, excluding gaps. */
  readonly presentMs: number;
  readonly seenAtMs: number;
  readonly isPresent: boolean;
  /** How often the condition came back soon after being resolved. */
  readonly flaps: number;
}

export type ConditionObservations = ReadonlyMap<string, ConditionObservation>;

export interface AlertInputs {
  readonly problems: readonly Problem[];
  /** The open alerts: problems that were sent to the webhook and not yet reported as resolved. */
  readonly told: readonly Problem[];
  /** How long a problem must last before it alerts. */
  readonly afterMs: number;
  readonly nowMs: number;
}

/** The content of one message. */
export interface AlertUpdates {
  readonly begun: readonly Problem[];
  readonly over: readonly Problem[];
  /** Problems with an open alert, whose level has risen or fallen. */
  readonly worse?: readonly Problem[];
  readonly better?: readonly Problem[];
  /** Problems with an open alert, which have reached another stage. */
  readonly changed?: readonly Problem[];
  /** Root causes of `begun`, `worse` and `changed` that have not changed themselves, included for context. */
  readonly causes?: readonly Problem[];
}

/** A message for the webhook. */
export interface Message extends AlertUpdates {
  /** Replaces the title that counts the problems. */
  readonly note?: string;
  readonly isTest?: boolean;
  readonly clusterId?: string;
  /** Root causes that are over, and may have an incident although they have no open alert. */
  readonly abandonedIds?: readonly string[];
}

/** A problem that returns within this time after its end is flapping. */
const flapWindowMs = 3_600_000;
/** After this time, an alert is sent even if its text is incomplete. */
const incompleteMsMax = 30_000;

/** Rebuilds the observations from the stored problem times, so that a leader election does not delay alerts. */
export function inheritedObservations(
  times: readonly ProblemTime[],
  wallClockMs: number,
  nowMs: number,
): ConditionObservations {
  const ageOf = (atMs: number) => Math.max(0, wallClockMs - atMs);
  return new Map(
    times.map(({ id, sinceMs, goneMs: goneAtMs }) => {
      const isPresent = goneAtMs === 0;
      const lastSeenMs = goneAtMs || wallClockMs;
      const presentMs = Math.max(0, lastSeenMs - sinceMs);
      return [id, { presentMs, seenAtMs: nowMs - ageOf(lastSeenMs), isPresent, flaps: 0 }];
    }),
  );
}

/** Updates the observations with the result of one poll. */
export function observe(
  before: ConditionObservations,
  { problems, told: openAlerts, afterMs, nowMs }: AlertInputs,
): ConditionObservations {
  const alertedKeys = new Set(openAlerts.flatMap(levelKeys));
  const next = new Map<string, ConditionObservation>();
  // Every open alert needs an observation, or it could never be resolved.
  for (const id of alertedKeys) {
    next.set(id, { presentMs: 0, seenAtMs: nowMs, isPresent: false, flaps: 0 });
  }
  // Carry over the earlier observations, as absent for now.
  for (const [id, observation] of before) {
    const goneMs = nowMs - observation.seenAtMs;
    const isRecent = observation.isPresent || goneMs < retentionMs(id, afterMs);
    const mayFlapAgain =
      observation.flaps > 0 && goneMs < resolveDelayMs(observation, afterMs) + flapWindowMs;
    if (alertedKeys.has(id) || isRecent) next.set(id, { ...observation, isPresent: false });
    else if (mayFlapAgain) next.set(id, { ...observation, presentMs: 0 });
  }
  // Mark the conditions that this poll has found as present.
  for (const id of conditionKeys(problems, openAlerts)) {
    const { presentMs = 0, flaps = 0 } = next.get(id) ?? {};
    const last = before.get(id);
    const addedMs = last?.isPresent ? nowMs - last.seenAtMs : 0;
    next.set(id, {
      presentMs: presentMs + addedMs,
      seenAtMs: nowMs,
      isPresent: true,
      flaps,
    });
  }
  return next;
}

/**
 * Decides what to send now. A problem alerts once it has been at its severity level for `afterMs`, unless it is
 * silenced or covered by an open alert. Every alert is eventually followed by a resolution.
 */
export function planMessage(
  observations: ConditionObservations,
  inputs: AlertInputs,
): Required<AlertUpdates> {
  const alertedIds = idsOf(inputs.told);
  const due = dueProblems(observations, inputs);
  const [dueIds, rootIds] = [idsOf(due), new Set(due.map(rootIdOf))];
  const mentioned = inputs.problems.filter(({ id }) => dueIds.has(id) || rootIds.has(id));
  const isNew = ({ id, silencedUntilMs }: Problem) => !alertedIds.has(id) && !silencedUntilMs;
  const dueAgain = due.filter((problem) => !isNew(problem));
  return {
    begun: mentioned.filter(isNew),
    worse: dueAgain.filter(({ stage }) => !stage),
    changed: dueAgain.filter(({ stage }) => stage),
    causes: mentioned.filter((problem) => !isNew(problem) && !dueIds.has(problem.id)),
    better: improvedProblems(observations, inputs).filter(({ id }) => !rootIds.has(id)),
    over: endedAlerts(observations, inputs),
  };
}

export function hasAlertUpdates(updates: AlertUpdates): boolean {
  const { begun, over, worse = [], better = [], changed = [] } = updates;
  return [begun, over, worse, better, changed].some(({ length }) => length > 0);
}

/** The open alerts after a message was delivered. */
export function openAlertsAfter(
  openAlerts: readonly Problem[],
  { begun, over, worse = [], better = [], changed = [] }: AlertUpdates,
): Problem[] {
  const open = [...begun, ...worse, ...better, ...changed];
  const replaced = idsOf([...open, ...over]);
  return [...openAlerts.filter(({ id }) => !replaced.has(id)), ...open];
}

/**
 * The observations after a message was delivered. A resolved problem or level must last `afterMs` again to alert, and
 * then takes longer to resolve (flap damping).
 */
export function observationsAfter(
  observations: ConditionObservations,
  { over, better = [] }: AlertUpdates,
): ConditionObservations {
  const next = new Map(observations);
  for (const key of [...over.flatMap(levelKeys), ...better.map(nextLevelKey)]) {
    const observation = next.get(key);
    if (observation) next.set(key, { ...observation, presentMs: 0, flaps: observation.flaps + 1 });
  }
  return next;
}

function dueProblems(
  observations: ConditionObservations,
  { problems, told: openAlerts, afterMs, nowMs }: AlertInputs,
): Problem[] {
  const isCovered = coverageBy(openAlerts, problems);
  const lastedMs = (problem: Problem) =>
    observations.get(alertKey(problem))?.presentMs ?? -Infinity;
  // When a root cause ends, the problems that it caused get `recoveryMs` to recover before they alert. A problem that
  // reached its level only after the cause ended gets no such grace period.
  const isRecovering = (problem: Problem) => {
    // This condition was present for as long as the cause suppressed the problem's alert.
    const suppressed = observations.get(suppressedKey(rootIdOf(problem)));
    if (suppressed === undefined || problem.stage) return false;
    const sinceCauseEndedMs = nowMs - suppressed.seenAtMs;
    return sinceCauseEndedMs <= recoveryMs && sinceCauseEndedMs <= lastedMs(problem);
  };
  const candidates = problems.filter(
    (problem) => !problem.silencedUntilMs && !isCovered(problem) && !isRecovering(problem),
  );
  if (candidates.some((problem) => problem.isIncomplete && lastedMs(problem) < incompleteMsMax))
    return [];
  return dueBatch(candidates, afterMs, (problem) => lastedMs(problem) - afterMs);
}

// Waits for `recoveryMs`, because a recovering problem often passes through a lower level that is not worth a message.
function improvedProblems(observations: ConditionObservations, inputs: AlertInputs): Problem[] {
  const alertedLevels = new Map(inputs.told.map((alert) => [alert.id, levelOf(alert)]));
  return inputs.problems.filter(
    (problem) =>
      levelOf(problem) < (alertedLevels.get(problem.id) ?? 0) &&
      resolvedForMs(observations.get(nextLevelKey(problem)), inputs) >= recoveryMs,
  );
}

// After a root cause ends, delays its resolution until its consequences have recovered too.
function endedAlerts(observations: ConditionObservations, inputs: AlertInputs): Problem[] {
  const presentIds = idsOf(inputs.problems);
  const resolvedMs = ({ id }: Problem) => resolvedForMs(observations.get(id), inputs);
  const ended = [...Map.groupBy(inputs.told, rootIdOf)].flatMap(([rootId, group]) => {
    const gone = group.filter(({ id }) => !presentIds.has(id));
    const hasCauseEnded = !presentIds.has(rootId) && group.length > 1;
    const hasUnresolvedAlert = group.some((alert) => resolvedMs(alert) < 0);
    const isInGracePeriod = gone.every((alert) => resolvedMs(alert) < recoveryMs);
    return hasCauseEnded && hasUnresolvedAlert && isInGracePeriod ? [] : gone;
  });
  return dueBatch(ended, inputs.afterMs, resolvedMs);
}

/**
 * The problems of one fault appear and disappear in quick succession. To batch them, a message waits up to another
 * `afterMs` for problems that are about to become due.
 */
function dueBatch(
  candidates: readonly Problem[],
  afterMs: number,
  dueForMs: (problem: Problem) => number,
): Problem[] {
  const times = candidates.map(dueForMs); // Negative for a problem that is not due yet.
  const isAnotherDueSoon = times.some((ms) => ms < 0 && ms >= -afterMs);
  const hasWaitedLongEnough = times.some((ms) => ms >= afterMs);
  if (isAnotherDueSoon && !hasWaitedLongEnough) return [];
  return candidates.filter((problem) => dueForMs(problem) >= 0);
}

function nextLevelKey(problem: Problem): string {
  return levelKey(problem, levelOf(problem) + 1);
}

/** How long ago the condition began to count as resolved. Negative until it has been gone for long enough. */
function resolvedForMs(
  observation: ConditionObservation | undefined,
  { nowMs, afterMs }: AlertInputs,
): number {
  return observation === undefined
    ? -Infinity
    : nowMs - observation.seenAtMs - resolveDelayMs(observation, afterMs);
}

/** How long a problem must be absent to count as resolved. Quadruples with each flap. */
function resolveDelayMs({ flaps }: ConditionObservation, afterMs: number): number {
  return Math.max(afterMs, Math.min(afterMs * 4 ** flaps, flapWindowMs));
}

function idsOf(problems: readonly Problem[]): Set<string> {
  return new Set(problems.map(({ id }) => id));
}
