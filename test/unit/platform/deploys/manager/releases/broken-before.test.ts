import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import type { ServiceSpecInput } from "../../../../../../src/gen/skep/ServiceSpec.ts";
import { ReleaseCluster, step } from "./release-cluster.ts";

describe("a release into a broken stack", () => {
  let cluster: ReleaseCluster;
  beforeEach(() => {
    cluster = new ReleaseCluster();
  });
  const firstNode = () => must([...cluster.view.all("node")][0], "a node").id;
  const shop = (worker: string, web: string, more: ServiceSpecInput = {}) => ({
    services: [step("worker", worker, more), step("web", web, {}, { worker: "service_healthy" })],
  });
  const breakWorker = async (more: ServiceSpecInput = {}) => {
    cluster.isHealed = true;
    await cluster.deploy(shop("bad:1", "web:1", more));
    cluster.isHealed = false;
    await cluster.run(40);
  };

  const workers: Record<string, ServiceSpecInput> = {
    "keeps crashing": {},
    "has three replicas and would roll back": {
      replicated: { replicas: 3 },
      update: { parallelism: 1, failureAction: "ROLLBACK_UPDATE", order: "START_FIRST" },
    },
    "has used up its restarts": { task: { restart: { maxAttempts: 1 } } },
    "is global": { global: {} },
  };
  for (const [name, more] of Object.entries(workers)) {
    it(`gets a fix out, and undoes a bad version, beside a worker that ${name}`, async () => {
      await breakWorker(more);
      for (const [worker, web, want] of [
        ["bad:1", "web:2", "RELEASE_DEPLOYED web web:2 [web:2] broken"],
        ["bad:3", "web:3", "RELEASE_DEPLOYED web web:3 [web:3] broken"],
        ["bad:4", "bad:4", "RELEASE_FAILED web web:3 [web:3] broken"],
        ["good:5", "web:5", "RELEASE_DEPLOYED web web:5 [web:5] well"],
        ["bad:6", "web:6", "RELEASE_FAILED web web:5 [web:5] well"],
      ] as const) {
        const { state, steps } = await cluster.deploy(shop(worker, web, more));
        assert.equal(
          `${state} ${cluster.services[0]} ${steps[0]?.damage ? "broken" : "well"}`,
          want,
        );
      }
    });
  }

  it("fails if it only tries to mend the worker, and does not", async () => {
    await breakWorker();
    assert.equal((await cluster.deploy(shop("bad:2", "web:1"))).state, "RELEASE_FAILED");
  });

  it("waits for a replica that had used up its restarts, and gets another try", async () => {
    const more = { replicated: { replicas: 2 }, task: { restart: { maxAttempts: 1 } } };
    await cluster.deploy(shop("good:1", "web:1", more));
    for (const _ of ["first run", "restart"]) {
      await cluster.memory.store.update((tx) => {
        const task = [...tx.all("task")].find(
          ({ slot, status }) => slot === 2 && status?.state === "RUNNING",
        );
        const status = { ...must(task?.status, "a status"), state: "FAILED" } as const;
        tx.update("task", { ...must(task, "a task"), status });
      });
      await cluster.run(10);
    }
    assert.equal(cluster.services[1], "worker good:1 [good:1]");
    const { state, steps } = await cluster.deploy(shop("good:1", "web:1", more));
    assert.deepEqual([state, steps[0]?.damage], ["RELEASE_DEPLOYED", undefined]);
  });

  it("does not excuse a worker that gets other data", async () => {
    await breakWorker();
    const mounts = [{ type: "BIND", source: "/srv/other", target: "/data" } as const];
    const { state } = await cluster.deploy(
      shop("bad:2", "web:2", { task: { container: { image: "bad:2", mounts } } }),
    );
    assert.equal(state, "RELEASE_FAILED");
  });

  it("does not excuse a worker that has recovered", async () => {
    await breakWorker();
    cluster.isHealed = true;
    await cluster.run(30);
    assert.deepEqual((await cluster.request(shop("bad:2", "web:2"))).warnings, []);
  });

  it("does not wait for a dependency whose host is down", async () => {
    const pinned = { task: { placement: { constraints: [`node.id==${firstNode()}`] } } };
    await cluster.deploy(shop("db:1", "web:1", pinned));
    await cluster.setNodeState(firstNode(), "DOWN");
    await cluster.run(10);
    const { warnings } = await cluster.request(shop("db:1", "web:2", pinned));
    assert.match(warnings.join(), /shop_worker is already broken.*does not wait/);
    assert.equal((await cluster.finish()).state, "RELEASE_DEPLOYED");
    assert.equal((await cluster.deploy(shop("db:2", "web:3", pinned))).state, "RELEASE_DEPLOYED");
  });

  for (const order of ["STOP_FIRST", "START_FIRST"] as const) {
    it(`updates the replica that has a node, and takes a bad version from it, with ${order}`, async () => {
      const more = {
        replicated: { replicas: 2 },
        update: { parallelism: 1, order },
        task: { placement: { maxReplicasPerNode: 1 } },
      };
      const deploy = async (image: string) =>
        (await cluster.deploy({ services: [step("web", image, more)] })).state;
      await deploy("web:1");
      await cluster.setNodeState(firstNode(), "DOWN");
      await cluster.run(10);
      assert.deepEqual(
        [await deploy("web:2"), await deploy("bad:3")],
        ["RELEASE_DEPLOYED", "RELEASE_FAILED"],
      );
      assert.match(cluster.services.join(), /^web web:2 \[.*web:2/);
    });
  }
});
