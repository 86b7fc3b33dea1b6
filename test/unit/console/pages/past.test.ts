import assert from "node:assert/strict";
import type { JournalEntryJson, SubjectTimeSeriesJson } from "../../../../src/api/wire/history.ts";
import { chartOf, isolatedPoints, latest } from "../../../../src/console/pages/metrics/lines.ts";
import { markGroups } from "../../../../src/console/pages/metrics/mark-groups.ts";
import type { Panel } from "../../../../src/console/pages/metrics/panels.ts";
import {
  parseRange,
  periodOf,
  rangeQuery,
  refreshMs,
  type TimeRange,
  zoomedTo,
} from "../../../../src/console/pages/navigation/range.ts";

describe("the console's range of time", () => {
  const rows: readonly (readonly [string, TimeRange])[] = [
    ["", "1h"],
    ["?last=30d", "30d"],
    ["?last=10m", "10m"],
    ["?since=1970-01-01T01:00:00Z", { since: 3600, until: undefined }],
    ["?since=1970-01-01T01:00:00Z&until=1970-01-01T02:00:00Z", { since: 3600, until: 7200 }],
  ];
  for (const [query, range] of rows) {
    it(`is "${query}" in the address`, () => {
      assert.deepEqual([parseRange(query), rangeQuery(range)], [range, query]);
    });
  }

  for (const query of [
    "last=9y",
    "last=0",
    "last=31d",
    "since=%",
    "since=2026-02-02&until=2026-02-01",
    "since=2026-02-02&until=x",
  ]) {
    it(`is the default for "${query}"`, () => assert.equal(parseRange(query), "1h"));
  }

  it("reaches back thirty days, and zooms to no less than a minute", () => {
    assert.equal(periodOf("30d", 31 * 86_400_000).since, 86_400);
    assert.deepEqual(zoomedTo(100, 102), { since: 71, until: 131 });
  });

  it("is read rarely if it is long, and once if it is over", () => {
    const ranges: TimeRange[] = ["15m", "1h", "30d", { since: 1, until: 2 }];
    assert.deepEqual(
      ranges.map((range) => refreshMs(range, 1e12 + 500)),
      [5000, 10_000, 60_000, undefined],
    );
  });
});

describe("a chart of the console", () => {
  const panel: Panel = { title: "CPU", kind: "service", lines: [["cpu", ""]] };
  const subject = (peak: number): SubjectTimeSeriesJson => ({
    Kind: "service",
    Name: `shop_${peak}`,
    Stack: "shop",
    Services: [],
    Nodes: [],
    Curves: {
      cpu: { Mean: [0, null, 0], Peak: [peak, null, 0] },
      tasks: { Mean: [1, null, 3], Peak: [1, null, 3] },
    },
  });

  it("has the subjects with the highest peaks, each in its own colour", () => {
    const chart = chartOf(panel, [8, 0, 1, 2, 3, 4, 5, 6, 7].map(subject), { prefix: "shop_" });
    assert.equal(chart?.lines.map(({ name }) => name).join(""), "345678");
    assert.equal(new Set(chart?.lines.map(({ colour }) => colour)).size, 6);
    assert.equal(chart?.omitted, 2);
  });

  it("keeps gaps, also in the limit of all tasks", () => {
    const [used, limit] = chartOf(panel, [subject(1)], { limits: { cpu: 2 } })?.lines ?? [];
    assert.deepEqual(used?.peak, [1, null, 0]);
    assert.deepEqual(limit?.mean, [2, null, 6]);
    assert.deepEqual(isolatedPoints([0, null, 1, 1, null, 2]), [0, 5]);
    assert.deepEqual([latest([1, null]), latest([1, null, null, null])], [1, undefined]);
  });

  it("is left out if it has nothing to say", () => {
    assert.equal(chartOf({ ...panel, kind: "route" }, [subject(1)]), undefined);
    assert.equal(chartOf({ ...panel, hideIfZero: true }, [subject(0)]), undefined);
  });

  it("has one mark for entries that are close, and none for a good run of a job", () => {
    const entries = [
      ...[90, 110, 112].map((Time) => ({ Time, Kind: "change" })),
      { Time: 130, Kind: "job", IsFault: false },
      { Time: 150, Kind: "job", IsFault: true },
    ] as JournalEntryJson[];
    const marks = markGroups(entries, 100, 200).map(
      (group) => `${group.entries.length} at ${[group.position, ...group.later]}`,
    );
    assert.deepEqual(marks, ["2 at 0.1,0.12", "1 at 0.5"]);
  });
});
