import assert from "node:assert/strict";
import { must } from "../../../../src/base/assert.ts";
import type { ServiceSpecInput } from "../../../../src/gen/skep/ServiceSpec.ts";
import type { UpdateConfigInput } from "../../../../src/gen/skep/UpdateConfig.ts";
import { nextUpdateStatus } from "../../../../src/manager/control/pause-update.ts";
import { observedState } from "../../../../src/manager/orchestrator/task-queries.ts";
import { isServing } from "../../../../src/model/networks/endpoint-assignments.ts";
import { toTimestamp } from "../../../../src/model/time.ts";
import { aNetwork } from "../../../support/fakes/builders.ts";
import { LeaderLoops } from "../../../support/fakes/leader-loops.ts";
import { specWith } from "../../../support/raft/toy-cluster.ts";

const one = { replicated: { replicas: 1 } };
const port: ServiceSpecInput = {
  endpoint: { ports: [{ publishMode: "HOST", publishedPort: 80, targetPort: 80 }] },
};
const places: Record<string, ServiceSpecInput> = {
  "spare room": one,
  "a host-mode port": { ...one, ...port },
  "a reservation": { ...one, task: { resources: { reservations: { nanoCpus: 3e9 } } } },
  "a limit per node": { ...one, task: { placement: { maxReplicasPerNode: 1 } } },
  "a full subnet": { replicated: { replicas: 4 }, task: { networks: [{ target: "small" }] } },
  "a global service": { global: {} },
  "a global service with a port": { global: {}, ...port },
};
const outcomes = {
  PAUSE_UPDATE: "UPDATE_PAUSED",
  CONTINUE_UPDATE: "UPDATE_COMPLETED",
  ROLLBACK_UPDATE: "ROLLBACK_COMPLETED",
} as const;

describe("an update whose successors cannot be prepared", () => {
  let leader: LeaderLoops;
  afterEach(() => leader.stop());

  const service = () => must(leader.memory.store.view().get("service", "web"), "the service");
  const serving = () => leader.tasks.filter(isServing);
  const images = () => serving().map((task) => task.spec?.container?.image);

  async function deployed(spec: ServiceSpecInput, nodes = 1): Promise<void> {
    leader = new LeaderLoops(nodes);
    leader.behaviours.set("bad", "is-refused").set("slow", "hangs").set("fails", "fails");
    const ipam = { configs: [{ subnet: "10.9.0.0/29" }] };
    const network = { annotations: { name: "small" }, driver: { name: "overlay" }, ipam };
    leader.memory.seed("network", aNetwork({ id: "small", vni: 0, ipam: null, spec: network }));
    await leader.deploy("web", specWith("v1", spec));
    await leader.settle();
  }

  async function pass(seconds: number, beforeStep?: () => void): Promise<void> {
    for (let step = 0; step < seconds; step += 2) {
      await leader.settle(beforeStep);
      await leader.memory.clock.run(2_000);
    }
    await leader.settle(beforeStep);
  }

  async function crash(): Promise<void> {
    const { store, clock } = leader.memory;
    const task = must(serving()[0], "a running task");
    const now = toTimestamp(clock.now());
    const status = { ...must(task.status, "its status"), timestamp: now, appliedAt: now };
    await store.update((tx) =>
      tx.update("task", { ...task, status: { ...status, state: "FAILED" } }),
    );
  }

  function assertNoOverlap(): void {
    const running = leader.tasks.filter((task) => observedState(task) === "RUNNING");
    assert.equal(new Set(running.map(({ slot }) => slot)).size, running.length);
  }

  for (const [name, place] of Object.entries(places)) {
    for (const order of ["STOP_FIRST", "START_FIRST"] as const) {
      // With start-first, a successor waits for a free address.
      if (name === "a full subnet" && order === "START_FIRST") continue;
      for (const [failureAction, outcome] of Object.entries(outcomes)) {
        it(`keeps and restarts the old tasks: ${name}, ${order}, ${failureAction}`, async () => {
          const spec = {
            ...place,
            update: { parallelism: 1, order, failureAction } as UpdateConfigInput,
          };
          await deployed(spec);
          const before = serving();
          await leader.deploy("web", specWith("bad", spec));
          await pass(40, () => assert.deepEqual(serving(), before));
          assert.equal(service().updateStatus?.state, outcome);
          for (let round = 0; round < 2; round += 1) {
            await crash();
            await pass(16);
            assert.deepEqual(
              images(),
              before.map(() => "v1"),
            );
          }
          await leader.deploy("web", specWith("v2", spec));
          await pass(8, order === "STOP_FIRST" ? assertNoOverlap : undefined);
          assert.deepEqual(
            images(),
            before.map(() => "v2"),
          );
        });
      }
    }
  }

  it("restarts the old task while the successor's image is still being fetched", async () => {
    await deployed(one);
    await leader.deploy("web", specWith("slow", one));
    await crash();
    await pass(8);
    assert.deepEqual(images(), ["v1"]);
    leader.behaviours.clear();
    await pass(2, assertNoOverlap);
    assert.deepEqual(images(), ["slow"]);
  });

  it("restarts the old task by its own policy, whatever the new one says", async () => {
    await deployed(one);
    await leader.deploy(
      "web",
      specWith("bad", { ...one, task: { restart: { condition: "RESTART_NONE" } } }),
    );
    await pass(2);
    await crash();
    await pass(8);
    assert.deepEqual(images(), ["v1"]);
  });

  it("keeps the old tasks in a rollback to a spec that can no longer be prepared", async () => {
    await deployed({ ...one, ...port });
    await leader.deploy("web", specWith("v2", { ...one, ...port }));
    await pass(8);
    leader.behaviours.set("v1", "is-refused");
    const before = serving();
    const { spec, previousSpec } = service();
    const updateStatus = {
      state: "ROLLBACK_STARTED",
      startedAt: null,
      completedAt: null,
      message: "",
    } as const;
    await leader.memory.store.update((tx) =>
      tx.update("service", {
        ...service(),
        spec: previousSpec,
        previousSpec: spec,
        specVersion: null,
        updateStatus,
      }),
    );
    await pass(8, () => assert.deepEqual(serving(), before));
    assert.equal(service().updateStatus?.state, "ROLLBACK_PAUSED");
  });

  it("returns to the old spec if nothing works after a stop-first successor was started", async () => {
    await deployed(one);
    await leader.deploy("web", specWith("fails", one));
    await pass(20);
    assert.deepEqual([images(), service().updateStatus?.state], [["v1"], "UPDATE_PAUSED"]);
  });

  it("pauses again if it is resumed in vain, and then replaces one task at a time", async () => {
    const spec = { replicated: { replicas: 3 } };
    const resume = () =>
      leader.memory.store.update((tx) => {
        const updateStatus = nextUpdateStatus(service(), false, leader.memory.clock.now());
        tx.update("service", { ...service(), updateStatus });
      });
    await deployed(spec);
    await leader.deploy("web", specWith("bad", spec));
    for (let round = 0; round < 4; round += 1) {
      await pass(8);
      assert.equal(service().updateStatus?.state, "UPDATE_PAUSED");
      if (round === 3) leader.behaviours.clear();
      await resume();
    }
    await pass(8, () => assert.ok(serving().length >= 2));
    assert.deepEqual(images(), ["bad", "bad", "bad"]);
    assert.equal(service().updateStatus?.state, "UPDATE_COMPLETED");
  });

  it("keeps its parallelism when the image appears after the update has continued", async () => {
    const spec: ServiceSpecInput = {
      replicated: { replicas: 3 },
      update: { parallelism: 1, failureAction: "CONTINUE_UPDATE" },
    };
    await deployed(spec);
    await leader.deploy("web", specWith("bad", spec));
    await pass(20);
    leader.behaviours.clear();
    await pass(16, () => {
      assertNoOverlap();
      assert.ok(serving().length >= 2);
    });
    assert.deepEqual(images(), ["bad", "bad", "bad"]);
  });

  it("keeps a global service on the nodes that it is to leave", async () => {
    const on = (node: string) => ({
      global: {},
      task: { placement: { constraints: [`node.id==${node}`] } },
    });
    await deployed(on("node1"), 2);
    const before = serving();
    await leader.deploy("web", specWith("bad", on("node2")));
    await pass(12, () => assert.deepEqual(serving(), before));
    await leader.deploy("web", specWith("v2", on("node2")));
    await pass(2);
    assert.deepEqual(
      serving().map(({ nodeId }) => nodeId),
      ["node2"],
    );
  });

  it("rolls back in the order of the update, which the restored spec does not know", async () => {
    await deployed({ replicated: { replicas: 2 } });
    const update = {
      parallelism: 1,
      order: "START_FIRST",
      failureAction: "ROLLBACK_UPDATE",
    } as const;
    await leader.deploy("web", specWith("v2", { replicated: { replicas: 2 }, update }));
    await leader.settle();
    await leader.memory.clock.run(5_000);
    await leader.settle();
    await crash();
    await pass(8, () => assert.ok(serving().length >= 1));
    assert.deepEqual(images(), ["v1", "v1"]);
    assert.equal(service().updateStatus?.state, "ROLLBACK_COMPLETED");
  });
});
