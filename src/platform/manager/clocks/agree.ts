import type { AgreedTime } from "../../../gen/skep/AgreedTime.ts";
import { clockToleranceMs } from "../../../model/agreed-time.ts";
import { timestampMs, toTimestamp } from "../../../model/time.ts";

/** The clocks of a cluster at one instant. */
export interface ClockReadings {
  /** By the id of the node. */
  readonly clocks: ReadonlyMap<string, number>;
  /** The nodes that tell their clocks and are not down. Some may not have been heard yet. */
  readonly voters: number;
  /** All nodes, in any state. */
  readonly nodes: number;
  readonly clusterNowMs: number;
}

const renewEveryMs = 3_600_000;
/** Further wrong clocks are not corrected. */
const wrongClocksMax = 100;

/** Pure: what to store about the clocks; undefined if `stored` still holds, or too few nodes have been heard. */
export function nextAgreedTime(
  stored: AgreedTime | undefined,
  { clocks, voters, nodes, clusterNowMs }: ClockReadings,
): AgreedTime | undefined {
  const times = [...clocks.values()].sort((a, b) => a - b);
  const median = times[Math.floor((times.length - 1) / 2)];
  if (median === undefined) return undefined;
  const votes = times.filter((ms) => differenceOf(ms, median) === 0).length;
  // The first host to return after a power failure must not decide alone.
  const isConfirmed = votes > voters / 2 && votes >= Math.min(2, nodes);
  if (!isConfirmed && times.length < voters) return undefined;
  const lastMs = timestampMs(stored?.at);
  const nowMs = isConfirmed ? median : nearest(times, lastMs || clusterNowMs);
  const next = {
    at: isConfirmed ? toTimestamp(nowMs) : (stored?.at ?? null),
    clusterAheadMs: differenceOf(clusterNowMs, nowMs),
    wrongClocks: [...clocks]
      .map(([nodeId, ms]) => ({ nodeId, aheadMs: differenceOf(ms, nowMs) }))
      .filter(({ aheadMs }) => aheadMs !== 0)
      .concat(times.length < voters ? unheard(stored, clocks) : [])
      .sort((a, b) => (a.nodeId < b.nodeId ? -1 : 1))
      .slice(0, wrongClocksMax),
  };
  return stored !== undefined && isAlike(stored, next) ? undefined : next;
}

function unheard(stored: AgreedTime | undefined, clocks: ClockReadings["clocks"]) {
  return stored?.wrongClocks.filter(({ nodeId }) => !clocks.has(nodeId)) ?? [];
}

function nearest(times: readonly number[], toMs: number): number {
  return times.reduce((best, ms) => (Math.abs(ms - toMs) < Math.abs(best - toMs) ? ms : best));
}

function differenceOf(ms: number, fromMs: number): number {
  return Math.abs(ms - fromMs) > clockToleranceMs ? Math.round(ms - fromMs) : 0;
}

function isAlike(a: AgreedTime, b: AgreedTime): boolean {
  return (
    Math.abs(timestampMs(a.at) - timestampMs(b.at)) < renewEveryMs &&
    differenceOf(a.clusterAheadMs, b.clusterAheadMs) === 0 &&
    a.wrongClocks.length === b.wrongClocks.length &&
    a.wrongClocks.every(({ nodeId, aheadMs }, at) => {
      const other = b.wrongClocks[at];
      return other?.nodeId === nodeId && differenceOf(aheadMs, other.aheadMs) === 0;
    })
  );
}
