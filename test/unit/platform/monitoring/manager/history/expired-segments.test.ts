import { planExpiry } from "../../../../../../src/platform/monitoring/manager/history/store/plan-expiry.ts";
import type { TableLimits } from "../../../../../../src/platform/monitoring/manager/history/store/tables.ts";
import { having, partOf, table } from "../../../../../support/tables.ts";

table(
  "the segments that are deleted",
  ([length, recordedMs, nowMs]: [number, number, number]) =>
    planExpiry(
      Array.from({ length }, (_, at) => ({ startMs: at * 10, recordedMs, bytes: 1 })),
      partOf<TableLimits>({ segmentMs: 10, keepMs: 20, bytesMax: 100 }),
      nowMs,
    ).map(({ startMs }) => startMs),
  {
    "are those that the others make unnecessary": [[3, 10, 30], [0]],
    "exclude the recent past": [[3, 10, 25], []],
    "are none if little was recorded": [[18, 0, 900], []],
    "include the oldest of too many empty ones": [[19, 0, 900], [0]],
  },
);

table(
  "the oldest segment goes first",
  (starts: number[]) =>
    planExpiry(
      starts.map((startMs) => ({ startMs, recordedMs: 10, bytes: 1 })),
      partOf<TableLimits>({ segmentMs: 10, keepMs: 20, bytesMax: 100 }),
      900,
    ),
  {
    "if it is listed last": [[20, 10, 0], having([{ startMs: 0 }])],
    "if it is listed in between": [[10, 0, 20], having([{ startMs: 0 }])],
  },
);
