import assert from "node:assert/strict";
import type { ClusterMetricsJson } from "../../../src/api/wire/metrics.ts";
import type { RouteTopJson } from "../../../src/api/wire/route.ts";
import { must } from "../../../src/base/assert.ts";
import { getJson, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { SiteClient } from "../../support/routes/sites.ts";
import { statusImage } from "../../support/routes/status-image.ts";
import { until } from "../../support/until.ts";

const waitMs = 150_000;

const image = statusImage(
  "paths:1",
  "case $path in /report*) sleep 1;; /broken*) status=500;; esac",
);

describe("the requests of single routes", function () {
  this.timeout(600_000);
  let cluster: TestCluster;
  let node: TestDaemon;
  let worker: TestDaemon;
  let clients: SiteClient[];
  let load: NodeJS.Timeout | undefined;

  const problems = async () => JSON.stringify(await getJson(node, "/swarm/problems"));

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 1, images: [image] });
    [node, worker] = [cluster.first, must(cluster.workers[0], "the worker")];
    await cluster.heartbeatEvery("60s");
    clients = [new SiteClient(worker.host, node), new SiteClient(node.host, worker)];
    const routes = ["shop.test:80", "shop.test/report:80,slow=500ms", "other.test:80"];
    const flags = routes.map((route) => `--route=${route},http=serve`);
    await skep(node, "service", "create", "-d", "--name=web", ...flags, image.tag);
    for (const client of clients) await client.until("http://other.test/");
    load = setInterval(
      () => clients[0]?.visit("http://shop.test/report/7?key=secret").catch(() => {}),
      1_000,
    );
  });

  after(async () => {
    clearInterval(load);
    await cluster?.destroy();
  });

  it("are added up over all nodes", async () => {
    const topOf = (name: string) => getJson<RouteTopJson>(node, `/routes/top?name=${name}`);
    await until(
      "the worker's requests",
      waitMs,
      async () => {
        await clients[1]?.visit("http://other.test/").catch(() => {});
        return (await topOf("other.test")).BusiestClients.length === 2;
      },
      500,
    );
    for (const client of [...clients, ...clients]) await client.visit("http://shop.test/broken");
    await until(
      "all four",
      waitMs,
      async () => (await topOf("shop.test/")).Total.Errors === 4,
      250,
    );
    const top: RouteTopJson = JSON.parse(
      await skep(node, "route", "top", "--format=json", "shop.test/"),
    );
    assert.deepEqual(
      Object.fromEntries(top.BusiestClients.map(({ Name, Requests }) => [Name, Requests])),
      { [node.host.ip]: 2, [worker.host.ip]: 2 },
    );
    assert.match(
      (await node.skep("route", "top", "nope.test")).stderr,
      /no route or service is named "nope.test"/,
    );
  });

  it("make a slow route a problem, and show its percentiles and paths", async () => {
    const slow = /the route shop\.test\/report of service web is slow: .* within 500ms/;
    await until("the problem", waitMs, async () => slow.test(await problems()), 1_000);
    const text = await skep(node, "route", "top", "--since=1h", "shop.test");
    assert.match(text, /^shop\.test\/report +web +[\d.]+ +\d{4}ms /m);
    assert.match(text, /SLOWEST PATHS.*\n(.+\n)?GET \/report\/\* +\d+ +\d{4}ms/);
    assert.match(text, /FAILING PATHS.*\n(.+\n)?GET \/broken +4 +4 /);
    assert.doesNotMatch(text, /secret/);
    const { Services } = await getJson<ClusterMetricsJson>(node, "/swarm/metrics");
    assert.ok(Number(Services[0]?.Traffic?.P95Ms) >= 1_000);
    assert.match(await skep(node, "top", "--sort=p95"), /P50 +P95 +P99\n.*( +\d{4,}ms){2}/);
    await skep(node, "service", "update", "-d", "--route-add=shop.test/report:80,slow=1m", "web");
    await until("its end", waitMs, async () => !(await problems()).includes("is slow"), 250);
  });

  it("make a route a problem that fails most requests of several clients", async () => {
    let turn = 0;
    clearInterval(load);
    load = setInterval(() => {
      turn += 1;
      const headers = { "user-agent": `browser ${turn % 5}` };
      clients[0]
        ?.visit(`http://shop.test/${turn % 4 ? "broken" : ""}`, { headers })
        .catch(() => {});
    }, 700);
    await until(
      "the problem",
      waitMs,
      async () => (await problems()).includes("is failing"),
      1_000,
    );
    assert.match(
      (await node.skep("status")).stdout,
      /^failing-route +critical .* the route shop\.test of service web is failing: about \d\d% /m,
    );
    await skep(node, "service", "update", "-d", "--route-add=shop.test:80,errors=off", "web");
    await until("its end", waitMs, async () => !(await problems()).includes("is failing"), 250);
  });

  it("keep their paths when the daemons restart, and can be asked for by time", async () => {
    clearInterval(load);
    for (const daemon of [worker, node]) {
      await daemon.stop();
      await daemon.start();
    }
    const week = () => node.skep("route", "top", "--since=6d", "shop.test");
    const bothNodes = /(lacks the earlier clients.*){2}/s;
    await until("both nodes", waitMs, async () => bothNodes.test((await week()).stderr), 500);
    const { stdout } = await week();
    assert.match(stdout, /SLOWEST PATHS.*\n(.+\n)?GET \/report\/\* +\d+ +\d{4}ms/);
    assert.match(stdout, /FAILING PATHS.*\nGET \/broken /);
    assert.doesNotMatch(stdout, /CLIENTS/);
    const earlier = await skep(node, "route", "top", "--since=6d", "--until=1h", "shop.test");
    assert.match(earlier, /No request from .* until /);
  });
});
