import type { DiskForecast } from "../../../../../../src/gen/skep/DiskForecast.ts";
import type { DiskSpan } from "../../../../../../src/gen/skep/DiskSpan.ts";
import { nextForecast } from "../../../../../../src/platform/monitoring/worker/metrics/forecast-disk.ts";
import { having, table } from "../../../../../support/tables.ts";

interface Given {
  /** The growth in each span, newest first. */
  readonly steps?: number[];
  readonly span?: Partial<DiskSpan>;
  readonly freeBytes?: number;
  readonly before?: DiskForecast;
}

function forecast({ steps = [300, 300, 300, 300], span, freeBytes = 10_000, before }: Given) {
  const usedBytes = 100_000;
  let start = usedBytes;
  const past = steps.map((step) => {
    const end = start;
    start -= step;
    return {
      lengthMs: 30_000,
      lowBytes: Math.min(start, end),
      highBytes: Math.max(start, end),
      busyMs: 0,
      growth: {},
      ...span,
    };
  });
  return nextForecast(before ?? null, past, { usedBytes, freeBytes });
}

const fills = having({ bytesPerMs: 0.01, ageMs: 0 });
const tooth = [300, 300, 300, 300, -2_000, 1_000, 1_000];

table("the forecast from two minutes of growth", forecast, {
  "has its rate": [{}, fills],
  "also begins on a full disk": [{ freeBytes: 1 }, fills],
  "looks only half an hour ahead": [{ freeBytes: 20_000 }, null],
  "needs growth": [{ steps: [0, 0, 0, 0], freeBytes: 0 }, null],
  "needs steady growth": [{ steps: [300, 10, 300, 300] }, null],
  "needs nearly the whole time": [{ span: { lengthMs: 26_000 } }, null],
  "passes over a long pull": [{ span: { busyMs: 30_000 } }, null],
  "passes over short pulls that explain it": [{ span: { busyBytes: 200 } }, null],
  "names a volume that grows during a pull": [
    { span: { busyMs: 30_000, growth: { db: 200 } } },
    having({ volume: "db" }),
  ],
  "names none with a small share": [{ span: { growth: { db: 30 } } }, having({ volume: "" })],
  "passes over a rise that was taken back before": [{ steps: tooth }, null],
  "does not if its rest would not fit": [{ steps: tooth, freeBytes: 1_000 }, fills],
});

const before = { bytesPerMs: 0.01, windowMs: 120_000, freeBytes: 10_000, ageMs: 0, volume: "" };

table("a forecast that stands", (given: Given) => forecast({ before, ...given }), {
  "looks farther ahead": [{ freeBytes: 20_000 }, fills],
  "is renewed during a pull": [{ span: { busyMs: 30_000 } }, fills],
  "ages in a pause": [{ steps: [0] }, having({ ageMs: 30_000 })],
  "does not age on a full disk": [{ steps: [0], freeBytes: 0 }, before],
  "ends with new room": [{ steps: [0], freeBytes: 20_000 }, null],
});

const [hourMs, dayMs] = [3_600_000, 86_400_000];
const [span, daily] = [{ lengthMs: dayMs }, having({ bytesPerMs: 300 / dayMs })];

table("the forecast from a longer past", forecast, {
  "sees growth on a node that always pulls": [
    { span: { lengthMs: 0.75 * hourMs, busyMs: 0.75 * hourMs } },
    having({ windowMs: 3 * hourMs }),
  ],
  "sees growth from night to night": [{ span, steps: [0, 300, 300], freeBytes: 500 }, daily],
  "looks only two days ahead": [{ span, steps: [0, 300, 300], freeBytes: 1_500 }, null],
  "leaves room for the daily peak": [
    { span, steps: [-1_000, 1_300, 300], freeBytes: 1_500 },
    daily,
  ],
});
