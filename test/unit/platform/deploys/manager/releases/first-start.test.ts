import assert from "node:assert/strict";
import { ReleaseCluster, step } from "./release-cluster.ts";
import { watchWriters, writer } from "./writers.ts";

const db = writer("db", "db:1", "v");
const never = { task: { restart: { condition: "RESTART_NONE" } } } as const;

describe("a first deploy", () => {
  it("converges although the application exits for a minute", async () => {
    const cluster = new ReleaseCluster();
    await cluster.request({
      services: [
        db,
        step("app", "bad:1"),
        step("proxy", "proxy:1", {}, { app: "service_started" }),
      ],
    });
    await cluster.run(60);
    cluster.isHealed = true;
    assert.equal((await cluster.finish()).failure, null);
    assert.deepEqual(cluster.services, [
      "app bad:1 [bad:1]",
      "db db:1 [db:1]",
      "proxy proxy:1 [proxy:1]",
    ]);
  });

  it("fails if that goes on, and leaves the database to the next deploy", async () => {
    const cluster = new ReleaseCluster();
    const checkWriters = watchWriters(cluster);
    const { failure } = await cluster.deploy({
      services: [db, writer("app", "bad:1", "w"), step("cache", "cache:1")],
    });
    assert.match(failure?.message ?? "", /^service shop_app failed/);
    assert.deepEqual(cluster.services, ["db db:1 [db:1]"]);
    await cluster.deploy({ services: [writer("pg", "db:1", "v")] });
    assert.deepEqual(cluster.services, ["pg db:1 [db:1]"]);
    checkWriters();
  });

  for (const [name, services] of [
    ["all services exit", [step("a", "bad:1"), step("b", "bad:2")]],
    ["the one that exits is not restarted", [db, step("app", "bad:1", never)]],
  ] as const) {
    it(`fails without that wait if ${name}`, async () => {
      const cluster = new ReleaseCluster();
      await cluster.request({ services: [...services] });
      await cluster.run(45);
      assert.equal(cluster.releases[0]?.state, "RELEASE_FAILED");
    });
  }
});

describe("a service that is never restarted", () => {
  const once = (image: string) => ({ services: [step("once", image, never)] });

  it("runs once for each change, and not on the way back", async () => {
    const cluster = new ReleaseCluster();
    for (const request of [
      once("migrate:1"),
      once("migrate:1"),
      once("migrate:2"),
      { isRollback: true },
    ]) {
      assert.equal((await cluster.deploy(request)).failure, null);
    }
    assert.notEqual((await cluster.deploy(once("bad:1"))).failure, null);
    await cluster.run(10);
    assert.deepEqual(cluster.started, ["migrate:1", "migrate:2", "bad:1"]);
  });

  it("is not waited for if it is a server, which a rollback starts again", async () => {
    const cluster = new ReleaseCluster();
    for (const request of [once("web:1"), once("migrate:1"), { isRollback: true }]) {
      assert.equal((await cluster.deploy(request)).failure, null);
    }
    assert.deepEqual(cluster.services, ["once web:1 [web:1]"]);
  });
});

describe("a deploy of some services", () => {
  it("leaves the others, and is a whole release to go back to", async () => {
    const cluster = new ReleaseCluster();
    await cluster.deploy({ services: [db, step("web", "web:1")] });
    const partial = (image: string) => ({
      services: [step("web", image)],
      untouchedServices: ["shop_db", "shop_none"],
    });
    assert.equal((await cluster.request(partial("web:1"))).isUnchanged, true);
    await cluster.deploy(partial("web:2"));
    assert.deepEqual(
      cluster.started.toSorted((a, b) => a.localeCompare(b)),
      ["db:1", "web:1", "web:2"],
    );
    await cluster.deploy({ services: [step("web", "web:3")] });
    assert.deepEqual(cluster.services, ["web web:3 [web:3]"]);
    await cluster.deploy({ isRollback: true });
    assert.deepEqual(cluster.services, ["db db:1 [db:1]", "web web:2 [web:2]"]);
  });
});
