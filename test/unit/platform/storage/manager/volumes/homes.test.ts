import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import { inventoryOf } from "../../../../../../src/model/volumes/copies.ts";
import { noBackups } from "../../../../../../src/platform/backups/manager/plan-backup.ts";
import { aNode, aService, aServiceSpec, aTask } from "../../../../../support/fakes/builders.ts";
import {
  VolumeCluster,
  withSpec,
  withState,
  withVolumes,
} from "../../../../../support/volumes/volume-cluster.ts";

describe("a volume stays with its task", () => {
  let cluster: VolumeCluster;
  // Other tasks on n1 would make the scheduler prefer another node.
  const crowd = {
    replicated: { replicas: 3 },
    task: { container: { image: "web" }, placement: { constraints: ["node.id==n1"] } },
  };
  const deployDb = async (options = {}) => {
    await cluster.start().deploy("db", withVolumes(options));
    await cluster.deploy("crowd", crowd);
  };
  const setState = async (id: string, state: "DOWN" | "READY_NODE") => {
    await cluster.changeNode(id, withState(state));
    await cluster.settle();
  };
  const remove = async (ref: string) => {
    await cluster.control.removeService({ ref });
    await cluster.settle();
  };
  beforeEach(() => {
    cluster = new VolumeCluster();
  });
  afterEach(() => cluster.stop());

  const events: Record<string, () => Promise<unknown>> = {
    "an update": () => cluster.deploy("db", withVolumes({ image: "db:2" })),
    "scaling to 0 and back": async () => {
      await cluster.deploy("db", withVolumes({ replicas: 0 }));
      await cluster.deploy("db", withVolumes());
    },
    "scaling to 3 and back": async () => {
      await cluster.deploy("db", withVolumes({ replicas: 3 }));
      await cluster.deploy("db", withVolumes());
    },
    "removal and a new deploy": async () => {
      await remove("db");
      await cluster.deploy("db", withVolumes());
    },
    "an update while the node is paused": async () => {
      await cluster.changeNode("n1", withSpec({ availability: "PAUSE" }));
      await cluster.deploy("db", withVolumes({ image: "db:2" }));
    },
  };
  for (const [name, happen] of Object.entries(events)) {
    it(`through ${name}`, async () => {
      await deployDb();
      await happen();
      assert.deepEqual(cluster.running("db"), ["n1:1"]);
      assert.equal(await cluster.errors("db"), "");
    });
  }

  it("waits for a node that is down, and names the ways out", async () => {
    await deployDb();
    await setState("n1", "DOWN");
    assert.deepEqual(cluster.running("db"), []);
    assert.match(
      await cluster.errors("db"),
      /volume data is on node n1, which is down.*volume backups data.*knows of none.*volume use data/,
    );
    await cluster.memory.store.update((tx) => {
      const backups = { ...noBackups, lastAt: { seconds: 1, nanos: 0 } };
      tx.update("volume", { ...must(tx.get("volume", "data"), "the volume"), backups });
    });
    await cluster.settle();
    assert.match(await cluster.errors("db"), /volume restore data/);
    await setState("n1", "READY_NODE");
    assert.deepEqual(cluster.running("db"), ["n1:1"]);
  });

  it("starts no task while an earlier one is still stopping", async () => {
    await deployDb();
    cluster.stopsTasks = false;
    await remove("db");
    await cluster.deploy("db", withVolumes());
    await cluster.settle(90_000);
    assert.deepEqual(cluster.running("db"), []);
    cluster.stopsTasks = true;
    await cluster.settle();
    assert.deepEqual(cluster.running("db"), ["n1:1"]);
  });

  for (const isRemoved of [false, true]) {
    it(`finds the volume under a new node id, ${isRemoved ? "after" : "before"} the old one is removed`, async () => {
      await deployDb();
      const { copies } = must(inventoryOf(cluster.view.get("node", "n1")), "the inventory");
      await setState("n1", "DOWN");
      if (isRemoved) await cluster.memory.store.update((tx) => tx.remove("node", "n1"));
      cluster.addNode("n4", copies);
      await cluster.settle();
      assert.deepEqual(cluster.running("db"), ["n4:1"]);
    });
  }

  it("waits when the copy is lost, but begins anew when the user has removed it", async () => {
    await deployDb();
    await remove("db");
    await cluster.changeInventory("n1", () => ({ copies: [] }));
    await cluster.deploy("db", withVolumes());
    assert.match(await cluster.errors("db"), /volume data is missing on node n1/);
    await cluster.changeInventory("n1", () => ({ removedCopyIds: ["copy1"] }));
    await cluster.settle();
    assert.deepEqual(cluster.running("db"), ["n2:2"]);
  });

  it("does not fall back on an older copy when the valid one was removed", async () => {
    await deployDb();
    await cluster.addCopy("n2", "data");
    await remove("db");
    await cluster.changeInventory("n1", () => ({ copies: [], removedCopyIds: ["copy1"] }));
    await cluster.settle();
    await cluster.deploy("db", withVolumes());
    assert.match(await cluster.errors("db"), /an older copy is on n2/);
  });

  it("puts services that are created together on one node", async () => {
    cluster.start();
    const spec = (name: string) => aServiceSpec({ ...withVolumes(), annotations: { name } });
    await Promise.all(
      ["a", "b", "c"].map((name) => cluster.control.createService({ spec: spec(name) })),
    );
    await cluster.settle();
    assert.deepEqual(
      ["a", "b", "c"].flatMap((name) => cluster.running(name)),
      ["n1:1", "n1:1", "n1:1"],
    );
  });

  it("gives a second service the data that its node has if constraints keep it away, and keeps that too", async () => {
    await deployDb();
    await cluster.addCopy("n2", "data");
    const warnings = await cluster.deploy("other", withVolumes({ constraints: ["node.id!=n1"] }));
    assert.match(warnings.join(), /volume data is on node n1.*own volume.*data@other/);
    await remove("db");
    assert.deepEqual(await cluster.deploy("other", withVolumes({ image: "db:2" })), []);
    assert.deepEqual(cluster.running("other"), ["n2:2"]);
    await cluster.deploy("db", withVolumes());
    assert.deepEqual(cluster.running("db"), ["n1:1"]);
  });

  it("keeps a volume for each slot, through scaling and rebalancing", async () => {
    const perSlot = (replicas: number) =>
      withVolumes({ volumes: ["data-{{.Task.Slot}}"], replicas });
    await cluster.start().deploy("db", perSlot(4));
    const before = cluster.running("db");
    assert.equal(new Set(before.map((one) => one.split(":")[1])).size, 4);
    await cluster.deploy("crowd", crowd);
    for (const replicas of [2, 0, 4]) {
      assert.deepEqual(await cluster.deploy("db", perSlot(replicas)), []);
      assert.deepEqual(cluster.running("db"), before.slice(0, replicas));
    }
    cluster.addNode("n4");
    await cluster.control.rebalanceService({ ref: "db" });
    await cluster.settle();
    assert.deepEqual(cluster.running("db"), before);
    assert.equal(cluster.view.byName("service", "db")?.rebalancing, false);
  });

  it("lets the slots of a split volume prefer their nodes, and warns once", async () => {
    for (const node of ["n1", "n2"]) await cluster.addCopy(node, "data");
    const warnings = await cluster.start().deploy("db", withVolumes({ replicas: 2 }));
    assert.match(warnings.join(), /several replicas/);
    await cluster.deploy("crowd", crowd);
    assert.deepEqual(await cluster.deploy("db", withVolumes({ replicas: 2, image: "db:2" })), []);
    assert.deepEqual(cluster.running("db"), ["n1:1", "n2:2"]);
    await setState("n1", "DOWN");
    assert.deepEqual(cluster.running("db"), ["n3:3", "n2:2"]);
  });

  it("warns of start-first with a writable volume, and stays on the node", async () => {
    await deployDb();
    const more = { update: { order: "START_FIRST", parallelism: 1 } } as const;
    const warnings = await cluster.deploy("db", withVolumes({ image: "db:2", more }));
    assert.match(warnings.join(), /two tasks will write to volume data at once/);
    assert.deepEqual(cluster.running("db"), ["n1:1"]);
  });

  const untracked: Record<string, () => Promise<unknown>> = {
    "a mount with the label cache": () => deployDb({ labels: { "skep.volume": "cache" } }),
    "a volume with the label cache": async () => {
      await cluster.addCopy("n1", "data", { labels: { "skep.volume": "cache" } });
      await deployDb();
    },
    "a volume that was created with a device": async () => {
      await cluster.addCopy("n3", "data", { state: "COPY_EXTERNAL" });
      await deployDb();
    },
    "a name that depends on the node": () => deployDb({ volumes: ["data-{{.Node.ID}}"] }),
  };
  for (const [name, deploy] of Object.entries(untracked)) {
    it(`does not wait for ${name}`, async () => {
      await deploy();
      await setState("n1", "DOWN");
      assert.match(cluster.running("db").join(), /^n2/);
      assert.equal(cluster.view.count("volume"), 0);
    });
  }

  describe("with data from before", () => {
    it("takes the node of a running task as the home", async () => {
      for (const id of ["n1", "n2", "n3"]) await cluster.addCopy(id, "data");
      const spec = aServiceSpec({ ...withVolumes(), annotations: { name: "db" } });
      cluster.memory.seed("service", aService({ spec }));
      cluster.memory.seed(
        "task",
        aTask({ spec: spec.task, nodeId: "n3", serviceAnnotations: spec.annotations }),
      );
      await cluster.start().deploy("db", withVolumes({ image: "db:2" }));
      assert.deepEqual(cluster.running("db"), ["n3:3"]);
      const { volumes } = await cluster.control.listVolumes({ ref: "data" });
      assert.deepEqual(
        volumes.map(({ otherCopies }) => otherCopies.map(({ hostname }) => hostname)),
        [["n1", "n2"]],
      );
    });

    it("takes the only copy that has data", async () => {
      await cluster.addCopy("n1", "data", { isEmpty: true });
      await cluster.addCopy("n3", "data");
      await deployDb();
      assert.deepEqual(cluster.running("db"), ["n3:2"]);
    });

    it("waits for the upgrade of a node that may have a copy", async () => {
      await cluster.addCopy("n1", "data");
      cluster.memory.seed("node", aNode({ id: "old", status: { state: "DOWN" } }));
      assert.match(
        (await cluster.start().deploy("db", withVolumes({ replicas: 0 }))).join(),
        /host1 are not known yet/,
      );
      await cluster.deploy("db", withVolumes());
      assert.match(
        await cluster.errors("db"),
        /volume data may be on host1, whose volumes are not known yet/,
      );
      await cluster.memory.store.update((tx) => tx.remove("node", "old"));
      await cluster.settle();
      assert.deepEqual(cluster.running("db"), ["n1:1"]);
    });

    it("lets the user choose between several copies", async () => {
      for (const id of ["n2", "n3"]) await cluster.addCopy(id, "data");
      await deployDb();
      assert.match(
        await cluster.errors("db"),
        /different copies on n2, n3.*skep volume use data NODE/,
      );
      await cluster.control.useVolume({ ref: "data", node: "n3", copy: "", empty: false });
      await cluster.settle();
      assert.deepEqual(cluster.running("db"), ["n3:2"]);
    });
  });
});
