import assert from "node:assert/strict";
import { metricNames } from "../../../../../../src/api/syntax/metric-definitions.ts";
import { silentLogger } from "../../../../../../src/base/log.ts";
import { systemRandom } from "../../../../../../src/base/random.ts";
import type { GetCurvesRequestInput } from "../../../../../../src/gen/skep/GetCurvesRequest.ts";
import { subjectsMax } from "../../../../../../src/platform/monitoring/manager/history/time-series/frame.ts";
import { queryTimeSeries } from "../../../../../../src/platform/monitoring/manager/history/time-series/query-time-series.ts";
import { recentMeans } from "../../../../../../src/platform/monitoring/manager/history/time-series/recent-means.ts";
import { planSteps } from "../../../../../../src/platform/monitoring/manager/history/time-series/tiers.ts";
import { TimeSeriesRecorder } from "../../../../../../src/platform/monitoring/manager/history/time-series/time-series-recorder.ts";
import type { Reading } from "../../../../../../src/platform/monitoring/manager/metrics/reading.ts";
import { loneRecord } from "../../../../../support/history/made-up-days.ts";
import { aReading, midnightMs } from "../../../../../support/history/recording-managers.ts";

const firstMinute = { sinceMs: midnightMs, untilMs: midnightMs + 60_000, points: 1 };

describe("recorded curves", () => {
  it("keep every measure", async () => {
    const pairs = metricNames.map((name, index) => [name, index]);
    const { subjects } = await queryTimeSeries(
      await recorded([aReading(Object.fromEntries(pairs))]),
      firstMinute,
    );
    assert.deepEqual(
      subjects[0]?.curves.map(({ measure, means }) => [measure, means[0]]),
      pairs,
    );
  });

  it("sum up counts, leave out what is no number, and name all nodes", async () => {
    const record = await recorded(
      [aReading({ cpu: 1, memoryKills: 2, p99: Number.NaN }, { nodes: ["h1"] })],
      [aReading({ cpu: 3, memoryKills: 1 }, { nodes: ["h2"] })],
    );
    const [web] = (await queryTimeSeries(record, firstMinute)).subjects;
    assert.deepEqual(web?.nodes, ["h1", "h2"]);
    assert.deepEqual(web?.curves, [
      { measure: "cpu", means: [2], peaks: [3] },
      { measure: "memoryKills", means: [3], peaks: [2] },
    ]);
  });

  it("have recent traffic only where requests were counted", async () => {
    const trafficOf = async (measures: { requests?: number }) => {
      const record = await recorded([aReading({ restarts: 0, ...measures })]);
      const web = { kind: "service", name: "web", stack: "" } as const;
      const { points } = await recentMeans(record, web, 600_000);
      return points.map(({ traffic }) => traffic?.requestsPerSecond);
    };
    assert.deepEqual(await trafficOf({ requests: 4 }), [4]);
    assert.deepEqual(await trafficOf({}), [undefined]);
  });

  it("skip frames that cannot be read", async () => {
    const record = await recorded([aReading({ cpu: 1 })]);
    const values = [[], [1, 200], [9, 0, 0, 0, 0]].map((bytes) => Buffer.from(bytes));
    record.write(
      "readings",
      values.map((value, index) => ({ timeMs: midnightMs + index, id: "x.1", value })),
    );
    assert.deepEqual(
      (await queryTimeSeries(record, firstMinute)).subjects[0]?.curves[0]?.means,
      [1],
    );
  });

  const filters: [GetCurvesRequestInput, string][] = [
    [{}, "h1 pr-1_web shop_db web shop_data"],
    [{ kinds: ["node", "volume"] }, "h1 shop_data"],
    [{ name: "web" }, "web"],
    [{ stack: "shop" }, "shop_db shop_data"],
    [{ service: "shop_db" }, "shop_db shop_data"],
    [{ node: "h1" }, "h1 web"],
    [{ measures: ["size"] }, "shop_data"],
    [{ deployer: { rights: ["deploy=pr-*"] } }, "pr-1_web"],
    [{ deployer: { rights: ["deploy=*"] } }, "pr-1_web shop_db shop_data"],
    [{ deployer: { rights: [] } }, ""],
  ];
  for (const [query, want] of filters) {
    it(`select by ${JSON.stringify(query)}`, async () => {
      const record = await recorded([
        aReading({ cpu: 1 }, { nodes: ["h1"] }),
        aReading({ cpu: 1 }, { kind: "node", name: "h1" }),
        aReading({ cpu: 1 }, { name: "shop_db", stack: "shop" }),
        aReading({ cpu: 1 }, { name: "pr-1_web", stack: "pr-1" }),
        aReading(
          { size: 1 },
          { kind: "volume", name: "shop_data", stack: "shop", services: ["shop_db"] },
        ),
      ]);
      const { subjects } = await queryTimeSeries(record, query);
      assert.equal(subjects.map(({ name }) => name).join(" "), want);
    });
  }

  it("come in pages that have each subject once, and whole", async () => {
    const names = Array.from({ length: 300 }, (_, index) => `s${(index * 7) % 300}`);
    const record = await recorded(
      names.map((name) => aReading({ cpu: 1 }, { name })),
      names.toReversed().map((name) => aReading({ cpu: 3, memory: 5 }, { name })),
    );
    const seen: string[] = [];
    let after = "";
    for (let page = 0; page < 3; page += 1) {
      const answer = await queryTimeSeries(record, {
        sinceMs: midnightMs,
        untilMs: midnightMs + 3_600_000,
        after,
      });
      seen.push(
        ...answer.subjects.map(
          ({ name, curves }) => `${name} ${curves.map(({ means }) => means[0])}`,
        ),
      );
      assert.equal(answer.omittedSubjects, names.length - seen.length);
      after = answer.next;
    }
    assert.deepEqual([after, seen.length], ["", names.length]);
    assert.deepEqual(new Set(seen), new Set(names.map((name) => `${name} 2,5`)));
  });

  it("prefer lasting subjects when too many come and go", async () => {
    const round = (prefix: string) => [
      ...Array.from({ length: 2_500 }, (_, index) =>
        aReading({ cpu: 1 }, { name: prefix + (1e4 + index) }),
      ),
      ...(prefix === "a" ? [] : [aReading({ cpu: 1 })]),
    ];
    const { subjects } = await queryTimeSeries(
      await recorded(round("a"), round("b"), round("c")),
      firstMinute,
    );
    assert.deepEqual([subjects.length, subjects.at(-1)?.name], [subjectsMax, "web"]);
  });

  it("cover any range with no more points than were asked for", () => {
    for (const spanMs of [0, 1, 3_600_000, 3e9, 1e15]) {
      for (const points of [1, 2, 240]) {
        const sinceMs = midnightMs - 1;
        const { startMs, stepMs, steps } = planSteps(
          { sinceMs, untilMs: sinceMs + spanMs },
          points,
          0,
        );
        assert.ok(
          steps <= points && startMs <= sinceMs && startMs + steps * stepMs >= sinceMs + spanMs,
        );
      }
    }
  });
});

/** Records the rounds in the first minute of a day, and ends that minute. */
async function recorded(...rounds: Reading[][]) {
  let nowMs = midnightMs;
  const history = loneRecord(undefined, () => nowMs);
  const recorder = new TimeSeriesRecorder({ history, random: systemRandom, log: silentLogger });
  for (const readings of rounds) {
    await recorder.add(readings);
    nowMs += 5_000;
  }
  nowMs = midnightMs + 60_000;
  await recorder.add([]);
  return history;
}
