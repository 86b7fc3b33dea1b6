import { backoffMs } from "../../../../base/async/backoff.ts";
import type { Downtime } from "../../../../gen/skep/Downtime.ts";
import type { HostOutage } from "../../../../gen/skep/HostOutage.ts";
import type { LeaseRecord } from "../../../../gen/skep/LeaseRecord.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { timestampMs, toTimestamp } from "../../../../model/time.ts";

/** The precision with which a new leader can tell for how long there was none. */
const checkEveryMs = 10_000;
/** Smaller changes of the due time are not worth a Raft write. */
const dueToleranceMs = 2_000;
/** Exponential backoff, once an attempt has failed on a node that was tried before. */
const retries = { initialMs: 15_000, maxMs: 3_600_000 };
/** An attempt that cannot open the repository costs little, and the service is down until one can. */
const repositoryRetries = { ...retries, maxMs: 60_000 };

/** What the leader knows about a host after one round of probes. Times are of the cluster clock. */
export interface HostObservation {
  readonly termStartMs: number;
  /** When any node last reached the host, or heard from it, in this term. */
  readonly seenAtMs: number | undefined;
  /** The monotonic time from then, or from the start of the term, to the start of the round. */
  readonly silentMs: number;
  readonly isAnswering: boolean;
  /** How far the nodes' wall clocks are ahead of the cluster clock. */
  readonly clockOffsetMs: number;
  /** For each manager that has answered in this round: for how long it has given the host no promise. */
  readonly managerSilenceMs: ReadonlyMap<string, number>;
  /** For each manager whose host was off before this term, with no leader in between. */
  readonly downtimes?: ReadonlyMap<string, Pick<Downtime, "fromMs" | "untilMs">>;
}

export interface OutageStep {
  /** The stored record itself if it needs no write. */
  readonly outage: HostOutage;
  /** Whether a restore may start now, as far as the wait is concerned. */
  readonly isDue: boolean;
}

/** Advances the wait for the host of a volume whose node is down. */
export function nextOutage(
  volume: Pick<Volume, "outage" | "home" | "failure">,
  restoreAfterMs: number,
  seen: HostObservation,
  nowMs: number,
): OutageStep {
  const stored = volume.outage ?? undefined;
  if (stored?.isAnswering && seen.isAnswering) return { outage: stored, isDue: false };
  const isSeenSince = (seen.seenAtMs ?? 0) > timestampMs(stored?.lastSeenAt);
  const earlier = stored?.isAnswering || isSeenSince || seen.isAnswering ? undefined : stored;
  const triedNodeIds = earlier?.triedNodeIds ?? [];
  const lease = volume.home?.lease ?? { restoreAfterMs, managerSets: [] };
  const waitMs = Math.max(restoreAfterMs, lease.restoreAfterMs);
  const { ownLeftMs, managersLeftMs, isOver: isWaitOver } = leaseWaitOf(lease, waitMs, seen);
  // Managers that do not answer are reported only when they are all that is missing.
  const lacksManagers = managersLeftMs === Infinity;
  const waitLeftMs = lacksManagers ? ownLeftMs : Math.max(ownLeftMs, managersLeftMs);
  // A new leader waits anew, unless a restore has already begun.
  const hasBegun = triedNodeIds.length > 0;
  // The user may have raised restore-after since the first attempt.
  const isRaised = restoreAfterMs > lease.restoreAfterMs;
  const raisedDueMs = isRaised ? timestampMs(earlier?.lastSeenAt) + restoreAfterMs : 0;
  const dueMs = hasBegun
    ? Math.max(retryAtMs(volume, triedNodeIds), raisedDueMs)
    : nowMs + waitLeftMs;
  const off = quorumDowntime(lease, seen, waitMs);
  const lastSeenMs = seen.seenAtMs ?? off.fromMs;
  const observedUntilMs = earlier ? timestampMs(earlier.checkedAt) : lastSeenMs;
  const isFromEarlierTerm = observedUntilMs < seen.termStartMs && !earlier?.isFenced;
  const leaderlessMs = isFromEarlierTerm
    ? Math.max(0, off.fromMs - observedUntilMs) +
      (seen.termStartMs - Math.max(off.untilMs, observedUntilMs))
    : 0;
  const outage: HostOutage = {
    isAnswering: seen.isAnswering,
    lastSeenAt: earlier?.lastSeenAt ?? toTimestamp(lastSeenMs),
    unobservedMs: (earlier?.unobservedMs ?? 0) + Math.ceil(leaderlessMs),
    checkedAt: toTimestamp(nowMs),
    dueAt: !hasBegun && lacksManagers && ownLeftMs <= 0 ? null : toTimestamp(Math.max(0, dueMs)),
    isFenced: isWaitOver || earlier?.isFenced === true,
    triedNodeIds,
    clockOffsetMs:
      earlier && !isFromEarlierTerm
        ? earlier.clockOffsetMs
        : Math.max(earlier?.clockOffsetMs ?? -Infinity, seen.clockOffsetMs),
  };
  return {
    outage: earlier && !isFromEarlierTerm && isCurrent(earlier, outage, nowMs) ? earlier : outage,
    isDue: hasBegun ? dueMs <= nowMs : isWaitOver,
  };
}

/** What is left of the wait for a lease to expire: by the leader's own observations, and by the managers' promises. */
export function leaseWaitOf(lease: LeaseRecord, waitMs: number, seen: HostObservation) {
  const ownLeftMs = waitMs - seen.silentMs;
  const managersLeftMs = waitMs - quorumSilenceMs(lease, seen.managerSilenceMs);
  const isOver = !seen.isAnswering && Math.max(ownLeftMs, managersLeftMs) <= 0;
  return { ownLeftMs, managersLeftMs, isOver };
}

// The time for which a majority of each set of managers has given no promise. Every extension of the lease needs a
// promise from one of them.
function quorumSilenceMs(
  { managerSets }: LeaseRecord,
  silenceMs: ReadonlyMap<string, number>,
): number {
  const ofSet = (nodeIds: readonly string[]) =>
    nodeIds.flatMap((id) => silenceMs.get(id) ?? []).sort((a, b) => b - a)[
      Math.floor(nodeIds.length / 2)
    ] ?? -Infinity;
  return Math.min(...managerSets.map(({ nodeIds }) => ofSet(nodeIds)));
}

// The period before this term in which the host cannot have renewed its lease, because a majority of each set of managers
// was off. If the lease has expired in that time, the period lasts until the term began.
function quorumDowntime(
  { managerSets }: LeaseRecord,
  { downtimes = new Map(), termStartMs }: HostObservation,
  waitMs: number,
): { fromMs: number; untilMs: number } {
  const periods = [...downtimes.values()];
  const hasMajorities = managerSets.every(
    ({ nodeIds }) => nodeIds.filter((id) => downtimes.has(id)).length > nodeIds.length / 2,
  );
  if (periods.length === 0 || !hasMajorities) return { fromMs: termStartMs, untilMs: termStartMs };
  const fromMs = Math.min(termStartMs, Math.max(...periods.map((period) => period.fromMs)));
  const lastedMs = Math.max(0, Math.min(...periods.map((period) => period.untilMs)) - fromMs);
  return {
    fromMs,
    untilMs: lastedMs >= waitMs ? termStartMs : Math.min(termStartMs, fromMs + lastedMs),
  };
}

function retryAtMs({ failure }: Pick<Volume, "failure">, triedNodeIds: readonly string[]): number {
  const repeats = triedNodeIds.length - new Set(triedNodeIds).size;
  const backoff = failure?.attempts?.isRepositoryUnavailable ? repositoryRetries : retries;
  return timestampMs(failure?.at) + (repeats > 0 ? backoffMs(backoff, repeats) : 0);
}

function isCurrent(stored: HostOutage, next: HostOutage, nowMs: number): boolean {
  const dueOf = ({ dueAt }: HostOutage) => (dueAt ? Math.max(nowMs, timestampMs(dueAt)) : 0);
  return (
    stored.isFenced === next.isFenced &&
    Math.abs(dueOf(stored) - dueOf(next)) <= dueToleranceMs &&
    (stored.isFenced || nowMs - timestampMs(stored.checkedAt) < checkEveryMs)
  );
}
