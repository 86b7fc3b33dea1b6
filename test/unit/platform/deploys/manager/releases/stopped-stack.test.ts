import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import { nextScheduleStep } from "../../../../../../src/manager/orchestrator/job-schedule-reconciler.ts";
import { progressOf } from "../../../../../../src/platform/deploys/manager/releases/progress.ts";
import { serviceProblems } from "../../../../../../src/platform/problems/manager/detection/service-problems.ts";
import { named, ReleaseCluster, step } from "./release-cluster.ts";

const never = { task: { restart: { condition: "RESTART_NONE" as const } } };
const job = { replicatedJob: { totalCompletions: 1 }, ...never };
const stack = (web: string) => ({
  services: [
    step("migrate", "migrate:1", job),
    step("seed", "migrate-seed:1", never),
    step("agent", "agent:1", { global: {} }),
    step("db", "db:1", never, { seed: "service_completed_successfully" }),
    step("cache", "cache:1", { task: { restart: { maxAttempts: 1 } } }),
    step("web", web, { replicated: { replicas: 2 } }, { db: "service_healthy" }),
  ],
});

describe("a stopped stack", () => {
  let cluster: ReleaseCluster;
  let running: string[];
  const services = () => [...cluster.view.all("service")];
  const service = (name: string) => must(cluster.view.byName("service", `shop_${name}`), name);
  const withTasks = () => cluster.services.filter((text) => !text.endsWith("[]"));
  const runsOf = (image: string) => cluster.started.filter((one) => one.startsWith(image)).length;
  async function setStopped(stopped: boolean): Promise<void> {
    for (const { id } of services()) await cluster.control.setServiceStopped({ ref: id, stopped });
    await cluster.run(8);
  }

  beforeEach(async () => {
    cluster = new ReleaseCluster();
    await cluster.deploy(stack("web:1"));
    running = cluster.services;
    await setStopped(true);
  });

  it("has no tasks and no problems", () => {
    assert.deepEqual(withTasks(), []);
    const laterMs = cluster.memory.clock.now() + 3_600_000;
    assert.deepEqual(
      services().flatMap((one) => serviceProblems(cluster.view, one, laterMs)),
      [],
    );
  });

  it("starts as it was, however often and whatever the restart policies, and repeats no finished work", async () => {
    for (const stopped of [false, true, false, true, false]) await setStopped(stopped);
    assert.deepEqual(cluster.services, running);
    assert.equal(runsOf("migrate"), 2);
    assert.equal((await cluster.request(stack("web:1"))).isUnchanged, true);
  });

  it("runs an interrupted job again, which has not failed meanwhile", async () => {
    await cluster.control.createService({ spec: step("long", "long:1", job).spec ?? null });
    await cluster.run(4);
    await setStopped(true);
    assert.equal(
      (await cluster.control.getService({ ref: "shop_long" })).service?.updateStatus,
      null,
    );
    await setStopped(false);
    assert.equal(runsOf("long"), 2);
  });

  it("skips the runs of a schedule", () => {
    const { spec, ...rest } = service("migrate");
    const annotations = { ...named("cron").annotations, labels: { "skep.schedule": "* * * * *" } };
    const cron = { ...rest, spec: { ...must(spec, "the spec"), annotations } };
    assert.equal(nextScheduleStep(cron, [], cluster.memory.clock.now() + 120_000).kind, "skip");
  });

  for (const image of ["web:1", "web:2"]) {
    it(`is started by a deploy of ${image}, without an old version or a second migration`, async () => {
      cluster.started.length = 0;
      assert.equal((await cluster.deploy(stack(image))).state, "RELEASE_DEPLOYED");
      assert.deepEqual(
        cluster.services,
        running.map((text) => text.replaceAll("web:1", image)),
      );
      assert.deepEqual([runsOf("migrate"), runsOf("web")], [0, 2]);
      assert.ok(services().every(({ stopped }) => !stopped));
    });
  }

  it("is stopped again after a deploy that fails, and then starts with the old version", async () => {
    await cluster.request({ ...stack("bad:1"), timeoutMs: 40_000 });
    await cluster.run(120);
    assert.equal(cluster.releases[0]?.state, "RELEASE_FAILED");
    assert.deepEqual(withTasks(), []);
    const progress = progressOf(
      must(cluster.releases[0], "the release"),
      cluster.view,
      cluster.memory.clock.now(),
    );
    assert.deepEqual(
      progress.filter(({ state }) => state !== "done"),
      [],
    );
    await setStopped(false);
    await cluster.finish();
    assert.deepEqual(cluster.services, running);
  });

  it("starts a service that the user updates", async () => {
    const { id: serviceId, spec, meta } = service("cache");
    const { warnings } = await cluster.control.updateService({
      serviceId,
      spec,
      version: meta?.version ?? null,
    });
    assert.match(warnings.join(), /was stopped, and starts again/);
    await cluster.run(8);
    assert.deepEqual(withTasks(), ["cache cache:1 [cache:1]"]);
  });

  it("is not stopped during a deploy", async () => {
    await cluster.request(stack("hangs:1"));
    await cluster.run(8);
    await assert.rejects(setStopped(true), /release 2 of stack shop is being deployed/);
  });
});
