import type { AgreedTime } from "../../../gen/skep/AgreedTime.ts";
import type { ForwardStep } from "../../../gen/skep/ForwardStep.ts";
import { clockToleranceMs, forwardStepMinMs } from "../../../model/agreed-time.ts";
import { timestampMs, toTimestamp } from "../../../model/time.ts";

/** The clocks of a cluster at one instant. */
export interface ClockReadings {
  /** Wall clock time in ms, by node id. */
  readonly clocks: ReadonlyMap<string, number>;
  /** The number of nodes that support clock reports and are not down. Some may not have reported yet. */
  readonly voters: number;
  /** All nodes, in any state. */
  readonly nodes: number;
  readonly clusterNowMs: number;
}

/** How often the stored time is updated while nothing else changes. */
export const renewEveryMs = 3_600_000;
/** The running time after which a forward step is accepted. A wrong clock has usually been noticed by then. */
const acceptStepAfterMs = 7 * 86_400_000;
/** Skewed clocks beyond this count are not recorded, and so not corrected for. */
const wrongClocksMax = 100;

/**
 * Computes the agreed time (the median node clock, if a majority confirms it) and each clock's skew from it. Returns
 * undefined if `stored` is still accurate or too few nodes have reported.
 */
export function nextAgreedTime(
  stored: AgreedTime | undefined,
  { clocks, voters, nodes, clusterNowMs }: ClockReadings,
): AgreedTime | undefined {
  const times = [...clocks.values()].sort((a, b) => a - b);
  const median = times[Math.floor((times.length - 1) / 2)];
  if (median === undefined) return undefined;
  const votes = times.filter((ms) => skewMs(ms, median) === 0).length;
  // The first host to return after a power failure must not decide alone.
  const isConfirmed = votes > voters / 2 && votes >= Math.min(2, nodes);
  const hasMissingReports = times.length < voters;
  if (!isConfirmed && hasMissingReports) return undefined;
  const lastAgreedMs = timestampMs(stored?.at);
  // Without a majority, trust the clock that is closest to the last agreed time, or else to the cluster clock.
  const nowMs = isConfirmed ? median : nearest(times, lastAgreedMs || clusterNowMs);
  const forwardStep = isConfirmed ? nextForwardStep(stored, nowMs) : stored?.forwardStep;
  const next = {
    at: isConfirmed ? toTimestamp(nowMs) : (stored?.at ?? null),
    clusterAheadMs: skewMs(clusterNowMs, nowMs),
    wrongClocks: [...clocks]
      .map(([nodeId, ms]) => ({ nodeId, aheadMs: skewMs(ms, nowMs) }))
      .filter(({ aheadMs }) => aheadMs !== 0)
      .concat(hasMissingReports ? storedSkewsOfUnreportedNodes(stored, clocks) : [])
      .sort((a, b) => (a.nodeId < b.nodeId ? -1 : 1))
      .slice(0, wrongClocksMax),
    ...(forwardStep && { forwardStep }),
  };
  return stored !== undefined && isEquivalent(stored, next) ? undefined : next;
}

/** A swarm that was switched off looks the same as one whose clocks have all jumped, so both get a `ForwardStep`. */
function nextForwardStep(stored: AgreedTime | undefined, nowMs: number): ForwardStep | undefined {
  if (!stored?.at) return undefined;
  const { at, forwardStep: earlier } = stored;
  const stepMs = nowMs - timestampMs(at);
  const before = earlier?.before ?? at;
  // Smaller steps do not restart the wait, which would never end in a swarm that is switched off every weekend.
  if (stepMs > Math.max(forwardStepMinMs, timestampMs(at) - timestampMs(before)))
    return { before, acceptedAt: toTimestamp(nowMs + acceptStepAfterMs) };
  if (!earlier) return undefined;
  const isStep = stepMs < 0 || stepMs > 2 * renewEveryMs;
  const acceptedAtMs = timestampMs(earlier.acceptedAt) + (isStep ? stepMs : 0);
  return nowMs < acceptedAtMs ? { before, acceptedAt: toTimestamp(acceptedAtMs) } : undefined;
}

function storedSkewsOfUnreportedNodes(
  stored: AgreedTime | undefined,
  clocks: ClockReadings["clocks"],
) {
  return stored?.wrongClocks.filter(({ nodeId }) => !clocks.has(nodeId)) ?? [];
}

function nearest(times: readonly number[], toMs: number): number {
  return times.reduce((best, ms) => (Math.abs(ms - toMs) < Math.abs(best - toMs) ? ms : best));
}

/** The difference between two clocks, or 0 if it is within the tolerance. */
function skewMs(ms: number, fromMs: number): number {
  return Math.abs(ms - fromMs) > clockToleranceMs ? Math.round(ms - fromMs) : 0;
}

function isEquivalent(a: AgreedTime, b: AgreedTime): boolean {
  return (
    Math.abs(timestampMs(a.at) - timestampMs(b.at)) < renewEveryMs &&
    skewMs(a.clusterAheadMs, b.clusterAheadMs) === 0 &&
    a.wrongClocks.length === b.wrongClocks.length &&
    a.wrongClocks.every(({ nodeId, aheadMs }, index) => {
      const other = b.wrongClocks[index];
      return other?.nodeId === nodeId && skewMs(aheadMs, other.aheadMs) === 0;
    })
  );
}
