import assert from "node:assert/strict";
import type { TimeSeriesResponseJson } from "../../../src/api/wire/history.ts";
import { ControlDaemon } from "../../support/cluster/control-daemon.ts";
import { aReading } from "../../support/history/recording-managers.ts";
import { GuardedApi } from "../rest/access/guarded-api.ts";

describe("the recorded past", () => {
  const then = "2023-11-14T22:13:25Z";
  let daemon: ControlDaemon;
  let api: GuardedApi;

  before(async () => {
    daemon = await ControlDaemon.start();
    api = new GuardedApi(daemon, "ci: deploy=shop\nbob: read");
    for (const cpu of [0.5, 0.01]) {
      await daemon.curves.add([
        aReading(
          { cpu, memory: 2 ** 20, tasks: 2, memoryKills: 3 },
          { name: "shop_web", stack: "shop", nodes: ["h1"] },
        ),
        aReading(
          { cpu: 0.25, requests: 4, p95: 120.4 },
          { name: "bank_web", stack: "bank", nodes: ["h2"] },
        ),
        aReading(
          { hostCpu: 0.99, load: 46, hostMemory: 0.5, disk: 0.93 },
          { kind: "node", name: "h1" },
        ),
        aReading({ hostCpu: 0.1 }, { kind: "node", name: "h2" }),
      ]);
      daemon.memory.clock.advance(20_000);
    }
  });
  after(() => daemon.stop());

  const outputs = {
    services:
      /^Means from .*:20 to .*:30 UTC.*\nNAME +TASKS.*\nshop_web +2 +50.0% +1MiB +3 .*\nbank_web.* 120ms/,
    nodes: /\nh1 +0 +99.0% +46.0 +50.0% +93.0% .*\nh2/,
    "nodes -f service=bank_web --format {{.Name}}{{.State}}": /all tasks of these nodes\nh2-$/,
    "-f node=h1 --format {{.Name}}": /services\nshop_web$/,
    "-f service=web": /no service with the full name web is recorded/,
    tasks: /the past of single tasks is not recorded/,
  };
  for (const [given, want] of Object.entries(outputs)) {
    it(`is shown by top --at with ${given}`, async () => {
      assert.match((await daemon.skep("top", "--at", then, ...given.split(" "))).output, want);
    });
  }

  it("has no figures for a gap", async () => {
    const { exitCode, output } = await daemon.skep("top", "--at", "2023-11-14T22:13:35Z");
    assert.equal(exitCode, 1);
    assert.match(output, /nothing is recorded for .* UTC/);
  });

  it("shows a deployer only the own stacks", async () => {
    const names = async (user: string, query = "") =>
      (await api.allowed<TimeSeriesResponseJson>(user, `GET /swarm/curves?${query}`)).Subjects.map(
        ({ Name }) => Name,
      );
    assert.deepEqual(await names("bob"), ["h1", "h2", "bank_web", "shop_web"]);
    assert.deepEqual(await names("ci"), ["shop_web"]);
    assert.deepEqual(await names("ci", "name=bank_web"), []);
    assert.equal(await api.missingRight("ci", "GET /swarm/curves?stack=bank"), "read=bank");
  });

  for (const query of ["kind=task", "measures=cpu,x", "points=0", "since=x", "since=9&until=8"]) {
    it(`refuses ${query}`, async () => {
      assert.equal((await api.call("bob", `GET /swarm/curves?${query}`)).status, 400);
    });
  }
});
