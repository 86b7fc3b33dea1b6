import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import type { CreateReleaseRequestInput } from "../../../../../../src/gen/skep/CreateReleaseRequest.ts";
import type { ReleaseStepInput } from "../../../../../../src/gen/skep/ReleaseStep.ts";
import type { ServiceSpec, ServiceSpecInput } from "../../../../../../src/gen/skep/ServiceSpec.ts";
import { withStopped } from "../../../../../../src/model/stopped-service.ts";
import { releaseProblems } from "../../../../../../src/platform/problems/manager/detection/release-problems.ts";
import { named, ReleaseCluster, step } from "./release-cluster.ts";

const once = {
  replicatedJob: { totalCompletions: 1, maxConcurrent: 1 },
  task: { restart: { condition: "RESTART_NONE" } },
} as const;
const afterJob = { job: "service_completed_successfully" };

describe("a transient release", () => {
  let cluster: ReleaseCluster;
  beforeEach(() => {
    cluster = new ReleaseCluster();
  });

  /** Lets the cluster work on the request for a while, and resolves with the release's number. */
  async function deploy(services: ReleaseStepInput[], more: CreateReleaseRequestInput = {}) {
    const { release } = await cluster.request({
      isTransient: true,
      prune: "none",
      services,
      ...more,
    });
    await cluster.run(15);
    return must(release, "the release").number;
  }

  async function read(number: number) {
    const { releases, progress } = await cluster.control.listReleases({ stack: "shop", number });
    return { ...must(releases[0], "the release"), progress };
  }

  async function update(name: string, change: (spec: ServiceSpec) => ServiceSpecInput) {
    const { id, meta, spec } = must(cluster.view.byName("service", `shop_${name}`), name);
    const request = { serviceId: id, version: meta?.version ?? null, byHand: { user: "bob" } };
    await cluster.control.updateService({ ...request, spec: change(must(spec, "the spec")) });
  }

  it("succeeds once its services are written, and leaves nothing in the history", async () => {
    const number = await deploy([step("web", "hangs:1")]);
    assert.equal((await read(number)).state, "RELEASE_DEPLOYED");
    for (const stack of ["", "shop"])
      assert.deepEqual((await cluster.control.listReleases({ stack })).releases, []);
    assert.equal(cluster.view.byName("service", "shop_web")?.isReleased, undefined);
    await cluster.run(60);
    assert.equal(cluster.view.count("release"), 0);
  });

  it("undoes nothing when a job fails, and the next one continues", async () => {
    const stack = [
      step("db", "db:1"),
      step("job", "migrate-bad", once),
      step("web", "web:1", {}, afterJob),
    ];
    const secrets = (data: string) => [{ ...named("key"), data: Buffer.from(data) }];
    await deploy([], { secrets: secrets("a") });
    const failed = await read(await deploy(stack, { secrets: secrets("b") }));
    assert.match(failed.failure?.message ?? "", /^service shop_web waits for shop_job: .*exit 1/);
    assert.deepEqual(
      failed.progress.map(({ state }) => state),
      ["done", "done", "waiting"],
    );
    assert.deepEqual(cluster.services, ["db db:1 [db:1]", "job migrate-bad []"]);
    assert.equal(cluster.secret("key"), "b");
    assert.deepEqual(releaseProblems(cluster.view, cluster.memory.clock.now()), []);
    await deploy(stack.with(1, step("job", "migrate:2", once)));
    assert.deepEqual(cluster.started, ["db:1", "migrate-bad", "migrate:2", "web:1"]);
  });

  it("waits for the dependencies of an unchanged service", async () => {
    const web = step("web", "web:1", {}, { db: "service_healthy" });
    await deploy([step("db", "db:1"), web]);
    const { state, progress } = await read(await deploy([step("db", "hangs:2"), web]));
    assert.deepEqual([state, progress[1]?.awaits?.service], ["RELEASE_DEPLOYING", "shop_db"]);
  });

  for (const isTransient of [true, false])
    it(`gives way to a later ${isTransient ? "transient" : "ordinary"} release`, async () => {
      const web = step("web", "web:1", {}, { db: "service_healthy" });
      await deploy([step("db", "hangs:1"), web]);
      const number = await deploy([step("db", "db:2"), web], { isTransient });
      await cluster.run(15);
      assert.deepEqual(cluster.services, ["db db:2 [db:2]", "web web:1 [web:1]"]);
      if (isTransient) assert.match((await read(1)).failure?.message ?? "", /ann has taken over/);
      assert.equal(number, isTransient ? 2 : 1);
    });

  it("is not cancelled by a release of other services", async () => {
    const web = step("web", "web:1", {}, { db: "service_healthy" });
    await deploy([step("db", "hangs:1"), web]);
    for (const isTransient of [true, false])
      await assert.rejects(
        deploy([step("tool", "tool:1")], { isTransient }),
        /ann is deploying other services/,
      );
    await deploy([step("db", "db:2")]);
    assert.match((await read(1)).failure?.message ?? "", /before shop_web could be deployed$/);
  });

  const changes: Record<string, (spec: ServiceSpec) => ServiceSpecInput> = {
    updated: (spec) => ({ ...spec, task: { container: { image: "web:hotfix" } } }),
    scaled: (spec) => ({ ...spec, replicated: { replicas: 2 } }),
  };
  for (const [name, change] of Object.entries(changes))
    it(`leaves a service that somebody has ${name} while it waited`, async () => {
      await deploy([step("db", "db:1"), step("web", "web:1")]);
      const web = step("web", "web:2", {}, { db: "service_healthy" });
      const number = await deploy([step("db", "hangs:2"), web]);
      await update("web", change);
      await update("db", (spec) => ({ ...spec, task: { container: { image: "db:3" } } }));
      await cluster.run(30);
      assert.match(
        (await read(number)).failure?.message ?? "",
        /^service shop_web was changed while/,
      );
      assert.ok(!cluster.started.includes("web:2"));
    });

  it("does not create a service again that somebody has removed while it waited", async () => {
    await deploy([step("db", "db:1"), step("web", "web:1")]);
    await deploy([step("db", "hangs:2"), step("web", "web:2", {}, { db: "service_healthy" })]);
    await cluster.control.removeService({ ref: "shop_web" });
    await update("db", (spec) => ({ ...spec, task: { container: { image: "db:3" } } }));
    await cluster.run(30);
    assert.deepEqual(cluster.services, ["db db:3 [db:3]"]);
  });

  it("fails when the dependency that it waits for is stopped", async () => {
    const number = await deploy([
      step("db", "hangs:1"),
      step("web", "web:1", {}, { db: "service_healthy" }),
    ]);
    await cluster.memory.store.update((tx) =>
      tx.update("service", withStopped(must(tx.byName("service", "shop_db"), "db"), true, 0)),
    );
    await cluster.run(5);
    assert.match((await read(number)).failure?.message ?? "", /waits for shop_db: it was stopped/);
  });

  it("is continued by a new leader", async () => {
    cluster.killLeaderAfter(2);
    await deploy([step("job", "migrate:1", once), step("web", "web:1", {}, afterJob)]);
    assert.deepEqual([cluster.isKillDue, cluster.started], [false, ["migrate:1", "web:1"]]);
  });

  it("counts as manual changes, whose services a later deploy does not prune", async () => {
    await cluster.deploy({ services: [step("web", "web:1")] });
    const edit = { user: "bob", fields: ["image"] };
    await deploy([{ ...step("web", "web:2"), edit }, step("tool", "tool:1")]);
    const changes = cluster.releases.map(({ byHand }) =>
      byHand?.changes.map(({ user, name }) => `${user} ${name}`),
    );
    assert.deepEqual(changes, [["bob shop_web"]]);
    const { number } = await cluster.deploy({ services: [step("web", "web:3")] });
    assert.deepEqual(
      [number, ...cluster.services],
      [2, "tool tool:1 [tool:1]", "web web:3 [web:3]"],
    );
  });
});

describe("the removal of a stack", () => {
  it("ends its release, and reports what others still use", async () => {
    const cluster = new ReleaseCluster();
    const secrets = ["key", "own"].map((name) => ({ ...named(name), data: Buffer.from("a") }));
    const services = [step("db", "hangs:1"), step("web", "web:1", {}, { db: "service_healthy" })];
    await cluster.request({ isTransient: true, services, secrets });
    await cluster.run(2);
    const secretId = cluster.view.byName("secret", "shop_key")?.id ?? "";
    const used = [{ secretId, secretName: "shop_key", file: { name: "key", uid: "0", gid: "0" } }];
    const task = { container: { image: "a", secrets: used } };
    await cluster.control.createService({
      spec: { ...named("web", "blog"), replicated: { replicas: 0 }, task },
    });
    const { objects } = await cluster.control.removeStack({ stack: "shop" });
    assert.deepEqual(
      objects.map(({ kind, name, isInUse }) => `${kind} ${name} ${isInUse}`),
      ["service shop_db false", "secret shop_key true", "secret shop_own false"],
    );
    assert.equal(cluster.view.count("release"), 0);
  });
});
