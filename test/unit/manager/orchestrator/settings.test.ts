import assert from "node:assert/strict";
import { must } from "../../../../src/base/assert.ts";
import type { TaskSpecInput } from "../../../../src/gen/skep/TaskSpec.ts";
import type { TaskState } from "../../../../src/gen/skep/TaskState.ts";
import { VolumeCluster } from "../../../support/volumes/volume-cluster.ts";

const reserving = (cpus: number) => ({ resources: { reservations: { nanoCpus: cpus * 1e9 } } });
const restarting = (condition: "RESTART_ANY" | "RESTART_NONE") => ({ restart: { condition } });
const on = (...constraints: string[]) => ({ placement: { constraints } });

describe("a setting that no container shows", () => {
  let cluster: VolumeCluster;
  beforeEach(() => {
    cluster = new VolumeCluster().start();
  });
  afterEach(() => cluster.stop());

  const deploy = (task: TaskSpecInput, name = "db", replicas = 1) =>
    cluster.deploy(name, {
      task: { container: { image: "db:1" }, ...task },
      replicated: { replicas },
    });
  const states = (name = "db") => cluster.tasksOf(name).map(({ status }) => status?.state);
  const setZone = async (labels: Record<string, string>) => {
    await cluster.changeNode("n1", (node) => ({
      ...node,
      spec: { ...must(node.spec, "the spec"), annotations: { name: "", labels } },
    }));
    await cluster.settle();
  };
  async function end(state: TaskState): Promise<void> {
    const task = must(cluster.tasksOf("db")[0], "the task");
    await cluster.memory.store.update((tx) =>
      tx.update("task", { ...task, status: { ...must(task.status, "the status"), state } }),
    );
    await cluster.settle(20_000);
  }

  for (const [from, to, want] of [
    ["RESTART_ANY", "RESTART_NONE", ["FAILED"]],
    ["RESTART_NONE", "RESTART_ANY", ["FAILED", "RUNNING"]],
  ] as const) {
    it(`reaches the running task, when ${from} becomes ${to}`, async () => {
      await deploy(restarting(from));
      await deploy(restarting(to));
      assert.deepEqual(states(), ["RUNNING"]);
      await end("FAILED");
      assert.deepEqual(states(), want);
    });
  }

  for (const [condition, state] of [
    ["RESTART_NONE", "FAILED"],
    ["RESTART_NONE", "COMPLETE"],
    ["RESTART_ON_FAILURE", "COMPLETE"],
  ] as const) {
    it(`holds after updates that leave the task alone: ${condition} and ${state}`, async () => {
      const task = { restart: { condition } };
      await deploy(task);
      await deploy(task, "db", 2);
      await deploy({ ...task, ...on("node.id==none"), container: { image: "db:2" } }, "db", 2);
      await deploy(task, "db", 2);
      const started = () => cluster.tasksOf("db").filter(({ status }) => status?.runningAt).length;
      await end(state);
      assert.deepEqual([started(), cluster.running("db").length], [2, 1]);
    });
  }

  it("runs a completed service again only if it now restarts always", async () => {
    await deploy(restarting("RESTART_NONE"));
    await end("COMPLETE");
    await deploy({ restart: { condition: "RESTART_ON_FAILURE" }, ...reserving(9) });
    assert.deepEqual(states(), ["COMPLETE"]);
    await deploy(restarting("RESTART_ANY"));
    assert.deepEqual(states(), ["COMPLETE", "RUNNING"]);
  });

  it("frees the room of a lower reservation for a task that waits", async () => {
    await deploy({ ...reserving(3), ...on("node.id==n1") });
    await deploy({ ...reserving(3), ...on("node.id==n1") }, "web");
    assert.deepEqual(states("web"), ["PENDING"]);
    await deploy({ ...reserving(1), ...on("node.id==n1") });
    assert.deepEqual([states(), states("web")], [["RUNNING"], ["RUNNING"]]);
  });

  it("lets a waiting replica run beside one whose reservation was lowered", async () => {
    await deploy({ ...reserving(3), ...on("node.id==n1") }, "db", 2);
    await deploy({ ...reserving(2), ...on("node.id==n1") }, "db", 2);
    assert.deepEqual(states(), ["RUNNING", "RUNNING"]);
  });

  it("books a higher reservation on a node that has room", async () => {
    await deploy({ ...reserving(1), ...on("node.id==n1") });
    await deploy({ ...reserving(4), ...on("node.id==n1") });
    await deploy({ ...reserving(1), ...on("node.id==n1") }, "web");
    assert.deepEqual([states(), states("web")], [["RUNNING"], ["PENDING"]]);
  });

  it("moves a task whose node has no room for a higher reservation", async () => {
    await deploy({ ...reserving(2), ...on("node.id==n1") }, "web");
    await deploy({ ...reserving(1), ...on("node.id==n1") });
    await deploy(reserving(3));
    assert.deepEqual([states(), states("web")], [["SHUTDOWN", "RUNNING"], ["RUNNING"]]);
    assert.notDeepEqual(cluster.running("db"), ["n1"]);
  });

  it("moves only as many replicas as a higher reservation needs", async () => {
    await deploy({ ...reserving(2), ...on("node.id==n1") }, "db", 2);
    await deploy(reserving(3), "db", 2);
    await cluster.settle(30_000);
    assert.equal(cluster.tasksOf("db").length, 3);
    assert.equal(new Set(cluster.running("db")).size, 2);
  });

  it("spares the task when its node loses a label that the service no longer asks for", async () => {
    await setZone({ zone: "a" });
    await deploy(on("node.labels.zone==a"));
    await deploy(on());
    await setZone({});
    assert.deepEqual(states(), ["RUNNING"]);
  });

  it("returns with a rollback", async () => {
    await deploy(restarting("RESTART_NONE"));
    await deploy(restarting("RESTART_ANY"));
    const { id, specVersion, spec } = must(cluster.view.byName("service", "db"), "the service");
    const request = { serviceId: id, version: specVersion, spec, registryAuthFrom: "" };
    await cluster.control.updateService({ ...request, rollback: true });
    await cluster.settle();
    await end("FAILED");
    assert.deepEqual(states(), ["FAILED"]);
  });
});
