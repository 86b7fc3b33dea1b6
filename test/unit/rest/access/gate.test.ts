import assert from "node:assert/strict";
import { declaredGroup, levelOf } from "../../../../src/rest/access/route-levels.ts";
import { allRoutes } from "../../../../src/rest/routes/all-routes.ts";
import { ControlDaemon } from "../../../support/cluster/control-daemon.ts";
import { GuardedApi } from "./guarded-api.ts";

describe("the API with roles", () => {
  let daemon: ControlDaemon;
  let api: GuardedApi;

  before(async () => {
    daemon = await ControlDaemon.start();
  });
  beforeEach(() => {
    api = new GuardedApi(daemon, "bob: read\nci: deploy=shop");
  });
  after(() => daemon.stop());

  it("has a level for every route in route-levels.ts", () => {
    assert.deepEqual(
      allRoutes.filter((route) => declaredGroup(route) === undefined),
      [],
    );
  });

  it("keeps a route without a level for administrators", () => {
    assert.equal(levelOf({ method: "GET", pattern: "/new" }), "admin");
  });

  it("refuses every change of a reader, and all but a ping of a stranger", async () => {
    for (const { method, pattern } of allRoutes.filter((route) => route.pattern !== "/_ping")) {
      const line = `${method} ${pattern.replaceAll(/\{.*?\}/g, "x")}`;
      const answer = await api.call(method === "GET" ? "eve" : "bob", line);
      assert.equal(answer.status, 403, line);
      assert.match(answer.text(), /lacks the right/);
    }
  });

  it("keeps tokens, keys and files from readers and deployers", async () => {
    for (const line of [
      "GET /swarm/check",
      ...["GET /swarm", "HEAD /swarm", "GET /v1.30/swarm/unlockkey", "POST /swarm/backup"],
      ...["GET /containers/x/export", "GET /images/a/json/get"],
      ...["POST /containers/x/attach", "POST /swarm/update"],
    ]) {
      for (const user of ["bob", "ci"]) assert.equal(await api.missingRight(user, line), "admin");
    }
  });

  it("leaves only the socket usable while the file is broken", async () => {
    api.accessFile = "bob: reed";
    assert.match((await api.call("root", "GET /nodes")).text(), /access denied.*access:1: .*reed/);
    assert.equal((await api.call("uid=0", "GET /nodes", undefined, { via: "socket" })).status, 200);
  });

  it("refuses a connection that has outlasted its certificate", async () => {
    const answer = await api.call("bob", "GET /nodes", undefined, { untilMs: api.clock.now() - 1 });
    assert.match(answer.text(), /certificate of bob has expired/);
  });

  it("ends open requests of a user who loses a right, but not while the file is saved", async () => {
    for (const user of ["bob", "ci"]) await api.allowed(user, "GET /nodes");
    api.accessFile = "";
    await api.clock.advance(1000);
    api.accessFile = "ci: read, deploy=shop";
    await api.clock.advance(3000);
    assert.deepEqual(api.disconnected, ["bob"]);
  });

  it("records changes and refusals with names, but without data", async () => {
    const secret = { Name: "key", Data: "aHVudGVyMg==" };
    const { ID } = await api.allowed<{ ID: string }>("root", "POST /secrets/create", secret);
    await api.call("root", "POST /secrets/create?buildargs=hunter2", '{"Data": hunter2}');
    await api.allowed("bob", "GET /secrets");
    for (const user of ["bob", "root"]) await api.call(user, `DELETE /secrets/${ID}`);
    assert.deepEqual(
      api.entries.map(({ user, action, name, outcome }) => [user, action, name, outcome]),
      [
        ["root", "POST /secrets/create", "key", "done"],
        ["root", "POST /secrets/create", undefined, "failed"],
        ["bob", `DELETE /secrets/${ID}`, "key", "refused"],
        ["root", `DELETE /secrets/${ID}`, "key", "done"],
      ],
    );
    assert.doesNotMatch(JSON.stringify(api.entries), /hunter2|aHVudGVy/);
  });
});
