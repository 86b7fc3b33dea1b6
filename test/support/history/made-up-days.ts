import { systemClock } from "../../../src/base/clock.ts";
import { silentLogger } from "../../../src/base/log.ts";
import { systemRandom } from "../../../src/base/random.ts";
import { StateDir } from "../../../src/daemon/state/state-dir.ts";
import { HistoryStore } from "../../../src/platform/monitoring/manager/history/store/history-store.ts";
import {
  type HistoryTables,
  tables,
} from "../../../src/platform/monitoring/manager/history/store/tables.ts";
import {
  encodeFrame,
  entryOf,
} from "../../../src/platform/monitoring/manager/history/time-series/frame.ts";
import { frameId } from "../../../src/platform/monitoring/manager/history/time-series/pieces.ts";
import {
  stepStartMs,
  tiers,
} from "../../../src/platform/monitoring/manager/history/time-series/tiers.ts";
import { TimeSeriesRecorder } from "../../../src/platform/monitoring/manager/history/time-series/time-series-recorder.ts";
import type { Reading } from "../../../src/platform/monitoring/manager/metrics/reading.ts";

export interface MadeUpDays {
  readonly days: number;
  /** Now by default. */
  readonly untilMs?: number;
  /** No readings leave a gap. It is asked for every 10 s of the last two hours, and down to every 30 minutes before. */
  readonly readingsAt: (timeMs: number) => readonly Reading[];
  /** May write further rows, such as those of the journal. */
  readonly more?: (record: HistoryTables) => void | Promise<void>;
}

/** A record without other managers. */
export function loneRecord(folder: string | undefined, now: () => number): HistoryStore {
  const channels = { unary: () => Promise.reject(new Error("there is no other manager")) };
  return new HistoryStore(folder, {
    channels,
    clock: systemClock,
    log: silentLogger,
    peers: () => [],
    now,
  });
}

/**
 * Adds made-up days to the record in a data root. Its daemon must be stopped, and be a manager. Once it runs again, the
 * other managers copy the days within a minute. A month takes a few seconds.
 */
export async function fillHistory(dataRoot: string, made: MadeUpDays): Promise<void> {
  const nowMs = made.untilMs ?? Date.now();
  const firstMs = nowMs - made.days * 86_400_000;
  const history = loneRecord(new StateDir(dataRoot).history, () => nowMs);
  let untilMs = nowMs;
  // Each time goes into the finest tier that would still have it. The recorder derives the coarser ones.
  for (const { table, stepMs } of tiers) {
    const { keepMs, segmentMs } = tables[table];
    const sinceMs = Math.max(stepStartMs(firstMs, stepMs), stepStartMs(nowMs - keepMs, segmentMs));
    for (let timeMs = sinceMs; timeMs < untilMs; timeMs += stepMs) {
      const weight = stepMs / 5_000;
      const entries = made.readingsAt(timeMs).map((reading) => entryOf(reading, weight));
      if (entries.length === 0) continue;
      history.write(table, [
        { timeMs, id: frameId("made-up", weight), value: encodeFrame(entries) },
      ]);
      if (timeMs % (30 * stepMs) === 0) await history.flush();
    }
    if (sinceMs <= firstMs) break;
    untilMs = sinceMs;
  }
  await new TimeSeriesRecorder({ history, random: systemRandom, log: silentLogger }).add([]);
  await made.more?.(history);
  await history.flush();
  await history.stop();
}
