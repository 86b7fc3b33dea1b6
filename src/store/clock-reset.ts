import type { ClockReset } from "../gen/skep/ClockReset.ts";
import { clockToleranceMs } from "../model/agreed-time.ts";
import { timeMapper } from "./map-times.ts";
import { tableNames } from "./objects.ts";
import type { StoreView } from "./store-view.ts";
import type { TimeKind } from "./time-fields.ts";

// The cluster clock is never earlier than a stored time, so it can only be set back together with the stored times.

/** Times that cannot keep their age, because they would pass `floorMs`, are compressed into this span after it. */
const compressedMs = 60_000;

/** A stored time after the cluster clock was reset from `fromMs`. Times in the past stay as they are. */
export function timeAfterReset(
  ms: number,
  kind: TimeKind,
  { fromMs, toMs, floorMs }: ClockReset & { readonly fromMs: number },
): number {
  if (ms <= toMs + (kind === "host" ? clockToleranceMs : 0)) return ms;
  if (kind === "retention") return toMs;
  // Only the cluster clock has deadlines, which are later than `fromMs`.
  const aheadMs = (kind === "cluster" ? ms : Math.min(ms, fromMs)) - toMs;
  const stepMs = fromMs - toMs;
  const withSameAgeMs = toMs + aheadMs - stepMs;
  return Math.ceil(Math.max(withSameAgeMs, floorMs + (compressedMs * aheadMs) / stepMs));
}

/** The reset to `toMs`, and the number of objects that it changes. */
export function planClockReset(
  view: StoreView,
  toMs: number,
): { readonly reset: ClockReset; readonly objects: number } {
  let floorMs = 0;
  let objects = 0;
  const mapTimes = timeMapper((ms, kind) => {
    if (kind === "cluster" && ms <= toMs) floorMs = Math.max(floorMs, Math.ceil(ms));
    return Math.min(ms, toMs + clockToleranceMs);
  });
  for (const table of tableNames) {
    for (const object of view.all(table)) if (mapTimes(table, object) !== object) objects += 1;
  }
  return { reset: { toMs, floorMs }, objects };
}
