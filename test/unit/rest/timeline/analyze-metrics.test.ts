import assert from "node:assert/strict";
import type { MetricName, SubjectKind } from "../../../../src/api/syntax/metric-definitions.ts";
import { must } from "../../../../src/base/assert.ts";
import { timelineText } from "../../../../src/cli/output/timeline.ts";
import { matchesSeriesQuery } from "../../../../src/platform/monitoring/manager/history/time-series/query-time-series.ts";
import { planSteps } from "../../../../src/platform/monitoring/manager/history/time-series/tiers.ts";
import { analyzeMetrics, type ReadPage } from "../../../../src/rest/timeline/analyze-metrics.ts";

const midnight = Date.UTC(2026, 2, 10) / 1_000;
const at = (hour: number) => midnight + hour * 3_600;
const during = (time: number, from: number, to: number) => time >= at(from) && time < at(to);

type Made = readonly [
  SubjectKind,
  name: string,
  node: string,
  MetricName,
  usual: number,
  high: number,
];
const subjects: readonly Made[] = [
  ["node", "h1", "", "hostCpu", 0.1, 1],
  ["node", "h2", "", "hostCpu", 0.1, 1],
  ["route", "shop.test/", "", "p95", 10, 2_000],
  ["service", "far", "h2", "cpu", 0, 2],
  ["service", "near\x1b[2J", "h1", "cpu", 0, 2],
  ["service", "other", "h1", "p95", 10, 2_000],
  ["service", "web", "h1", "p95", 10, 2_000],
];

/** One subject on each page. All are high from 02:30 to 03:00; h2 is silent from 03:15, and all from 03:30 to 03:45. */
function recordSince(beginning: number): ReadPage {
  return async ({ since = 0, until = 0, points = 0, after = "0", ...query }) => {
    const range = { sinceMs: since * 1_000, untilMs: until * 1_000 };
    const { startMs, stepMs, steps } = planSteps(range, points, 0);
    const Times = Array.from({ length: steps }, (_, step) => (startMs + step * stepMs) / 1_000);
    const [Kind, Name, node, measure, usual, high] = must(subjects[Number(after)], "a subject");
    const Mean = Times.map((time) => {
      if (time < beginning || during(time, Name === "h2" ? 3.25 : 3.5, 3.75)) return null;
      return during(time, 2.5, 3) ? high : usual;
    });
    const names = { Kind, Name, Stack: "", Services: Kind === "route" ? ["web"] : [] };
    const Nodes = node ? [node] : [];
    const subject = { kind: Kind, name: Name, stack: "", services: names.Services, nodes: Nodes };
    const isAsked =
      query.measures?.includes(measure) &&
      matchesSeriesQuery(subject, { service: query.service ?? "", node: query.node ?? "" });
    const next = Number(after) + 1;
    return {
      StepSeconds: stepMs / 1_000,
      Times,
      Subjects: isAsked ? [{ ...names, Nodes, Curves: { [measure]: { Mean, Peak: Mean } } }] : [],
      OmittedSubjects: subjects.length - next,
      ...(next < subjects.length && { Next: String(next) }),
    };
  };
}

describe("the figures of a timeline", () => {
  const night = { since: at(2), until: at(4), stack: "", service: "", node: "" };
  const zone = process.env["TZ"];
  after(() => {
    if (zone === undefined) delete process.env["TZ"];
    else process.env["TZ"] = zone;
  });

  it("show a service with its node and its neighbour, in local time and as text", async () => {
    process.env["TZ"] = "Europe/Berlin";
    const { unusual, gaps } = await analyzeMetrics(recordSince(0), { ...night, service: "web" });
    const rest = { Entries: [], HasEarlier: false, OmittedUnusual: 0, StepSeconds: 30 };
    const text = timelineText({ ...rest, Unusual: unusual, Gaps: gaps }, at(2), at(4));
    assert.deepEqual(text.replace(/ +/g, " ").split("\n"), [
      "From 2026-03-10 03:00:00 UTC+01:00 to 2026-03-10 05:00:00 UTC+01:00",
      "TIME KIND WHO WHAT",
      "03:30:00 metric - Service web on h1: 95th percentile of latency rose from 10 ms to 2 s at 03:30:00; over at 04:00:00",
      "03:30:00 metric - Service near\\x1b[2J on h1: CPU rose from 0.00 cores to 2.00 cores at 03:30:00; over at 04:00:00",
      "03:30:00 metric - Node h1: host's CPU rose from 10 % to 100 % at 03:30:00; over at 04:00:00",
      "04:30:00 gap - Nothing was measured until 04:45:00",
    ]);
  });

  it("tell a node's gap from the swarm's", async () => {
    assert.deepEqual((await analyzeMetrics(recordSince(0), night)).gaps, [
      { Node: "", From: at(3.5), To: at(3.75) },
      { Node: "h2", From: at(3.25), To: at(3.75) },
    ]);
  });

  it("leave out what was over before the range", async () => {
    assert.deepEqual(
      (await analyzeMetrics(recordSince(0), { ...night, since: at(3) })).unusual,
      [],
    );
  });

  it("have fine steps on a swarm that is younger than the range", async () => {
    const { stepSeconds, gaps } = await analyzeMetrics(recordSince(at(2)), {
      ...night,
      since: at(-20),
    });
    assert.equal(stepSeconds, 30);
    assert.deepEqual(gaps[0], { Node: "", From: at(-20), To: at(2) });
  });
});
