import assert from "node:assert/strict";
import { stackLabel } from "../../../../src/api/syntax/stack-label.ts";
import type { JobRunJson, StartedRunJson } from "../../../../src/api/wire/run.ts";
import type { ServiceJson } from "../../../../src/api/wire/service.ts";
import { ControlDaemon } from "../../../support/cluster/control-daemon.ts";
import { GuardedApi } from "./guarded-api.ts";

describe("the runs in the API", () => {
  let daemon: ControlDaemon;
  let api: GuardedApi;
  let name: string;
  const detached = { Detach: true, Cmd: ["psql", "hunter2"], Env: ["A=hunter2"] };

  before(async () => {
    daemon = await ControlDaemon.start();
    api = new GuardedApi(daemon, "ci: deploy=shop\nblogger: deploy=blog\nviewer: read");
    const schedule = { "skep.schedule": "30 3 * * *", "skep.schedule.timezone": "Asia/Tokyo" };
    await api.allowed("ci", "POST /services/create", {
      Name: "shop_report",
      Labels: { [stackLabel]: "shop", ...schedule },
      Mode: { ReplicatedJob: {} },
      TaskTemplate: { ContainerSpec: { Image: "web" } },
    });
    name = (await api.allowed<StartedRunJson>("ci", "POST /services/shop_report/run", detached))
      .Name;
  });
  after(() => daemon.stop());

  it("show the deployer the author and the command", async () => {
    const run = await api.allowed<JobRunJson>("ci", `GET /swarm/runs/${name}`);
    assert.deepEqual([run.Kind, run.Author, run.Command], ["detached", "ci", detached.Cmd]);
  });

  it("hide the command from a reader, and from the audit log", async () => {
    for (const path of ["/swarm/runs", "/swarm/runs?service=shop_report", `/swarm/runs/${name}`]) {
      const text = JSON.stringify(await api.allowed("viewer", `GET ${path}`));
      assert.ok(text.includes(name) && !text.includes("hunter2"), text);
    }
    assert.doesNotMatch(JSON.stringify(api.entries), /hunter2/);
  });

  it("are closed to other deployers, and readers change none", async () => {
    assert.deepEqual(await api.allowed("blogger", "GET /swarm/runs"), []);
    const writes = [
      `/swarm/runs/${name}/cancel`,
      "/services/shop_report/trigger",
      "/services/shop_report/run",
    ];
    for (const path of writes) {
      assert.equal(await api.missingRight("blogger", `POST ${path}`, detached), "deploy=shop");
      assert.equal((await api.call("viewer", `POST ${path}`, detached)).status, 403);
    }
    for (const path of [name, `${name}/logs?stdout=1`])
      assert.equal(await api.missingRight("blogger", `GET /swarm/runs/${path}`), "read=shop");
  });

  it("are started and cancelled by the deployer, and audited", async () => {
    const { Name } = await api.allowed<StartedRunJson>("ci", "POST /services/shop_report/trigger");
    await api.allowed("ci", `POST /swarm/runs/${Name}/cancel`);
    assert.equal(api.entries.at(-1)?.action, `POST /swarm/runs/${Name}/cancel`);
    const [run] = await api.allowed<JobRunJson[]>("ci", "GET /swarm/runs");
    assert.deepEqual([run?.Name, run?.Cause, run?.StopReason], [Name, "user", "ci cancelled it"]);
  });

  it("are not found by another name", async () => {
    for (const wrong of ["shop_report", "shop_report-0", `shop_web${name.slice(-9)}`])
      assert.match((await api.call("ci", `GET /swarm/runs/${wrong}`)).text(), /run .* not found/);
  });

  it("have the next time of a schedule, in its zone, unless the job is stopped", async () => {
    const next = async () =>
      (await api.allowed<ServiceJson>("ci", "GET /services/shop_report")).JobStatus?.NextExecution;
    assert.match((await next()) ?? "", /T18:30:00Z$/);
    await api.allowed("ci", "POST /services/shop_report/stop");
    assert.equal(await next(), undefined);
  });
});
