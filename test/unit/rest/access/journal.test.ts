import assert from "node:assert/strict";
import { stackLabel } from "../../../../src/api/syntax/stack-label.ts";
import type { JournalJson } from "../../../../src/api/wire/history.ts";
import type { ServiceJson } from "../../../../src/api/wire/service.ts";
import { journalActions } from "../../../../src/rest/history/journal/journal-actions.ts";
import { allRoutes } from "../../../../src/rest/routes/all-routes.ts";
import { ControlDaemon } from "../../../support/cluster/control-daemon.ts";
import { MemoryTables, startJournal } from "../../../support/fakes/memory-journal.ts";
import { GuardedApi } from "./guarded-api.ts";

const spec = (Name: string, container: object = {}, task: object = {}) => ({
  Name,
  Labels: Name.includes("_") ? { [stackLabel]: Name.split("_")[0] } : {},
  TaskTemplate: { ContainerSpec: { Image: "web:1", ...container }, ...task },
});

describe("the journal of requests", () => {
  let daemon: ControlDaemon;
  let api: GuardedApi;
  let tables: MemoryTables;
  let journal: ReturnType<typeof startJournal>;

  beforeEach(async () => {
    daemon = await ControlDaemon.start();
    tables = new MemoryTables(daemon.memory.clock);
    journal = startJournal(daemon.memory, tables);
    const served = { ...daemon.served, journal: () => journal };
    api = new GuardedApi({ served }, "ci: deploy=shop\nbob: read");
  });
  afterEach(() => daemon.stop());

  const act = (user: string, line: string, body?: unknown) => {
    daemon.memory.clock.advance(1000);
    return api.allowed(user, line, body);
  };
  const update = async (path: string, more: object, query = "") => {
    const { Version, Spec } = await api.allowed<ServiceJson>("root", `GET ${path}`);
    await act("root", `POST ${path}/update?version=${Version.Index}${query}`, { ...Spec, ...more });
  };
  const read = async (user: string, query = "") =>
    (await api.allowed<JournalJson>(user, `GET /swarm/journal?${query}`)).Entries.map(
      ({ User, Text }) => `${User}: ${Text}`,
    );

  it("names only routes that exist", () => {
    const known = allRoutes.map(({ method, pattern }) => `${method} ${pattern}`);
    assert.deepEqual(
      Object.keys(journalActions).filter((route) => !known.includes(route)),
      [],
    );
  });

  it("says who has changed what, and leaves out what has changed nothing", async () => {
    await act("root", "POST /services/create", spec("web"));
    const Resources = { Limits: { MemoryBytes: 2 ** 26 } };
    await update(
      "/services/web",
      spec("web", { Image: "web:2", Env: ["KEY=hunter2"] }, { Resources }),
    );
    await update("/services/web", {});
    await api.missingRight("bob", "DELETE /services/web");
    await update("/nodes/host1", { Availability: "drain" });
    await update("/swarm", { Orchestration: { TaskHistoryRetentionLimit: 2 } });
    await act("root", "POST /secrets/create", { Name: "key", Data: "YQ==" });
    for (const _ of [1, 2]) await act("root", "POST /secrets/key/versions", { Data: "Yg==" });
    // This API has no journal, like that of an older manager.
    await daemon.skep("service", "scale", "-d", "web=3");
    await act("root", "DELETE /services/web");
    assert.deepEqual(await read("bob"), [
      "root: Service web was created: image set to web:1",
      "root: Service web was changed by hand: image from web:1 to web:2; environment.KEY; deploy.resources.limits.memory set to 64MiB",
      "root: Node host1 was changed: availability from active to drain",
      "root: The swarm's settings were changed: --task-history-limit from 5 to 2",
      "root: Secret key was created",
      "root: Secret key was changed: content",
      ": Service web was updated: deploy.replicas from 1 to 3",
      "root: Service web was removed",
    ]);
    assert.equal((await read("bob", "kind=node,job&node=host1")).length, 1);
    assert.deepEqual(await read("bob", "service=web&limit=1"), ["root: Service web was removed"]);
  });

  it("says what a node's label was set to, but not a service's, which may be a password", async () => {
    await update("/nodes/host1", { Labels: { zone: "north" } });
    await update("/nodes/host1", { Labels: { zone: "south" } });
    await update("/nodes/host1", { Labels: {} });
    await act("root", "POST /services/create", spec("web"));
    await update("/services/web", { Labels: { auth: "hunter2" } });
    assert.deepEqual(await read("bob"), [
      "root: Node host1 was changed: label zone set to north",
      "root: Node host1 was changed: label zone from north to south",
      "root: Node host1 was changed: label zone removed",
      "root: Service web was created: image set to web:1",
      "root: Service web was changed by hand: deploy.labels.auth",
    ]);
  });

  it("has a volume's move for the node that it left, too", async () => {
    const fact = { type: "transfer", kind: "TRANSFER_MOVE", from: "old", backup: "" } as const;
    journal.record({ id: "move", atMs: journal.now(), node: "new", volume: "data", fact });
    for (const node of ["old", "new"])
      assert.deepEqual(await read("bob", `node=${node}`), [
        ": Volume data was moved from old to new",
      ]);
    assert.deepEqual(await read("bob", "node=other"), []);
  });

  it("words a forced update and a rollback", async () => {
    await act("root", "POST /services/create", spec("web"));
    await update("/services/web", spec("web", {}, { ForceUpdate: 1 }));
    await update("/services/web", spec("web", { Image: "web:2" }, { ForceUpdate: 1 }));
    await update("/services/web", {}, "&rollback=previous");
    assert.match(
      (await read("bob")).join("\n"),
      /hand: a forced update\n.*\n.*hand: rolled back; image from web:2 to web:1$/,
    );
  });

  it("shows a deployer the own stack, also once it is removed, and stores no values", async () => {
    await act("ci", "POST /stacks/shop/variables", { Set: { TAG: "hunter2hunter2" } });
    await act("ci", "POST /services/create", spec("shop_web"));
    await update("/services/shop_web", spec("shop_web", { Image: "web:hunter2hunter2" }));
    await act("ci", "DELETE /services/shop_web");
    for (const name of ["bank_web", "plain"])
      await act("root", "POST /services/create", spec(name));
    await act("root", "POST /swarm/users/eve/create", { Rights: ["read"] });
    assert.deepEqual(await read("ci"), [
      "ci: Variables of stack shop were changed: set TAG",
      "ci: Service shop_web was created: image set to web:1",
      "root: Service shop_web was changed by hand: image from web:1 to web:(hidden)",
      "ci: Service shop_web was removed",
    ]);
    assert.deepEqual(await read("ci", "service=bank_web"), []);
    assert.equal(await api.missingRight("ci", "GET /swarm/journal?stack=bank"), "read=bank");
    assert.deepEqual(
      [...(await read("bob")), "root: User eve was added: rights read"],
      await read("root"),
    );
    for (const rows of tables.rows.values())
      for (const { value } of rows.values()) assert.doesNotMatch(value.toString(), /hunter2/);
  });

  for (const query of ["kind=nonsense", "limit=0", "limit=5001", "since=x", "since=9&until=8"]) {
    it(`refuses ${query}`, async () =>
      assert.equal((await api.call("bob", `GET /swarm/journal?${query}`)).status, 400));
  }
});
