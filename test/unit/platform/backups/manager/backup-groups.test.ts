import assert from "node:assert/strict";
import { must } from "../../../../../src/base/assert.ts";
import { silentLogger } from "../../../../../src/base/log.ts";
import type { MountInput } from "../../../../../src/gen/skep/Mount.ts";
import { takeOver } from "../../../../../src/manager/recovery/take-over.ts";
import { backupReconciler } from "../../../../../src/platform/backups/manager/backup-reconciler.ts";
import { ReconcileLoop } from "../../../../../src/store/reconcile-loop.ts";
import { aCluster } from "../../../../support/fakes/builders.ts";
import { seededRandom } from "../../../../support/seeded-random.ts";
import { VolumeCluster, withVolumes } from "../../../../support/volumes/volume-cluster.ts";

describe("the leader's loops with backups", () => {
  let cluster: VolumeCluster;
  let loop: ReconcileLoop;
  const mount = (source: string, more: MountInput = {}): MountInput => ({
    type: "VOLUME",
    source,
    target: `/${source}`,
    ...more,
  });
  const deploy = (...mounts: MountInput[]) =>
    cluster.deploy("db", {
      replicated: { replicas: 1 },
      task: { container: { image: "db", mounts } },
    });
  const runOf = (id: string) => cluster.view.get("volume", id)?.backups?.run;
  const running = () => ["data", "wal"].filter(runOf);
  const saved = (ref: string) => ({ ref, snapshotId: "a".repeat(64), diskBytes: 1 });
  const restore = async (companions: string[], alone = false) => {
    const request = { ...saved("data"), companions: companions.map(saved), node: "", alone };
    return (await cluster.control.restoreVolume(request)).volumeIds;
  };
  const backUp = async (ref: string) => {
    await cluster.control.backUpVolume({ ref });
    await cluster.settle(1_000);
  };
  const fail = async (...ids: string[]) => {
    const runs = ids.map((id) => must(runOf(id), id));
    const rest = { phase: "BACKUP_COPYING", doneBytes: 0, totalBytes: 0, result: null } as const;
    const backups = runs.map(({ id }) => ({ id, ...rest, failure: "no room" }));
    await cluster.changeInventory(runs[0]?.nodeId ?? "", () => ({ backups }));
    await cluster.settle(1_000);
  };

  beforeEach(async () => {
    cluster = new VolumeCluster();
    const { repository } = aCluster({ repository: { id: "r", spec: { location: "/r" } } });
    await cluster.memory.store.update((tx) => {
      if (repository) tx.update("cluster", { ...must(tx.cluster(), "the cluster"), repository });
    });
    const deps = { ...cluster.start().memory, random: seededRandom(2), log: silentLogger };
    loop = new ReconcileLoop(backupReconciler, deps);
    loop.start();
  });
  afterEach(() => Promise.all([loop.stop(), cluster.stop()]));

  const off = { volume: { labels: { "skep.backup": "off" } } };
  const seconds: [name: string, more: MountInput, want: string[]][] = [
    ["save and restore the volumes that a task writes together", {}, ["data", "wal"]],
    ["leave out one that it only reads", { readOnly: true }, ["data"]],
    ["leave out one whose backups are off", off, ["data"]],
  ];
  for (const [name, more, want] of seconds) {
    it(name, async () => {
      await deploy(mount("data"), mount("wal", more));
      await backUp("data");
      assert.deepEqual(running(), want);
      assert.deepEqual(runOf("data")?.group?.volumeIds ?? ["data"], want);
      assert.deepEqual(await restore(want.slice(1)), want);
    });
  }

  it("begin the rest of a group again when one of its backups has ended", async () => {
    await deploy(mount("data"), mount("wal"));
    await backUp("data");
    const before = runOf("data")?.group?.id;
    await fail("wal");
    assert.notEqual(runOf("data")?.group?.id, before);
    assert.deepEqual(running(), ["data", "wal"]);
  });

  it("restore one of two volumes only if the user insists", async () => {
    await deploy(mount("data"), mount("wal"));
    await assert.rejects(restore([]), /together with volume wal.*--alone/);
    assert.deepEqual(await restore([], true), ["data"]);
  });

  it("restore both after their service was removed, but not one that another service has now", async () => {
    await deploy(mount("data"), mount("wal"), mount("other"));
    await cluster.control.removeService({ ref: "db" });
    await cluster.deploy("new", withVolumes({ volumes: ["other"] }));
    assert.deepEqual(await restore(["wal", "other"]), ["data", "wal"]);
  });

  const undoings: [
    name: string,
    alone: boolean,
    meanwhile: () => Promise<unknown>,
    want: string[],
  ][] = [
    ["undo a restore for all its volumes", false, async () => {}, ["data", "wal"]],
    ["undo it for one volume if the user insists", true, async () => {}, ["data"]],
    [
      "undo it for all after their service was removed",
      false,
      () => cluster.control.removeService({ ref: "db" }),
      ["data", "wal"],
    ],
    [
      "leave a volume restored that the task no longer writes",
      false,
      () => deploy(mount("data")),
      ["data"],
    ],
  ];
  for (const [name, alone, meanwhile, want] of undoings) {
    it(name, async () => {
      await deploy(mount("data"), mount("wal"), mount("cache", off));
      const homeOf = (id: string) => must(cluster.view.get("volume", id)?.home, id);
      const before = new Map(["data", "wal", "cache"].map((id) => [id, homeOf(id).copyId]));
      const request = {
        ref: "data",
        node: homeOf("data").nodeId,
        copy: homeOf("data").copyId,
        empty: false,
        alone,
      };
      await cluster.control.useVolume({ ...request, ref: "cache", copy: "", empty: true });
      await cluster.settle(20_000);
      await restore(["wal"]);
      await cluster.settle(20_000);
      await meanwhile();
      await cluster.settle(20_000);
      const { transferId } = await cluster.control.useVolume(request);
      assert.equal((await cluster.control.useVolume(request)).transferId, transferId);
      await cluster.settle(20_000);
      assert.deepEqual(
        [...before.keys()].filter((id) => homeOf(id).copyId === before.get(id)),
        want,
      );
    });
  }

  it("try a scheduled backup again 30 s after a failure", async () => {
    await deploy(mount("data", { volume: { labels: { "skep.backup": "@yearly" } } }));
    await backUp("data");
    await fail("data");
    await cluster.settle(25_000);
    assert.deepEqual(running(), []);
    await cluster.settle(6_000);
    assert.deepEqual(running(), ["data"]);
  });

  describe("in a swarm whose backup is older than a volume's first task", () => {
    beforeEach(async () => {
      await cluster.deploy("db", withVolumes({ constraints: ["node.id==n4"] }));
      const survivor = { nodeId: "new", raftId: 7, address: "new:2377", certificatePem: "" };
      await cluster.memory.store.update((tx) => {
        takeOver(tx, survivor);
        const { description } = must(tx.get("node", "n1"), "n1");
        const node = must(tx.get("node", "new"), "the manager");
        tx.update("node", { ...node, description });
      });
      cluster.addNode("n4");
      await cluster.deploy("db", withVolumes({ constraints: ["node.id==n4"], image: "db:2" }));
    });

    const ways: Record<string, () => Promise<unknown>> = {
      "it is restored": () => restore([]),
      "the user wants it empty": () =>
        cluster.control.useVolume({ ref: "data", node: "n4", empty: true, copy: "" }),
      "an old node brings its copy": () => cluster.addCopy("n4", "data"),
    };
    for (const [name, way] of Object.entries(ways)) {
      it(`let the task wait until ${name}`, async () => {
        assert.deepEqual(cluster.running("db"), []);
        assert.match(await cluster.errors("db"), /may have got data.*volume restore data.*--empty/);
        await way();
        await cluster.settle(20_000);
        assert.match(cluster.running("db").join(), /^n4:/);
        assert.equal(cluster.view.get("volume", "data")?.mayHaveBackup, false);
      });
    }
  });
});
