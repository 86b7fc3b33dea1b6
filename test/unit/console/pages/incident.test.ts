import assert from "node:assert/strict";
import type { ServiceMetricsJson } from "../../../../src/api/wire/metrics.ts";
import type { ProblemJson } from "../../../../src/api/wire/problem.ts";
import type { ProxyJson, RouteJson } from "../../../../src/api/wire/route.ts";
import { alarmsOf } from "../../../../src/console/pages/lists/alarms.ts";
import { routeHealth } from "../../../../src/console/pages/routes/route-health.ts";
import { byUrgency, withProblems } from "../../../../src/console/pages/state/problems.ts";
import { shownRows } from "../../../../src/console/pages/timeline/shown-rows.ts";

const warning: ProblemJson = {
  ID: "service/web/slow:a.test",
  Kind: "slow-route",
  Object: "service",
  ObjectID: "slow",
  Name: "web",
  Stack: "",
  Text: "",
  Severity: "warning",
};
const critical: ProblemJson = { ...warning, Severity: "critical" };
const silenced: ProblemJson = { ...critical, SilencedUntil: "2027-01-01T00:00:00Z" };

describe("the console during an incident", () => {
  for (const [name, problems, tone] of [
    ["no problem", [], "good"],
    ["a warning", [warning], "busy"],
    ["a warning and a critical problem", [warning, critical], "bad"],
    ["a silenced problem", [silenced], "bad"],
  ] as const) {
    it(`shows a running service with ${name} as ${tone}`, () =>
      assert.equal(withProblems({ tone: "good", text: "running" }, problems).tone, tone));
  }

  it("lists critical problems first, and silenced ones last", () =>
    assert.deepEqual(byUrgency([silenced, warning, critical]), [critical, warning, silenced]));

  it("marks only the route that has the problem", () => {
    const proxies: ProxyJson[] = [{ NodeID: "n", Hostname: "h1", Ports: [443], Problems: [] }];
    const textOf = (Host: string) =>
      routeHealth({ Host, Path: "", Problem: "" } as RouteJson, proxies, undefined, [warning]).text;
    assert.deepEqual(["a.test", "test"].map(textOf), ["serving, 1 problem", "serving"]);
  });

  for (const [given, want] of [
    [{ Traffic: { RequestsPerSecond: 0, ErrorsPerSecond: 0 } }, []],
    [{ Traffic: { RequestsPerSecond: 100, ErrorsPerSecond: 5 } }, []],
    [{ Traffic: { RequestsPerSecond: 100, ErrorsPerSecond: 6 } }, ["errors"]],
    [{ NearestLimit: { Share: 0.8 } }, []],
    [{ NearestLimit: { Share: 0.95 } }, ["memory"]],
    [{ MemoryKills: 1 }, ["memory"]],
    [{ ID: "slow" }, ["latency"]],
  ] as [object, string[]][]) {
    it(`marks ${want[0] ?? "nothing"} for ${JSON.stringify(given)}`, () =>
      assert.deepEqual(Object.keys(alarmsOf(given as ServiceMetricsJson, [warning])), want));
  }

  it("puts changes and failures before metrics, and filters them by kind", () => {
    const rows = ["release", "metric", "failure", "gap", "metric"].map((kind, time) => ({
      kind,
      time,
      text: "",
      user: "",
      isFault: false,
    }));
    const times = (kind: string) => shownRows(rows, kind).map(({ time }) => time);
    assert.deepEqual(times(""), [2, 0, 4, 3, 1]);
    assert.deepEqual(times("metric"), [4, 1]);
  });
});
