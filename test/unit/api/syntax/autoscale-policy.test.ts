import assert from "node:assert/strict";
import { parsePolicy } from "../../../../src/api/syntax/autoscale/policy.ts";
import { openWindow } from "../../../../src/api/syntax/autoscale/time-window.ts";
import { must } from "../../../../src/base/assert.ts";

describe("an autoscaling policy", () => {
  const expression = 'sum by (a, b) (rate(hits{path=~"/x,\\"(",code="200"}[1m]))';
  for (const [given, want] of [
    [
      "min=2,max=20,cpu=70",
      { min: 2, max: 20, cpuPercent: 70, tolerance: 0.1, downAfterMs: 300_000 },
    ],
    ["max=3, cpu=70%, memory=80", { min: 1, cpuPercent: 70, memory: { percent: 80 } }],
    ["max=3,memory=1.5k,connections=0.5", { memory: { bytes: 1536 }, connectionsPerSecond: 0.5 }],
    ["max=3,cpu=1,up-after=0,down-after=1m30s", { upAfterMs: 0, downAfterMs: 90_000 }],
    [`min=0,query=${expression},max=3,query-target=50`, { query: { expression, target: 50 } }],
  ] as const) {
    it(`is read from ${given}`, () => {
      const policy = parsePolicy(given);
      assert.deepEqual(policy, { ...policy, ...want });
    });
  }

  for (const [given, message] of [
    ["min=20,max=2,cpu=70", /min=20 is greater than max=2/],
    ["", /not KEY=VALUE/],
    ["cpu=70", /needs max/],
    ["max=3", /at least one of/],
    ["max=3,cpus=70", /no key "cpus"/],
    ["max=3,max=4,cpu=70", /max is given twice/],
    ["max=2.5,cpu=70", /max must be a whole number/],
    ["min=,max=3,cpu=70", /min must be a whole number/],
    ["max=3,cpu=0.7", /cpu must be a percentage/],
    ["max=3,memory=4096", /memory must be a percentage such as 80 or a size/],
    ["max=3,connections=Infinity", /above 0/],
    ["min=0,max=3,cpu=70", /raise min to 1/],
    ["max=3,cpu=70,down-after=2h", /at most 1h/],
    ["max=3,query=up", /both query and query-target/],
    ["max=3,query=sum(up,query-target=1", /brackets/],
    [`max=3,query=${"x".repeat(5000)}`, /4096 characters/],
    ["max=3,window=08:00-25:00/2", /window must be/],
    ["max=3,window=08:00-08:00/2", /window must be/],
    ["max=3,window=mo/08:00-09:00/2", /window must be/],
    ["max=3,window=08:00-09:00/4", /from min=1 to max=3, not 4/],
    ["max=3,window=08:00-09:00/2,timezone=Mars", /IANA name/],
    ["max=3,cpu=70,timezone=UTC", /without a window/],
  ] as const) {
    it(`is not "${given.slice(0, 50)}"`, () => {
      assert.throws(() => parsePolicy(given), { code: "INVALID_ARGUMENT", message });
    });
  }

  // 5 January 2026 is a Monday. Berlin's clocks skip from 02:00 to 03:00 on 29 March.
  for (const [given, time, want] of [
    ["08:00-18:00/6", "01-05T08:00", 6],
    ["08:00-18:00/6", "01-05T18:00", undefined],
    ["00:00-24:00/6", "01-05T00:00", 6],
    ["mon-fri/08:00-18:00/6", "01-04T12:00", undefined],
    ["Sat-Mon/8:00-18:00/6", "01-04T12:00", 6],
    ["sun/22:00-02:00/6", "01-05T01:59", 6],
    ["sun/22:00-02:00/6", "01-04T01:59", undefined],
    ["08:00-18:00/6,window=12:00-13:00/9", "01-05T12:30", 9],
    ["mon/08:00-09:00/6,timezone=Asia/Tokyo", "01-04T23:30", 6],
    ["02:30-04:00/6,timezone=Europe/Berlin", "03-28T01:00", undefined],
    ["02:30-04:00/6,timezone=Europe/Berlin", "03-29T01:00", 6],
  ] as const) {
    it(`with window=${given} asks for ${want ?? "no"} replicas at ${time}Z`, () => {
      const { windows, localTime } = must(
        parsePolicy(`max=9,window=${given}`).schedule,
        "a schedule",
      );
      assert.equal(openWindow(windows, localTime, Date.parse(`2026-${time}Z`))?.replicas, want);
    });
  }
});
