import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import { toTimestamp } from "../../../../../../src/model/time.ts";
import { copiesOf } from "../../../../../../src/model/volumes/copies.ts";
import { oldCopyRetentionMs } from "../../../../../../src/platform/storage/manager/volumes/refresh-volume.ts";
import { aServiceSpec } from "../../../../../support/fakes/builders.ts";
import {
  VolumeCluster,
  withSpec,
  withState,
  withVolumes,
} from "../../../../../support/volumes/volume-cluster.ts";

describe("a volume follows its task", () => {
  let cluster: VolumeCluster;
  const drain = async (availability: "DRAIN" | "ACTIVE" = "DRAIN") => {
    await cluster.changeNode("n1", withSpec({ availability }));
    await cluster.settle();
  };
  const copies = (name = "data") =>
    copiesOf(cluster.view.all("node"), name).map(({ node, copy }) => `${node.id} ${copy.state}`);
  const info = async () =>
    must((await cluster.control.listVolumes({ ref: "data" })).volumes[0], "data");
  const move = async (node: string) => {
    await cluster.control.moveVolume({ ref: "data", node });
    await cluster.settle();
  };
  const taskIds = () => cluster.tasksOf("db").map(({ id }) => id);
  beforeEach(async () => {
    cluster = new VolumeCluster().start();
    await cluster.deploy("db", withVolumes());
  });
  afterEach(() => cluster.stop());

  const causes: Record<string, () => Promise<unknown>> = {
    "on request": () => move("n2"),
    "when its node is drained": drain,
    "when the constraints change": () =>
      cluster.deploy("db", withVolumes({ constraints: ["node.id==n2"] })),
    "when its node's labels change": async () => {
      await cluster.deploy("db", withVolumes({ constraints: ["node.labels.old!=yes"] }));
      await cluster.changeNode(
        "n1",
        withSpec({ annotations: { name: "", labels: { old: "yes" } } }),
      );
      await cluster.settle();
    },
    "although the restart policy allows no restart": async () => {
      await cluster.deploy(
        "db",
        withVolumes({ more: { task: { restart: { condition: "RESTART_NONE" } } } }),
      );
      await move("n2");
    },
  };
  for (const [name, cause] of Object.entries(causes)) {
    it(name, async () => {
      await cause();
      assert.deepEqual(cluster.running("db"), ["n2:1"]);
      assert.deepEqual(copies(), ["n1 COPY_ASIDE", "n2 COPY_ACTIVE"]);
      assert.equal(await cluster.errors("db"), "");
    });
  }

  it("takes along the other volumes and services, in one entry", async () => {
    await cluster.deploy("db", withVolumes({ volumes: ["data", "wal"] }));
    await cluster.deploy("archiver", withVolumes({ volumes: ["wal", "archive"] }));
    const switchedAt = new Set<number | undefined>();
    cluster.memory.store.subscribe((events) => {
      for (const { table, object, previous } of events) {
        if (table !== "volume" || object.home?.nodeId === previous?.home?.nodeId) continue;
        switchedAt.add(object.meta?.version?.index);
      }
    });
    await move("n3");
    assert.deepEqual(
      [...cluster.running("db"), ...cluster.running("archiver")],
      ["n3:1:2", "n3:2:3"],
    );
    assert.equal(switchedAt.size, 1);
  });

  it("brings together the volumes of a task that lie apart", async () => {
    await cluster.addCopy("n3", "wal");
    await cluster.deploy("db", withVolumes({ volumes: ["data", "wal"] }));
    assert.deepEqual(cluster.running("db"), ["n3:1:2"]);
  });

  it("shows the progress, and is cancelled when the node is active again", async () => {
    const before = taskIds();
    cluster.transfers = "stalled";
    await drain();
    assert.equal(await cluster.errors("db"), "volume data is moving to node n2: 0B of 1B");
    await drain("ACTIVE");
    assert.deepEqual([taskIds(), copies()], [before, ["n1 COPY_ACTIVE"]]);
  });

  it("does not switch before the task has ended", async () => {
    cluster.stopsTasks = false;
    await move("n2");
    assert.equal((await info()).hostname, "n1");
    assert.equal((await info()).transfer?.stage, "STAGE_FINAL");
  });

  it("restarts the task on the drained node when the final stage fails, and tries another node later", async () => {
    cluster.stopsTasks = false;
    await drain();
    cluster.transfers = "failing";
    cluster.stopsTasks = true;
    await cluster.settle(5_000);
    assert.deepEqual([cluster.running("db"), copies()], [["n1:1"], ["n1 COPY_ACTIVE"]]);
    assert.match(await cluster.errors("db"), /tried again after: node n2: the disk is full/);
    cluster.transfers = "done";
    await cluster.settle(10_000);
    assert.deepEqual(cluster.running("db"), ["n3:1"]);
  });

  it("undoes a requested move whose target goes down", async () => {
    cluster.transfers = "stalled";
    await move("n2");
    await cluster.changeNode("n2", withState("DOWN"));
    await cluster.settle();
    assert.equal((await info()).failure?.reason, "node n2 went down");
    assert.deepEqual(cluster.running("db"), ["n1:1"]);
  });

  const others = ["n2", "n3"];
  const obstacles: [RegExp, () => Promise<unknown>][] = [
    [
      /label skep.volume=stay/,
      () => cluster.deploy("db", withVolumes({ labels: { "skep.volume": "stay" } })),
    ],
    [
      /service db cannot run on node n2 \(scheduling constraints not satisfied\)/,
      () => cluster.deploy("db", withVolumes({ constraints: ["node.id==n1"] })),
    ],
    [
      /node n2 has 1kB free, but needs/,
      () =>
        Promise.all(others.map((id) => cluster.changeInventory(id, () => ({ freeBytes: 1000 })))),
    ],
    [
      /node n1 has no rsync/,
      () => cluster.changeInventory("n1", () => ({ missingPrograms: ["rsync"] })),
    ],
    [
      /used by container shell/,
      () =>
        cluster.changeInventory("n1", (inventory) => ({
          copies: inventory.copies.map((copy) => ({ ...copy, containers: ["shell"] })),
        })),
    ],
  ];
  for (const [reason, block] of obstacles) {
    it(`keeps the task running and says why: ${reason.source}`, async () => {
      await block();
      const before = taskIds();
      await assert.rejects(move("n2"), reason);
      await drain();
      assert.deepEqual([taskIds(), cluster.running("db")], [before, ["n1:1"]]);
      assert.equal((await info()).state, "blocked");
      assert.match(await cluster.errors("db"), reason);
    });
  }

  it("stops only the tasks that cannot move if the drain says so, until it ends", async () => {
    const update = async (availability: "DRAIN" | "ACTIVE") => {
      const { spec, meta } = must(cluster.view.get("node", "n1"), "n1");
      const annotations = { name: "", labels: { "skep.drain": "stop-blocked" } };
      const version = meta?.version ?? null;
      await cluster.control.updateNode({
        nodeId: "n1",
        version,
        spec: { ...must(spec, "its spec"), availability, annotations },
      });
      await cluster.settle();
    };
    await assert.rejects(update("ACTIVE"), /is set by "skep node drain --stop-blocked"/);
    await cluster.deploy("db", withVolumes({ labels: { "skep.volume": "stay" } }));
    await update("DRAIN");
    for (const state of ["DOWN", "READY_NODE"] as const) {
      await cluster.changeNode("n1", withState(state));
      await cluster.settle();
      assert.deepEqual([cluster.running("db"), copies()], [[], ["n1 COPY_ACTIVE"]]);
    }
    await update("ACTIVE");
    assert.match(cluster.running("db").join(), /^n1:/);
    assert.deepEqual({ ...cluster.view.get("node", "n1")?.spec?.annotations?.labels }, {});
    await cluster.deploy("db", withVolumes({ labels: { "skep.volume": "follow" } }));
    await update("DRAIN");
    assert.match(cluster.running("db").join(), /^n2:/);
  });

  it("deletes the old copy after some days of the agreed time, but not while the home is unreachable", async () => {
    await move("n2");
    await cluster.memory.clock.run(oldCopyRetentionMs);
    await cluster.changeNode("n3", withState("DOWN"));
    await cluster.settle();
    assert.equal(copies().length, 2, "the leader's clock alone deletes nothing");
    await cluster.changeNode("n2", withState("DOWN"));
    const at = toTimestamp(cluster.memory.clock.now());
    const agreedTime = { at, clusterAheadMs: 0, wrongClocks: [] };
    await cluster.memory.store.update((tx) =>
      tx.update("cluster", { ...must(tx.cluster(), "the cluster"), agreedTime }),
    );
    await cluster.settle();
    assert.equal(copies().length, 2);
    await cluster.changeNode("n2", withState("READY_NODE"));
    await cluster.settle();
    assert.deepEqual(copies(), ["n2 COPY_ACTIVE"]);
  });

  it("sets aside the copy of a node that returns after the user has chosen another", async () => {
    await cluster.changeNode("n1", withState("DOWN"));
    await cluster.control.useVolume({ ref: "data", node: "n2", copy: "", empty: true });
    await cluster.settle();
    await cluster.changeNode("n1", withState("READY_NODE"));
    await cluster.settle();
    assert.deepEqual(
      [cluster.running("db"), copies()],
      [["n2:0"], ["n1 COPY_ASIDE", "n2 COPY_ACTIVE"]],
    );
    assert.equal((await info()).otherCopies[0]?.expiresAt, null);
    await cluster.control.useVolume({ ref: "data", node: "n1", copy: "", empty: false });
    await cluster.settle();
    assert.deepEqual(cluster.running("db"), ["n1:1"]);
  });

  it("removes and prunes only what no service needs", async () => {
    await move("n2");
    await cluster.addCopy("n3", "idle");
    await cluster.deploy("db", withVolumes({ replicas: 0 }));
    await assert.rejects(
      cluster.control.removeVolume({ ref: "data", copy: "" }),
      /service db names it/,
    );
    await assert.rejects(
      cluster.control.removeVolume({ ref: "nope", copy: "" }),
      /no node has a volume nope/,
    );
    await cluster.control.pruneVolumes({ all: true, dryRun: false });
    await cluster.settle();
    assert.deepEqual([copies(), copies("idle")], [["n2 COPY_ACTIVE"], []]);
    await cluster.control.removeService({ ref: "db" });
    await cluster.settle();
    await cluster.control.removeVolume({ ref: "data", copy: "" });
    await cluster.settle();
    assert.deepEqual([copies(), cluster.view.count("volume")], [[], 0]);
  });

  const previews: [string, Parameters<typeof withVolumes>[0], string, string][] = [
    ["db", { image: "db:2" }, "n1", "volume data stays on node n1"],
    [
      "db",
      { constraints: ["node.id==n3"] },
      "n3",
      "volume data would move from node n1 to node n3",
    ],
    ["new", { volumes: ["fresh"] }, "n2", "volume fresh would be created on node n2"],
  ];
  for (const [name, options, node, note] of previews) {
    it(`says in a dry run: ${note}`, async () => {
      const services = [aServiceSpec({ ...withVolumes(options), annotations: { name } })];
      const { index } = cluster.view;
      const result = await cluster.control.dryRun({
        services,
        removedServiceIds: [],
        stoppedServices: [],
        secrets: [],
        configs: [],
      });
      const [{ tasks = [], volumeNotes = [] } = {}] = result.services;
      assert.deepEqual([tasks.map(({ nodeId }) => nodeId), volumeNotes], [[node], [note]]);
      assert.equal(cluster.view.index, index);
    });
  }
});
