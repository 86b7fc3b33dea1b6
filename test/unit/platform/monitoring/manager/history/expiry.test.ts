import assert from "node:assert/strict";
import { planCopies } from "../../../../../../src/platform/monitoring/manager/history/store/copy-rows.ts";
import {
  limitsOn,
  planExpiry,
} from "../../../../../../src/platform/monitoring/manager/history/store/plan-expiry.ts";
import { tableNames } from "../../../../../../src/platform/monitoring/manager/history/store/tables.ts";

const limits = { segmentMs: 10, keepMs: 30, bytesMax: 100, batch: 1 };
const segments = (starts: number[], given = {}) =>
  starts.map((startMs) => ({ table: "", startMs, recordedMs: 10, bytes: 1, digest: 1, ...given }));
const full = segments([500, 510, 520]);

describe("the expiry of the record", () => {
  const cases = [
    { name: "the oldest segment for a new one", more: segments([530]), now: 540, want: [500] },
    { name: "nothing after a long pause", more: [], now: 9_000, want: [] },
    {
      name: "nothing for a jump forward",
      more: segments([9_000], { recordedMs: 1 }),
      now: 9_001,
      want: [],
    },
    { name: "nothing for a jump back", more: segments([0], { recordedMs: 1 }), now: 1, want: [] },
    { name: "only as much as a wrong clock records", more: segments([0]), now: 9, want: [500] },
    {
      name: "a false future before the recent past",
      more: segments([9_000]),
      now: 529,
      want: [9_000],
    },
    {
      name: "also recent segments that do not fit",
      more: segments([530], { bytes: 99 }),
      now: 530,
      want: [500, 510],
    },
    {
      name: "never the present segment",
      more: segments([530], { bytes: 500 }),
      now: 530,
      want: [500, 510, 520],
    },
  ];
  for (const { name, more, now, want } of cases) {
    it(`deletes ${name}`, () => {
      assert.deepEqual(
        planExpiry([...full, ...more], limits, now).map(({ startMs }) => startMs),
        want,
      );
    });
  }

  it("stays below 500 MB, and within a twentieth of a small disk", () => {
    const sum = (diskBytes: number) =>
      tableNames.reduce((all, table) => all + limitsOn(table, diskBytes).bytesMax, 0);
    assert.ok(sum(1e12) < 500e6);
    assert.equal(Math.round(sum(2e9)), 100e6);
  });

  it("is not undone by copies", () => {
    const theirs = [...segments([490, 500]), ...segments([510], { digest: 2 })];
    assert.deepEqual(planCopies(full, theirs, limits, 530), theirs.slice(2));
  });
});
