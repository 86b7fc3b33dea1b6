import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import type { ServiceSpecInput } from "../../../../../../src/gen/skep/ServiceSpec.ts";
import { progressOf } from "../../../../../../src/platform/deploys/manager/releases/progress.ts";
import { ReleaseCluster, step } from "./release-cluster.ts";

const job = { replicatedJob: { maxConcurrent: 1, totalCompletions: 1 } };
const mounts = [{ type: "BIND", source: "/srv/db", target: "/data" } as const];
const stack = (db: string, web: string, after = {}) => ({
  services: [step("db", db, { task: { container: { mounts } } }), step("web", web, {}, after)],
});

describe("a database in a release that goes back", () => {
  let cluster: ReleaseCluster;
  beforeEach(async () => {
    cluster = new ReleaseCluster();
    await cluster.deploy(stack("redis:1", "web:1"));
  });

  it("keeps an image that has run, without a restart", async () => {
    const release = await cluster.deploy(stack("redis:2", "web:bad", { db: "service_started" }));
    assert.deepEqual(cluster.services, ["db redis:2 [redis:2]", "web web:1 [web:1]"]);
    assert.deepEqual(
      cluster.started.filter((image) => image.startsWith("redis")),
      ["redis:1", "redis:2"],
    );
    const [db] = progressOf(release, cluster.view, cluster.memory.clock.now());
    assert.match(db?.note ?? "", /keeps the image redis:2/);
  });

  for (const image of ["redis:bad", "redis:hangs"])
    it(`returns from ${image}`, async () => {
      await cluster.request({
        ...stack(image, "web:bad", { db: "service_started" }),
        timeoutMs: 30_000,
      });
      await cluster.finish();
      assert.deepEqual(cluster.services, ["db redis:1 [redis:1]", "web web:1 [web:1]"]);
    });

  async function failAfterMonitor(isCancelled: boolean): Promise<void> {
    cluster.isHealed = true;
    await cluster.request(stack("redis:bad", "web:2", { db: "service_started" }));
    await cluster.run(5);
    if (isCancelled) await cluster.control.cancelRelease({ stack: "shop" });
    await cluster.run(12);
    cluster.isHealed = false;
    await cluster.finish();
  }

  it("returns in an undo from an image that fails while it is watched", async () => {
    await failAfterMonitor(true);
    assert.equal(cluster.services[0], "db redis:1 [redis:1]");
  });

  it("keeps an image in a rollback whose rollout had completed before it failed", async () => {
    await failAfterMonitor(false);
    const { warnings } = await cluster.request({ isRollback: true });
    assert.match(warnings.join(), /keeps the image redis:bad.*--allow-downgrade/);
  });

  it("is downgraded by a rollback only on request", async () => {
    await cluster.deploy(stack("redis:2", "web:2"));
    const { warnings, keptImages } = await cluster.request({ isRollback: true });
    assert.match(warnings.join(), /--to 1 --allow-downgrade/);
    assert.deepEqual(keptImages?.services, ["shop_db"]);
    await cluster.finish();
    assert.deepEqual(cluster.services, ["db redis:2 [redis:2]", "web web:1 [web:1]"]);
    await cluster.deploy({
      isRollback: true,
      rollbackTo: 1,
      rollbackOptions: { allowsDowngrade: true },
    });
    assert.equal(cluster.services[0], "db redis:1 [redis:1]");
  });

  it("is created again with the image that it had last", async () => {
    await cluster.deploy(stack("redis:2", "web:1"));
    await cluster.deploy({ services: [step("web", "web:1")] });
    await cluster.deploy({ isRollback: true, rollbackTo: 1 });
    assert.equal(cluster.services[0], "db redis:2 [redis:2]");
  });
});

describe("a one-shot whose spec went back without a run", () => {
  const kinds = { job, script: { task: { restart: { condition: "RESTART_NONE" } } } } as const;
  for (const [kind, spec] of Object.entries(kinds))
    for (const web of ["web:2", "web:bad"])
      it(`runs once at the next deploy, as a ${kind} after ${web}`, async () => {
        const cluster = new ReleaseCluster();
        const after = { assets: "service_completed_successfully" };
        const deploy = (assets: string, image: string) =>
          cluster.deploy({
            services: [step("assets", assets, spec), step("web", image, {}, after)],
          });
        const runs = () => cluster.started.filter((image) => image.startsWith("migrate")).join();
        await deploy("migrate:1", "web:1");
        if (!(await deploy("migrate:2", web)).failure) await cluster.deploy({ isRollback: true });
        assert.equal(runs(), "migrate:1,migrate:2");
        await deploy("migrate:1", "web:1");
        await deploy("migrate:1", "web:1");
        assert.equal(runs(), "migrate:1,migrate:2,migrate:1");
      });
});

describe("a failed update that has left no old task", () => {
  for (const condition of ["RESTART_ANY", "RESTART_NONE"] as const)
    it(`pauses again at a retry, and rolls back at the next failure, with ${condition}`, async () => {
      const cluster = new ReleaseCluster();
      const task = { restart: { condition } };
      const web = () => must(cluster.view.byName("service", "shop_web"), "the service");
      const update = async (image: string, more: ServiceSpecInput = {}) => {
        const { spec = null } = step("web", image, { task, ...more });
        await cluster.control.updateService({
          serviceId: web().id,
          version: web().specVersion,
          spec,
        });
        await cluster.run(30);
        return web().updateStatus?.state;
      };
      await cluster.deploy({ services: [step("web", "web:1", { task })] });
      assert.deepEqual(
        [await update("bad:1"), await update("bad:1")],
        ["UPDATE_PAUSED", "UPDATE_PAUSED"],
      );
      await update("bad:2", { update: { parallelism: 1, failureAction: "ROLLBACK_UPDATE" } });
      assert.deepEqual(cluster.services, ["web web:1 [web:1]"]);
    });
});
