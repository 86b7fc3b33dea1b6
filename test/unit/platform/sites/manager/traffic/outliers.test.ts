import assert from "node:assert/strict";
import { toTimestamp } from "../../../../../../src/model/time.ts";
import { evaluateSite } from "../../../../../../src/platform/sites/manager/traffic/evaluate-site.ts";
import { imageOf, RoutedCluster } from "../../../../../support/routes/routed-cluster.ts";

type Visits = ReturnType<RoutedCluster["visits"]>;

const some = (count: number, name: string, request = "", answers = 2): Visits =>
  Array.from({ length: count }, (_, at) => [`${name}${at}`, answers, request]);
const tabs = (count: number) => some(count, "tab", "GET /api/v1", 5);
const users = (count: number, request = "") => some(count, "user", request);
const scanner = some(1, "scanner", "POST /xmlrpc.php", 200);

describe("an update with clients that fail", () => {
  const cases: [string, Visits, probe: number | undefined, verdict?: string][] = [
    ["one old tab", [...tabs(1), ...users(1)], undefined],
    ["a tab that also gets good answers", [...tabs(1), ...some(1, "tab"), ...users(2)], undefined],
    ["three tabs and one visitor", [...tabs(3), ...users(1)], undefined],
    ["five tabs among many visitors", [...tabs(5), ...users(20)], undefined],
    ["one client whose front page fails", [...some(1, "odd", "GET /"), ...users(2)], undefined],
    ["a tab alone, if Skep's GET works", tabs(1), 200],
    ["a scanner that has always failed", [...scanner, ...users(2)], undefined],
    ["a client alone, if Skep's GET finds no page", tabs(1), 404, "GET /api/v1"],
    ["one address for everyone", [...users(1), ...users(1, "POST /pay")], 200, "POST /pay"],
    ["one path for all clients", [...users(3), ...users(3, "POST /pay")], 200, "POST /pay"],
    ["one path for many", [...users(30), ...users(12, "POST /pay")], 200, "POST /pay"],
    ["all but a monitor", [...users(3, "GET /"), ...some(1, "monitor")], undefined, "GET /"],
    ["visitors beside a scanner", [...scanner, ...users(4), ...users(4, "GET /a")], 200, "GET /a"],
  ];
  for (const [name, visits, probe, verdict] of cases) {
    it(`${verdict ? "is undone for" : "passes with"} ${name}`, () => {
      for (const replicas of [1, 3]) {
        const cluster = new RoutedCluster({ replicas });
        const before: Visits = visits.map((visit) =>
          scanner.includes(visit) ? visit : [visit[0], visit[1]],
        );
        cluster.perSecond = () => 0;
        cluster.probeStatus = () => probe;
        cluster.visits = (task) => (imageOf(task) === "v1" ? before : visits);
        cluster.run(20);
        cluster.deploy("v2");
        cluster.finish();
        assert.match(
          cluster.service.updateStatus?.message ?? "",
          verdict
            ? new RegExp(`^rollback completed .* were for ${verdict}; --update-failure`)
            : /^update completed/,
        );
      }
    });
  }

  for (const canary of ["", "10%"]) {
    it(`names the flag of a deploy, which overrides the verdict${canary && " of a canary"}`, () => {
      const [judged, exempt] = [false, true].map((ignoresTraffic) => {
        const cluster = new RoutedCluster({ replicas: 2, canary });
        cluster.terms = { ignoresTraffic, damage: undefined };
        cluster.run(10);
        cluster.deploy("bad");
        cluster.finish();
        return `${cluster.inRotation} ${cluster.service.updateStatus?.message}`;
      });
      assert.match(judged ?? "", /^v1,v1 .*skep deploy --ignore-traffic/);
      assert.equal(exempt, "bad,bad update completed");
    });
  }
});

describe("a site whose requests all fail", () => {
  const threePosts = (at: number) =>
    at % 20 === 0 && at <= 40 ? some(1, `stray${at}`, "POST /", 1) : [];
  const cases: [string, (at: number) => Visits, probe: number | undefined, want: boolean][] = [
    ["three stray POSTs", threePosts, 200, false],
    ["those, and no GET", threePosts, undefined, false],
    ["those, and a GET that fails", threePosts, 500, true],
    ["those, and a GET that hangs", threePosts, 0, true],
    ["an old tab", () => tabs(1), 404, false],
    ["many clients, although the GET works", () => users(8, "GET /api"), 200, true],
    ["many errors, and no GET", () => tabs(1), undefined, true],
  ];
  for (const [name, visitsAt, probe, want] of cases) {
    it(`has ${want ? "an" : "no"} outage with ${name}`, () => {
      const cluster = new RoutedCluster({ replicas: 1 });
      cluster.perSecond = () => 0;
      cluster.probeStatus = () => probe;
      for (let at = 0; at < 200; at += 1) {
        cluster.visits = () => (at < 100 ? visitsAt(at) : []);
        if (at === 170) cluster.changeLeader();
        cluster.run(1);
        const { service, serving, nowMs } = cluster;
        const { isDown, isSuspect } = evaluateSite(service, serving, cluster.records, nowMs);
        cluster.update("service", {
          ...service,
          outage: isDown ? (service.outage ?? toTimestamp(nowMs)) : null,
          doubtedAt: isSuspect ? (service.doubtedAt ?? toTimestamp(nowMs)) : null,
        });
        if (!want || (at > 60 && at < 180)) assert.equal(isDown, want, `after ${at} s`);
      }
      if (!want) assert.ok(!cluster.service.doubtedAt, "the GETs have ended");
    });
  }
});
