import assert from "node:assert/strict";
import type { DiskForecast } from "../../../../../../src/gen/skep/DiskForecast.ts";
import type { DiskSpan } from "../../../../../../src/gen/skep/DiskSpan.ts";
import { withSpan } from "../../../../../../src/platform/monitoring/worker/metrics/disk-spans.ts";
import { nextForecast } from "../../../../../../src/platform/monitoring/worker/metrics/forecast-disk.ts";

// Times are minutes, and sizes are GB on a disk with 50 free.
const [hour, day] = [60, 1440];
const ramp = (at: number, from: number, length: number) =>
  Math.max(0, Math.min(1, (at - from) / length));
const dump = (at: number, length: number) =>
  at % day < 8 * hour ? ramp(at % day, 2 * hour, length) : 0;

interface Row {
  readonly until: number;
  readonly volume?: (at: number) => number;
  readonly other?: (at: number) => number;
  readonly isBusy?: (at: number) => boolean;
  /** The ranges of time in which the forecast begins and ends, in turns. */
  readonly want: readonly (readonly [number, number])[];
}

const rows: Record<string, Row> = {
  "ignores one large file": { until: 90, volume: (at) => 30 * ramp(at, 30, 1), want: [] },
  "ignores a slow pull or build": {
    until: 120,
    other: (at) => 20 * ramp(at, 30, 20),
    isBusy: (at) => at > 30 && at < 50,
    want: [],
  },
  "sees a volume grow during a build": {
    until: 20,
    volume: (at) => at,
    isBusy: () => true,
    want: [[2, 6]],
  },
  "sees a fast fill in minutes, and stays while the disk is full": {
    until: 90,
    volume: (at) => 50 * ramp(at, 10, 20),
    want: [[11, 13]],
  },
  "names a volume that fills again after it was emptied": {
    until: 20,
    volume: (at) => (at < 10 ? 40 : 2 * (at - 10)),
    want: [[11, 13]],
  },
  "sees a fill outside volumes": { until: 30, other: (at) => at / 5, want: [[5, 11]] },
  "ends after the growth has stopped": {
    until: 60,
    volume: (at) => 20 * ramp(at, 10, 10),
    want: [
      [11, 13],
      [22, 35],
    ],
  },
  "ends at once when the data is deleted": {
    until: 60,
    volume: (at) => (at < 20 ? 2 * at : 0),
    want: [
      [1, 3],
      [19.9, 21],
    ],
  },
  "does not flap with a writer that pauses": {
    until: 2 * hour,
    volume: (at) => Math.floor(at / 2) / 2,
    want: [[5, 15]],
  },
  "ignores growth that leaves a week": { until: 4 * day, volume: (at) => (4 * at) / day, want: [] },
  "warns two days ahead of a slow fill": {
    until: 4.5 * day,
    volume: (at) => (10 * at) / day,
    want: [[2.5 * day, 3.1 * day]],
  },
  "sees growth that comes once a night": {
    until: 6 * day,
    volume: (at) => 7 * Math.floor(at / day + 0.5),
    want: [[5 * day, 5.6 * day]],
  },
  "ignores a nightly dump": { until: 4 * day, volume: (at) => 2 * dump(at, 25), want: [] },
  "knows a huge dump from its second night on": {
    until: 4 * day,
    volume: (at) => 30 * dump(at, 2 * hour),
    want: [
      [2 * hour, 3 * hour],
      [4 * hour, 8.1 * hour],
    ],
  },
  "ignores logs that are rotated each night": {
    until: 4 * day,
    other: (at) => (12 * (at % day)) / day,
    want: [],
  },
  "sees a fill that outgrows the sawtooth": {
    until: 2 * day,
    volume: (at) => 2 * dump(at, 25) + 50 * ramp(at, 1.5 * day, 4 * hour),
    want: [[1.5 * day, 1.5 * day + 20]],
  },
};

describe("the forecast of a disk", () => {
  for (const [name, { until, volume, other, isBusy, want }] of Object.entries(rows)) {
    it(name, () => {
      const step = until > 2 * day ? 2.5 : until > day ? 0.5 : 1 / 12;
      const lengthMs = step * 60_000;
      const changes: number[] = [];
      let past: DiskSpan[] = [];
      let forecast: DiskForecast | null = null;
      for (let at = step; at < until; at += step) {
        const noise = 0.002 * Math.sin(at * 1_000);
        const usedBytes = 1e9 * (50 + (volume?.(at) ?? 0) + (other?.(at) ?? 0) + noise);
        const growth = { quiet: 10, data: volume ? 1e9 * (volume(at) - volume(at - step)) : 0 };
        const busyMs = isBusy?.(at) ? lengthMs : 0;
        past = withSpan(past, {
          lengthMs,
          lowBytes: usedBytes,
          highBytes: usedBytes,
          busyMs,
          growth,
        });
        const next = nextForecast(forecast, past, {
          usedBytes,
          freeBytes: Math.max(0, 100e9 - usedBytes),
        });
        if ((next === null) !== (forecast === null)) changes.push(at);
        if (next) assert.equal(next.volume, volume ? "data" : "");
        forecast = next;
      }
      const found = changes.map((at) => want.find(([from, to]) => from <= at && at <= to) ?? at);
      assert.deepEqual(found, want);
      assert.ok(past.length < 350);
    });
  }
});
