import assert from "node:assert/strict";
import type { ServiceSpecInput } from "../../../../src/gen/skep/ServiceSpec.ts";
import type { UpdateConfigInput } from "../../../../src/gen/skep/UpdateConfig.ts";
import { specAfterRollback } from "../../../../src/model/specs/revisions.ts";
import { specWith, ToyCluster } from "../../../support/raft/toy-cluster.ts";

function given(config: UpdateConfigInput, replicas = 4): ServiceSpecInput {
  const update = { parallelism: 1, ...config };
  return { replicated: { replicas }, update, rollback: update };
}

/** A service at version 1 that was updated to `image`. The image determines how its tasks behave. */
function updating(image: string, update: UpdateConfigInput, replicas = 4): ToyCluster {
  const cluster = new ToyCluster(specWith("v1", given(update, replicas)));
  cluster.behaviours.set("fails", "fails");
  cluster.settle();
  cluster.updateSpec(specWith(image, given(update, replicas)));
  return cluster;
}

function images(cluster: ToyCluster): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const task of cluster.serving) {
    const image = task.spec?.container?.image ?? "";
    counts[image] = (counts[image] ?? 0) + 1;
  }
  return counts;
}

describe("a rolling update", () => {
  it("pauses at the first failure, names the task, and continues with a new spec", () => {
    const cluster = updating("fails", {});
    cluster.settle(60_000);
    const status = cluster.service.updateStatus;
    assert.equal(status?.state, "UPDATE_PAUSED");
    // Four tasks existed before the update.
    assert.equal(
      status?.message,
      "update paused due to failure or early termination of task t0005",
    );
    assert.deepEqual(images(cluster), { v1: 3 });
    cluster.updateSpec(specWith("v2", given({})));
    cluster.settle();
    assert.deepEqual(images(cluster), { v2: 4 });
    assert.equal(cluster.service.updateStatus?.message, "update completed");
    assert.ok(cluster.service.updateStatus?.completedAt);
  });

  it("continues after failures if it is configured to", () => {
    for (const order of ["STOP_FIRST", "START_FIRST"] as const) {
      const cluster = updating("fails", { failureAction: "CONTINUE_UPDATE", order });
      cluster.settle(60_000);
      assert.equal(cluster.service.updateStatus?.state, "UPDATE_COMPLETED");
      assert.deepEqual(images(cluster), order === "START_FIRST" ? { v1: 4 } : {});
      // The image works now, so the restarts succeed.
      cluster.behaviours.clear();
      cluster.settle(60_000);
      assert.deepEqual(images(cluster), { fails: 4 });
    }
  });

  it("tolerates failures up to the configured ratio", () => {
    const cluster = updating("v2", { maxFailureRatio: 0.25 });
    cluster.settle(50);
    cluster.observe("t0005", "FAILED");
    cluster.settle();
    assert.equal(cluster.service.updateStatus?.state, "UPDATE_COMPLETED");
    assert.deepEqual(images(cluster), { v2: 4 });
  });

  it("counts a failure even after a successful restart", () => {
    const cluster = updating("v2", { maxFailureRatio: 0.3, delay: { seconds: 20 } });
    cluster.historyLimit = 0;
    cluster.settle(50);
    cluster.observe("t0005", "FAILED");
    cluster.settle(19_000);
    assert.equal(cluster.service.updateStatus?.state, "UPDATING");
    assert.deepEqual(images(cluster), { v1: 3, v2: 1 });
    cluster.behaviours.set("v2", "fails");
    cluster.settle(10_000);
    assert.equal(cluster.service.updateStatus?.state, "UPDATE_PAUSED");
    assert.match(cluster.service.updateStatus?.message ?? "", /task t0005$/);
  });

  it("rolls back when the last batch fails after the monitored time, but within the delay", () => {
    const cluster = updating(
      "v2",
      { delay: { seconds: 30 }, monitor: { seconds: 5 }, failureAction: "ROLLBACK_UPDATE" },
      1,
    );
    cluster.settle(25_000);
    cluster.observe("t0002", "FAILED");
    cluster.settle();
    assert.equal(cluster.service.updateStatus?.state, "ROLLBACK_COMPLETED");
    assert.deepEqual(images(cluster), { v1: 1 });
  });

  it("counts failures until it is complete, and successful exits while their batch is watched", () => {
    for (const [afterMs, state, want] of [
      [4_000, "FAILED", "UPDATE_PAUSED"],
      [8_000, "FAILED", "UPDATE_PAUSED"],
      [50_000, "FAILED", "UPDATE_PAUSED"],
      [8_000, "COMPLETE", "UPDATE_PAUSED"],
      [50_000, "COMPLETE", "UPDATING"],
    ] as const) {
      const cluster = updating("v2", { delay: { seconds: 30 }, monitor: { seconds: 5 } });
      cluster.settle(1_000);
      const [first] = cluster.tasks.filter((task) => task.spec?.container?.image === "v2");
      cluster.nowMs += afterMs;
      cluster.observe(first?.id ?? "", state);
      cluster.settle(1_000);
      assert.equal(cluster.service.updateStatus?.state, want);
    }
  });

  it("waits for the configured delay after each slot", () => {
    const cluster = updating("v2", { delay: { seconds: 10 } });
    const seen: number[] = [];
    for (let step = 0; step < 4; step += 1) {
      cluster.settle(10_000);
      seen.push(images(cluster)["v2"] ?? 0);
    }
    assert.deepEqual(seen, [1, 2, 3, 4]);
  });

  it("updates all slots at once with parallelism 0", () => {
    const cluster = updating("v2", { parallelism: 0 });
    cluster.apply(cluster.decide());
    const fresh = cluster.tasks.filter((task) => task.desiredState === "READY");
    assert.equal(fresh.length, 4);
  });

  it("pauses a rollback that fails", () => {
    const config = { failureAction: "ROLLBACK_UPDATE" as const };
    const cluster = updating("fails", config);
    cluster.behaviours.set("v1", "fails");
    cluster.settle(60_000);
    assert.equal(cluster.service.updateStatus?.state, "ROLLBACK_PAUSED");
    assert.match(cluster.service.updateStatus?.message ?? "", /^rollback paused due to failure/);
    assert.equal(cluster.service.spec?.task?.container?.image, "v1");
    assert.equal(specAfterRollback(cluster.service), cluster.service.spec);
  });

  it("performs a rollback that a user requested", () => {
    const cluster = updating("v2", {});
    cluster.settle();
    const { service } = cluster;
    cluster.update("service", {
      ...service,
      spec: service.previousSpec,
      previousSpec: service.spec,
      specVersion: null,
      updateStatus: {
        state: "ROLLBACK_STARTED",
        startedAt: null,
        completedAt: null,
        message: "manually requested rollback",
      },
    });
    cluster.settle();
    assert.equal(cluster.service.updateStatus?.message, "rollback completed");
    assert.deepEqual(images(cluster), { v1: 4 });
  });

  it("is not delayed by an additional task that fits on no node", () => {
    const cluster = new ToyCluster(specWith("v1", given({})));
    cluster.settle();
    for (const node of cluster.nodes.all()) {
      cluster.changeNode(node.id, {
        spec: { annotations: null, desiredRole: "WORKER", availability: "PAUSE" },
      });
    }
    cluster.updateSpec(specWith("v2", given({}, 5)));
    cluster.settle(1_000);
    // No new task can be placed, so no running task is stopped.
    assert.deepEqual(images(cluster), { v1: 4 });
  });

  it("updates a global service node by node, except for paused nodes", () => {
    const cluster = new ToyCluster(specWith("v1", { global: {} }));
    cluster.settle();
    cluster.changeNode("node2", {
      spec: { annotations: null, desiredRole: "WORKER", availability: "PAUSE" },
    });
    cluster.updateSpec(specWith("v2", { global: {} }));
    cluster.settle();
    assert.deepEqual(images(cluster), { v1: 1, v2: 2 });
    assert.equal(cluster.service.updateStatus?.state, "UPDATE_COMPLETED");
    cluster.changeNode("node2", {
      spec: { annotations: null, desiredRole: "WORKER", availability: "ACTIVE" },
    });
    cluster.settle();
    assert.deepEqual(images(cluster), { v2: 3 });
  });
});
