import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import type { ServiceSpecInput } from "../../../../../../src/gen/skep/ServiceSpec.ts";
import { lastRunMigrations } from "../../../../../../src/manager/migrations/last-runs.ts";
import {
  askForRun,
  cancelRun,
} from "../../../../../../src/manager/orchestrator/runs/run-requests.ts";
import { mayStillRun } from "../../../../../../src/model/may-still-run.ts";
import { updateState, userRequestReason } from "../../../../../../src/model/reasons.ts";
import { completionCondition } from "../../../../../../src/model/releases.ts";
import { withoutLastRun } from "../../../../../../src/model/runs/last-run.ts";
import { isOpen, runsOf } from "../../../../../../src/model/runs/run-history.ts";
import { toTimestamp } from "../../../../../../src/model/time.ts";
import { progressOf } from "../../../../../../src/platform/deploys/manager/releases/progress.ts";
import { serviceProblems } from "../../../../../../src/platform/problems/manager/detection/service-problems.ts";
import { serviceJson } from "../../../../../../src/rest/translate/services/service.ts";
import { named, ReleaseCluster, step } from "./release-cluster.ts";

const secrets = [
  { secretName: "shop_key", file: { name: "key", uid: "0", gid: "0", mode: 0o444 } },
];
const task = { container: { secrets }, restart: { condition: "RESTART_ON_FAILURE" as const } };
const kinds: Record<string, { spec: ServiceSpecInput; isAwaited: boolean }> = {
  "a job": { spec: { task, replicatedJob: { totalCompletions: 1 } }, isAwaited: true },
  "a script that others wait for": { spec: { task }, isAwaited: true },
  "a script that nothing waits for": { spec: { task }, isAwaited: false },
};

for (const [title, { spec, isAwaited }] of Object.entries(kinds))
  describe(`the runs of ${title}`, () => {
    let cluster: ReleaseCluster;
    const stack = (image: string, web = "web:1", waits = isAwaited) => ({
      secrets: [{ ...named("key"), data: Buffer.from("first") }],
      services: [
        step("job", image, spec),
        step("web", web, {}, waits ? { job: completionCondition } : {}),
        step("last", "last:1", {}, isAwaited ? { job: completionCondition } : {}),
      ],
      timeoutMs: 100_000,
    });
    const job = () => must(cluster.view.byName("service", "shop_job"), "the job");
    const runs = () => cluster.started.filter((image) => !/^(web|last)/.test(image));
    const liveTasks = () => cluster.view.tasksOfService(job().id).filter(mayStillRun);
    const newest = () => must(cluster.releases[0], "a release");
    const notes = () =>
      progressOf(newest(), cluster.view, cluster.memory.clock.now())
        .map(({ note }) => note)
        .join();
    const cancel = () => cluster.control.cancelRelease({ stack: "shop", user: "ann" });
    async function rotate(): Promise<void> {
      const { id, meta } = must(cluster.view.byName("secret", "shop_key"), "the secret");
      await cluster.control.updateSecret({
        secretId: id,
        version: meta?.version ?? null,
        spec: { ...named("key"), data: Buffer.from(`after ${id}`) },
        content: {},
      });
      await cluster.run(8);
    }

    beforeEach(async () => {
      cluster = new ReleaseCluster();
      await cluster.deploy(stack("migrate:1"));
      cluster.started.length = 0;
    });

    it("are not begun by a rotation, a stop or a start after a rollback, but by the next deploy", async () => {
      await cluster.deploy(stack("migrate:2", "web:2"));
      await cluster.deploy({ isRollback: true });
      await rotate();
      for (const stopped of [true, false]) {
        await cluster.control.setServiceStopped({ ref: "shop_job", stopped });
        await cluster.run(8);
      }
      assert.equal(job().spec?.task?.container?.image, "migrate:1");
      assert.deepEqual(runs(), ["migrate:2"]);
      await cluster.deploy(stack("migrate:1"));
      await cluster.run(8);
      assert.deepEqual(runs(), ["migrate:2", "migrate:1"]);
    });

    it("are not begun after a rollback by a leader that recorded no last run", async () => {
      await cluster.deploy(stack("migrate:2", "web:2"));
      await cluster.deploy({ isRollback: true });
      const { store } = cluster.memory;
      const { lastRun } = job();
      await store.update((tx) => tx.update("service", withoutLastRun(job())));
      await store.batch(lastRunMigrations(cluster.view));
      assert.equal(
        job().lastRun?.spec?.task?.container?.image,
        lastRun?.spec?.task?.container?.image,
      );
      await rotate();
      assert.deepEqual(runs(), ["migrate:2"]);
    });

    it("are not begun by `service rollback`, but by a request", async () => {
      await cluster.deploy(stack("migrate:2"));
      await cluster.run(8);
      const { id: serviceId, meta } = job();
      const request = { serviceId, version: meta?.version ?? null, rollback: true };
      assert.match(
        (await cluster.control.updateService(request)).warnings.join(),
        /skep job run shop_job/,
      );
      await cluster.run(8);
      assert.deepEqual(runs(), ["migrate:2"]);
      await cluster.memory.store.update((tx) =>
        askForRun(tx, job(), { nowMs: cluster.memory.clock.now() }),
      );
      await cluster.run(8);
      assert.deepEqual(runs(), ["migrate:2", "migrate:1"]);
    });

    it("get no attempt with the restored spec after a failed deploy", async () => {
      assert.equal((await cluster.deploy(stack("bad-migration:2"))).state, "RELEASE_FAILED");
      await rotate();
      await cluster.run(30);
      assert.deepEqual(new Set(runs()), new Set(["bad-migration:2"]));
      assert.deepEqual(liveTasks(), []);
      assert.deepEqual(serviceProblems(cluster.view, job(), cluster.memory.clock.now()), []);
    });

    it("are announced as failed only for the version that has failed", async () => {
      await cluster.deploy(stack("bad-migration:2"));
      const { release } = await cluster.request({ ...stack("migrate:1"), isDryRun: true });
      const { action, ranOtherSpec } = must(release?.steps[0], "the step");
      assert.deepEqual([action, ranOtherSpec], ["STEP_RETRY", true]);
    });

    if (!spec.replicatedJob)
      for (const rollback of [true, false])
        it(`are not awaited by Docker's CLI after ${rollback ? "a rollback" : "a new label"}`, async () => {
          await cluster.deploy(stack("migrate:2"));
          await cluster.run(8);
          const { id: serviceId, meta, spec: current } = job();
          const { name, labels } = named("job").annotations;
          const labelled = { ...current, annotations: { name, labels: { ...labels, a: "b" } } };
          const version = meta?.version ?? null;
          await cluster.control.updateService({ serviceId, version, spec: labelled, rollback });
          assert.equal(serviceJson(job()).UpdateStatus?.State, "completed");
          await cluster.run(8);
          assert.deepEqual(runs(), ["migrate:2"]);
        });

    it("are not repeated by a stop and a start after their release has failed", async () => {
      const once = { ...spec, task: { ...task, restart: { condition: "RESTART_NONE" as const } } };
      const { services, ...rest } = stack("bad-migration:2");
      await cluster.deploy({
        ...rest,
        services: services.with(0, step("job", "bad-migration:2", once)),
      });
      cluster.started.length = 0;
      for (const stopped of [true, false]) {
        await cluster.control.setServiceStopped({ ref: "shop_job", stopped });
        await cluster.run(8);
      }
      assert.deepEqual(runs(), []);
    });

    it("are stopped by a cancel, which waits for that and says so", async () => {
      await cluster.request(stack("slow:2"));
      await cluster.run(5);
      await cancel();
      await cluster.run(2);
      assert.equal(newest().state, "RELEASE_UNDOING");
      assert.match(notes(), /stopping its run/);
      await cluster.finish();
      assert.deepEqual(liveTasks(), []);
      assert.match(notes(), /the run of shop_job was stopped, and its work may be half done/);
      await cluster.run(30);
      assert.deepEqual(runs(), ["slow:2"]);
    });

    for (const isCancelled of [true, false])
      it(`go on after the failure of another service, until ${isCancelled ? "a cancel" : "the timeout"}`, async () => {
        await cluster.request(stack("long:2", "web-bad:2", false));
        await cluster.run(60);
        assert.equal(newest().state, "RELEASE_UNDOING");
        assert.match(notes(), /may finish first.*--cancel 2/);
        assert.deepEqual(
          cluster.services.filter((text) => !text.startsWith("last")),
          ["job long:2 [long:2]", "web web:1 [web:1]"],
        );
        if (isCancelled) await cancel();
        await cluster.run(isCancelled ? 5 : 100);
        assert.equal(newest().state, "RELEASE_FAILED");
        assert.deepEqual(liveTasks(), []);
        assert.deepEqual(runs(), ["long:2"]);
      });

    if (!isAwaited) return;

    it("fail their release if they are cancelled", async () => {
      await cluster.request(stack("long:2"));
      await cluster.run(5);
      await cluster.memory.store.update((tx) => cancelRun(tx, job(), "cancelled by bob"));
      assert.match(
        (await cluster.finish()).failure?.message ?? "",
        /was stopped: cancelled by bob/,
      );
      assert.deepEqual(liveTasks(), []);
    });

    it("are not replaced without a notice", async () => {
      const update = async (image: string) => {
        const { id: serviceId, meta } = job();
        const request = {
          serviceId,
          version: meta?.version ?? null,
          spec: step("job", image, { ...spec, task: { restart: task.restart } }).spec ?? null,
        };
        const { findings } = await cluster.control.updateService(request);
        await cluster.run(5);
        return findings?.items.map(({ name }) => name);
      };
      await update("long:2");
      assert.deepEqual(await update("long:3"), ["run:shop_job"]);
      const { findings } = await cluster.request({ ...stack("migrate:4"), isDryRun: true });
      assert.deepEqual(
        findings?.items.map(({ name }) => name),
        ["run:shop_job"],
      );
    });
  });

describe("a service with `restart: on-failure` that has exited with 0", () => {
  let cluster: ReleaseCluster;
  const worker = () => must(cluster.view.byName("service", "shop_worker"), "the worker");
  const stack = (image: string, more: ServiceSpecInput = {}, web = "web:1") => ({
    services: [
      step("worker", image, { task: { restart: task.restart }, ...more }),
      step("web", web),
    ],
  });
  async function serveAndExit(): Promise<void> {
    await cluster.run(10);
    await cluster.memory.store.update((tx) => {
      for (const one of tx.tasksOfService(worker().id).filter(mayStillRun).slice(0, 1)) {
        const timestamp = toTimestamp(cluster.memory.clock.now());
        const status = { ...must(one.status, "the status"), state: "COMPLETE" as const, timestamp };
        tx.update("task", { ...one, status });
      }
    });
    await cluster.run(3);
  }
  const rollbacks = {
    stack: () => cluster.request({ isRollback: true }),
    service: () => {
      const { id: serviceId, meta } = worker();
      const version = meta?.version ?? null;
      return cluster.control.updateService({ serviceId, version, rollback: true });
    },
  };
  async function assertRuns(image: string): Promise<void> {
    await cluster.finish();
    await cluster.run(10);
    assert.equal(cluster.services.at(-1), `worker ${image} [${image}]`);
  }

  beforeEach(async () => {
    cluster = new ReleaseCluster();
    await cluster.deploy(stack("worker:1"));
    await serveAndExit();
  });

  for (const [title, rollBack] of Object.entries(rollbacks)) {
    it(`runs after a ${title}'s rollback, which ends the run of the newer revision`, async () => {
      await cluster.deploy(stack("worker:2"));
      await rollBack();
      await assertRuns("worker:1");
      assert.deepEqual(runsOf(worker()).filter(isOpen), []);
    });

    it(`runs after a ${title}'s rollback if only the newer revision has served`, async () => {
      await cluster.deploy(stack("migrate:2"));
      await cluster.deploy(stack("worker:3"));
      await cluster.run(10);
      cluster.started.length = 0;
      await rollBack();
      await cluster.finish();
      assert.deepEqual(cluster.started, ["migrate:2"]);
    });

    it(`does not run after a ${title}'s rollback if the newer revision has ended too`, async () => {
      await cluster.deploy(stack("worker:2"));
      await serveAndExit();
      await rollBack();
      await cluster.finish();
      assert.equal(cluster.services.at(-1), "worker worker:1 []");
    });
  }

  it("runs after an automatic rollback, if one of its replicas had exited", async () => {
    const more = {
      replicated: { replicas: 2 },
      update: { failureAction: "ROLLBACK_UPDATE" },
    } as const;
    cluster = new ReleaseCluster();
    await cluster.deploy(stack("worker:2", more));
    await serveAndExit();
    const { id: serviceId, meta } = worker();
    const spec = stack("bad:3", more).services[0]?.spec ?? null;
    await cluster.control.updateService({ serviceId, version: meta?.version ?? null, spec });
    await cluster.run(40);
    assert.equal(cluster.services.at(-1), "worker worker:2 [worker:2 worker:2]");
  });

  for (const [image, web] of [
    ["bad:2", "web:1"],
    ["worker:2", "web-bad:2"],
  ] as const)
    it(`runs after the undo of a deploy of ${image} and ${web}`, async () => {
      assert.equal((await cluster.deploy(stack(image, {}, web))).state, "RELEASE_FAILED");
      await assertRuns("worker:1");
    });
});

describe("a scheduled job with the unfinished status of a rollback", () => {
  it("does not fail the next release", async () => {
    const cluster = new ReleaseCluster();
    const { name, labels } = named("cron").annotations;
    const annotations = { name, labels: { ...labels, "skep.schedule": "@daily" } };
    const stack = (image: string) => ({
      services: [step("cron", image, { annotations, replicatedJob: { totalCompletions: 1 } })],
    });
    await cluster.deploy(stack("cron:1"));
    await cluster.memory.store.update((tx) => {
      const updateStatus = {
        ...updateState("ROLLBACK_STARTED", userRequestReason),
        startedAt: toTimestamp(cluster.memory.clock.now()),
        completedAt: null,
      };
      tx.update("service", { ...must(tx.byName("service", name), "the job"), updateStatus });
    });
    const { state, failure } = await cluster.deploy(stack("cron:2"));
    assert.deepEqual([state, failure], ["RELEASE_DEPLOYED", null]);
  });
});
