import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import { backupBlocker } from "../../../../../../src/platform/backups/manager/backup-blocker.ts";
import { findProblems } from "../../../../../../src/platform/problems/manager/detection/find-problems.ts";
import { mayAdvance } from "../../../../../../src/platform/storage/worker/commands/generations.ts";
import { findUseBlocker } from "../../../../../../src/platform/storage/worker/commands/use-blocker.ts";
import { volumeCommandFor } from "../../../../../../src/platform/wiring/manager/volume-commands.ts";
import { completeObject } from "../../../../../../src/store/object-codecs.ts";
import { VolumeCluster, withVolumes } from "../../../../../support/volumes/volume-cluster.ts";

describe("a copy that is older than what the cluster has seen", () => {
  let cluster: VolumeCluster;
  const volume = () => must(cluster.view.get("volume", "data"), "the volume");
  const report = async (generation: number) => {
    await cluster.changeInventory("n1", ({ copies }) => ({
      copies: copies.map((copy) => ({ ...copy, generation })),
    }));
    await cluster.settle();
  };
  beforeEach(async () => {
    cluster = new VolumeCluster().start();
    await cluster.deploy("db", withVolumes());
    await report(7);
    await report(5);
  });
  afterEach(() => cluster.stop());

  it("loses its task, which returns with the newer disk", async () => {
    assert.deepEqual(cluster.running("db"), []);
    assert.match(await cluster.errors("db"), /on node n1 is older than.*skep volume use data n1/);
    await report(7);
    assert.deepEqual(cluster.running("db"), ["n1:1"]);
  });

  it("is neither moved nor backed up, and is a problem without a service too", async () => {
    await cluster.control.removeService({ ref: "db" });
    await assert.rejects(cluster.control.moveVolume({ ref: "data", node: "n2" }), /is older/);
    const problems = [...findProblems(cluster.view, 0)].flat();
    assert.match(problems.find(({ object }) => object === "volume")?.text ?? "", /is older/);
    const tx = cluster.memory.store.begin();
    tx.update("cluster", completeObject("cluster", { ...tx.cluster(), repository: {} }));
    assert.match(backupBlocker(tx, volume())?.reason ?? "", /is older/);
  });

  it("counts as other data once the user has accepted it", async () => {
    await cluster.control.useVolume({ ref: "data", node: "n1", copy: "", empty: false });
    await cluster.settle();
    assert.deepEqual(cluster.running("db"), ["n1:1"]);
    assert.notEqual(volume().home?.dataId ?? "copy1", "copy1");
    await report(4);
    assert.deepEqual(cluster.running("db"), []);
  });

  it("is refused by its node, and never catches up", () => {
    const commands = [must(volumeCommandFor(cluster.view, "data", "n1"), "the order")];
    const verdicts = [6, 7, 8].map((generation) => {
      const copy = { id: "copy1", state: "COPY_ACTIVE", isSealed: false, generation } as const;
      return {
        isUsed: !findUseBlocker({ name: "data", service: "db", commands, copy }),
        advances: mayAdvance(commands, copy),
      };
    });
    assert.deepEqual(verdicts, [
      { isUsed: false, advances: false },
      { isUsed: true, advances: true },
      { isUsed: true, advances: false },
    ]);
  });
});
