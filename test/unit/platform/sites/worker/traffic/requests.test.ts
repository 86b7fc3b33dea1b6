import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import { rankings, topRows } from "../../../../../../src/platform/sites/model/request-rows.ts";
import {
  readEnded,
  type SampledRequest,
} from "../../../../../../src/platform/sites/worker/traffic/requests/read-requests.ts";
import { RecentRequests } from "../../../../../../src/platform/sites/worker/traffic/requests/recent-requests.ts";
import { RouteCounts } from "../../../../../../src/platform/sites/worker/traffic/requests/route-counts.ts";
import { nextQuota } from "../../../../../../src/platform/sites/worker/traffic/requests/route-watch.ts";
import { messageCodec } from "../../../../../../src/rpc/load-proto.ts";
import { FakeClock } from "../../../../../support/fakes/fake-clock.ts";

const read = (path: string, rest = "200 -- 0 0 0 5 5") =>
  readEnded(
    `a.test,17,1,1,::ffff:192.0.2.1,GET,${Buffer.from(path, "latin1").toString("base64url")} ${rest}`,
  );
const plain = must(read("/"), "a request");

describe("a request in the proxy's log", () => {
  for (const [name, rest, ...want] of [
    ["a slow client", "200 -- 900 0 1 20 5000", "served", 21],
    ["a long stream", "200 CD 0 0 1 20 600000", "served", undefined],
    ["a websocket", "101 -- 0 0 1 20 900", "served", undefined],
    ["a client that gave up", "400 CH 10 0 1 -1 60010", "unanswered", 60_000],
    ["a timeout", "504 sH 0 0 1 -1 3600000", "errors", 3_600_000],
    ["no task", "503 SC 0 -1 -1 -1 0", "errors", undefined],
    ["maintenance", "503 LR 0 -1 -1 -1 0", "refused", undefined],
    ["a redirect to HTTPS", "308 LR 0 -1 -1 -1 0", "served", undefined],
    ["a task's own 429", "429 -- 0 0 0 3 3", "clientErrors", 3],
    ["half a line", "200 -- 0", undefined, undefined],
  ] as const) {
    it(`tells of ${name}`, () => {
      assert.deepEqual([read("/", rest)?.outcome, read("/", rest)?.latencyMs], want);
    });
  }

  for (const [given, want] of Object.entries({
    "/api/v1/orders/12/monthly-invoice-report": "/api/v1/orders/*/monthly-invoice-report",
    "/shop.OrderService/GetOrderById": "/shop.OrderService/GetOrderById",
    "/reset/9f86d081884c7d65/ann@example.com": "/reset/*/*",
    "/cart;jsessionid=x/y#z": "/cart/y",
    "/caf%C3%A9-cr%C3%A8me": "/caf%C3%A9-cr%C3%A8me",
    "/\x1b[2J\x9b\r\n": "/%1B[2J%9B%0D%0A",
  })) {
    it(`shows the path ${want}`, () => assert.equal(read(given)?.path, `GET ${want}`));
  }
});

describe("a node's counts of routes", () => {
  it("fit into the reports that the leader accepts", () => {
    const counts = new RouteCounts();
    for (let n = 0; n < 300; n += 1) {
      const route = { serviceId: "s".repeat(25), route: `${n}`.padEnd(500, "x"), slowMs: 5 };
      for (let ms = 1; ms < 1e6; ms *= 2) counts.addEnded(route, { ...plain, latencyMs: ms });
    }
    const reports = counts.take();
    assert.deepEqual([reports.flat().length, counts.take()], [300, []]);
    for (const routes of reports)
      assert.ok(messageCodec("ReportTrafficRequest").encode({ routes }).length < 65_536);
  });

  it("take a long wait without an answer for a failure, except on a path of long polls", () => {
    const [counts, route] = [new RouteCounts(), { serviceId: "s", route: "a.test", slowMs: 0 }];
    const failed = (path: string, rest: string) => {
      counts.addEnded(route, must(read(path, rest), "a request"));
      return counts.take()[0]?.[0]?.outcomes?.failed;
    };
    assert.equal(failed("/poll", "200 -- 0 0 0 25000 25000"), 0);
    assert.equal(failed("/poll", "400 CH 0 0 0 -1 9000"), 0);
    assert.equal(failed("/poll", "400 CH 0 0 0 -1 60000"), 1);
    assert.equal(failed("/", "-1 CD 0 0 0 -1 9000"), 1);
    assert.equal(failed("/", "400 CH 0 0 0 -1 900"), 0);
  });

  it("rest on fewer lines while many routes are busy", () => {
    const quotas = [
      nextQuota(200, 5_000),
      nextQuota(5, 5_000),
      nextQuota(50, 700),
      nextQuota(160, 0),
    ];
    assert.deepEqual(quotas, [100, 5, 50, 200]);
  });
});

describe("a node's recent requests", () => {
  const [busy, quiet] = [
    { serviceId: "s", route: "busy.test" },
    { serviceId: "s", route: "quiet.test" },
  ];
  let clock: FakeClock;
  let recent: RecentRequests;

  const add = (more: Partial<SampledRequest>, route = busy) =>
    recent.add(route, { ...plain, ...more });
  const pass = async (minutes: number) => {
    await clock.advance(60_000 * minutes);
    recent.rotate();
  };
  const topOf = async (route: typeof busy, seconds: number) => {
    const top = recent.top([route], { seconds }, []);
    for (let turn = 0; turn < 10; turn += 1) await clock.advance(1);
    return await top;
  };

  beforeEach(() => {
    clock = new FakeClock();
    recent = new RecentRequests(clock, { add() {} });
  });

  it("stay small among endless clients and paths, and keep those that matter", async () => {
    add({}, quiet);
    for (let n = 1; n <= 30_000; n += 1) {
      add({ client: `2001:db8::${n}`, path: `GET /x${n}`, outcome: "clientErrors" });
      if (n % 100 === 0) add({ client: "busy" });
      if (n === 12_345) add({ path: "GET /slow", latencyMs: 900 });
      if (n === 15_432) add({ path: "GET /broken", outcome: "errors" });
      if (n === 23_456) add({ client: "limited", outcome: "limited" });
      if (n % 10_000 === 0) await pass(1);
      assert.ok(recent.size.rows <= 6_000 && recent.size.bytes < 20_000);
    }
    const { total, clients, paths } = await topOf(busy, 3_600);
    const firsts = [
      ...topRows(clients, rankings.busiest, 1),
      ...topRows(clients, rankings.refused, 1),
      ...topRows(paths, rankings.slowest, 1),
      ...topRows(paths, rankings.failing, 1),
    ];
    assert.deepEqual(
      firsts.map(({ name, requests }) => `${name} ${requests}`),
      ["busy 300", "limited 1", "GET /slow 1", "GET /broken 1"],
    );
    assert.equal(total?.requests, 30_303);
    assert.equal((await topOf(quiet, 3_600)).clients[0]?.name, "192.0.2.1");
  });

  it("cover the time that is asked for, belong to their service, and go after an hour", async () => {
    add({});
    await pass(30);
    add({ weight: 5 });
    assert.equal((await topOf(busy, 600)).total?.requests, 5);
    assert.equal((await topOf(busy, 3_600)).total?.requests, 6);
    assert.equal((await topOf({ ...busy, serviceId: "next" }, 3_600)).total?.requests, 0);
    await pass(1);
    await pass(60);
    assert.deepEqual(recent.size, { rows: 0, bytes: 0 });
  });
});
