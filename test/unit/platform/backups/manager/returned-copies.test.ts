import assert from "node:assert/strict";
import { must } from "../../../../../src/base/assert.ts";
import type { ComparisonOutcome } from "../../../../../src/gen/skep/ComparisonOutcome.ts";
import type { MountInput } from "../../../../../src/gen/skep/Mount.ts";
import { confirmedMs } from "../../../../../src/model/agreed-time.ts";
import { toTimestamp } from "../../../../../src/model/time.ts";
import { inventoryOf } from "../../../../../src/model/volumes/copies.ts";
import { replacedCopyProblems } from "../../../../../src/platform/problems/manager/detection/returned-copies.ts";
import {
  oldCopyRetentionMs,
  refreshVolume,
} from "../../../../../src/platform/storage/manager/volumes/refresh-volume.ts";
import { planExpiry } from "../../../../../src/platform/storage/manager/volumes/remove-volumes.ts";
import { volumeCommandFor } from "../../../../../src/platform/wiring/manager/volume-commands.ts";
import { aCluster } from "../../../../support/fakes/builders.ts";
import {
  VolumeCluster,
  withState,
  withVolumes,
} from "../../../../support/volumes/volume-cluster.ts";

describe("in a swarm with a repository", () => {
  let cluster: VolumeCluster;
  const backupMs = 1_000_000;
  const volume = (id = "data") => must(cluster.view.get("volume", id), id);
  const restore = (ref: string, node = "", diskBytes = 1) =>
    cluster.control.restoreVolume({
      ...{ ref, node, diskBytes, snapshotId: "a".repeat(64), companions: [], alone: false },
      backupAt: toTimestamp(backupMs),
    });
  /** Restores "data" on another node, and returns its former home. */
  const replace = async ({ isNodeDown }: { isNodeDown: boolean }) => {
    await cluster.deploy("db", withVolumes());
    const home = must(volume().home, "the home");
    if (isNodeDown) await cluster.changeNode(home.nodeId, withState("DOWN"));
    await restore("data");
    await cluster.settle(20_000);
    await cluster.changeNode(home.nodeId, withState("READY_NODE"));
    await cluster.settle();
    return home;
  };

  beforeEach(async () => {
    cluster = new VolumeCluster();
    const { repository } = aCluster({ repository: { id: "r", spec: { location: "/r" } } });
    await cluster.memory.store.update((tx) => {
      if (repository) tx.update("cluster", { ...must(tx.cluster(), "the cluster"), repository });
    });
    cluster.start();
  });
  afterEach(() => cluster.stop());

  const returns = [
    { name: "that differs", outcome: "COMPARISON_DIFFERENT", want: { named: 1, pruned: 0 } },
    { name: "that is equal", outcome: "COMPARISON_EQUAL", want: { named: 0, pruned: 1 } },
    {
      name: "whose backup is gone",
      outcome: "COMPARISON_IMPOSSIBLE",
      want: { named: 1, pruned: 0 },
    },
    { name: "with only old file times", want: { named: 1, pruned: 0 } },
    { name: "after a rollback", isNodeDown: false, want: { named: 0, pruned: 1 } },
  ] as {
    name: string;
    isNodeDown?: boolean;
    outcome?: ComparisonOutcome;
    want: { named: number; pruned: number };
  }[];
  for (const { name, isNodeDown = true, outcome, want } of returns) {
    it(`a replaced copy ${name} is named ${want.named} and pruned ${want.pruned} times`, async () => {
      const { nodeId } = await replace({ isNodeDown });
      const command = () => volumeCommandFor(cluster.view, "data", nodeId);
      const compare = command()?.compare;
      assert.equal(Boolean(compare), isNodeDown);
      for (const comparisons of [compare && outcome ? [{ ...compare, outcome }] : [], []]) {
        await cluster.changeInventory(nodeId, ({ copies }) => ({
          copies: copies.map((copy) => ({ ...copy, writtenAt: toTimestamp(backupMs - 1) })),
          compared: { comparisons },
        }));
        await cluster.settle(1_000);
      }
      assert.equal(Boolean(command()?.repository), isNodeDown && !outcome);
      await cluster.control.removeService({ ref: "db" });
      await cluster.settle();
      const named = replacedCopyProblems(cluster.view, volume(), 0).length;
      const { copies, skipped } = await cluster.control.pruneVolumes({ all: false, dryRun: true });
      assert.deepEqual({ named, pruned: copies.length }, want);
      assert.equal(skipped.length, 1 - want.pruned);
      const all = await cluster.control.pruneVolumes({ all: true, dryRun: true });
      assert.equal(all.copies.length, 2 * want.pruned);
    });
  }

  it("an expiry of the volume spares a copy from before a failover", async () => {
    const { copyId } = await replace({ isNodeDown: true });
    await cluster.control.removeService({ ref: "db" });
    await cluster.settle();
    const removal = planExpiry(cluster.view, "data");
    assert.deepEqual(removal.volume.discardedCopyIds, [volume().home?.copyId]);
    await cluster.memory.store.update((tx) => tx.update("volume", removal.volume));
    await cluster.settle();
    assert.deepEqual(await prunedIds(true), []);
    const { copies } = await cluster.control.removeVolume({ ref: "data", copy: copyId });
    assert.equal(copies.length, 1);
  });

  it("a copy stays protected when its node starts once without its disk", async () => {
    const { nodeId, copyId } = await replace({ isNodeDown: true });
    const { copies } = must(inventoryOf(cluster.view.get("node", nodeId)), "the inventory");
    for (const reported of [[], copies]) {
      await cluster.changeInventory(nodeId, () => ({ copies: reported }));
      await cluster.settle(1_000);
    }
    assert.equal((await prunedIds(false)).includes(copyId), false);
  });

  it("a copy is protected if its node is found to be down during the restore", async () => {
    await cluster.deploy("db", withVolumes());
    const { nodeId, copyId } = must(volume().home, "the home");
    cluster.transfers = "stalled";
    await restore("data", "n3");
    await cluster.changeNode(nodeId, withState("DOWN"));
    cluster.transfers = "done";
    await cluster.changeNode("n3", withState("READY_NODE"));
    await cluster.settle(20_000);
    const record = volume().replaced.find((copy) => copy.copyId === copyId);
    assert.equal(record?.failoverKind, "TRANSFER_RESTORE");
  });

  const use = (node: string, copy = "") =>
    cluster.control.useVolume({ ref: "data", node, copy, empty: copy === "" });
  const clone = (copy: string, into: string, ref = "data") =>
    cluster.control.cloneCopy({ ref, copy, into, node: "n3", alone: false });
  const prunedIds = async (all: boolean) =>
    (await cluster.control.pruneVolumes({ all, dryRun: true })).copies.map(({ copyId }) => copyId);

  const empty = () => use("n3");
  const failovers = [
    { name: "an empty volume", start: empty, want: /was started empty/ },
    { name: "an older copy", start: () => use("n3", "older"), want: /switched to another copy/ },
    { name: "a clone", start: () => clone("foreign", "data", "other"), want: /with other data/ },
    { name: "an empty volume, if it is empty too,", start: empty, isEmpty: true },
    { name: "an empty volume, while it was usable,", start: empty, isUsable: true },
  ];
  for (const { name, start, want, isEmpty = false, isUsable } of failovers) {
    it(`a copy replaced by ${name} is ${want ? "named and spared" : "an ordinary one"}`, async () => {
      await cluster.deploy("db", withVolumes());
      const { nodeId, copyId } = must(volume().home, "the home");
      await cluster.addCopy("n3", "data", { id: "older", state: "COPY_ASIDE" });
      await cluster.addCopy("n3", "other", { id: "foreign", state: "COPY_ASIDE" });
      if (!isUsable) await cluster.changeNode(nodeId, withState("DOWN"));
      await start();
      await cluster.settle(20_000);
      await cluster.changeNode(nodeId, withState("READY_NODE"));
      await cluster.changeInventory(nodeId, ({ copies }) => ({
        copies: copies.map((copy) => ({ ...copy, isEmpty })),
      }));
      await cluster.settle();
      assert.match(
        JSON.stringify(replacedCopyProblems(cluster.view, volume(), 0)),
        want ?? /^\[]$/,
      );
      assert.equal((await prunedIds(false)).includes(copyId), want === undefined);
    });
  }

  it("the source of a running clone is not deleted, switched to or expired", async () => {
    await cluster.deploy("db", withVolumes());
    const { nodeId, copyId: copy } = must(volume().home, "the home");
    await cluster.control.moveVolume({ ref: "data", node: "n2" });
    await cluster.settle(20_000);
    await cluster.control.removeService({ ref: "db" });
    await cluster.settle();
    assert.deepEqual(await prunedIds(false), [copy]);
    cluster.transfers = "stalled";
    await clone(copy, "second");
    const busy = /is being restored into volume second/;
    await assert.rejects(cluster.control.removeVolume({ ref: "data", copy }), busy);
    await assert.rejects(cluster.control.removeVolume({ ref: "data", copy: "" }), busy);
    await assert.rejects(use(nodeId, copy), busy);
    assert.deepEqual([await prunedIds(false), await prunedIds(true)], [[], []]);
    const at = toTimestamp(confirmedMs(cluster.view) - oldCopyRetentionMs);
    const expiredIds = () => {
      const replaced = volume().replaced.map((record) => ({ ...record, at }));
      return refreshVolume(cluster.view, { ...volume(), replaced })?.discardedCopyIds;
    };
    assert.deepEqual(expiredIds(), []);
    cluster.transfers = "done";
    await cluster.settle(20_000);
    assert.deepEqual(expiredIds(), [copy]);
  });

  it("a failed restore into a new volume keeps its reason, and leaves no volume", async () => {
    cluster.transfers = "failing";
    const { transferId } = await restore("new");
    await cluster.settle();
    assert.equal(cluster.view.get("volume", "new"), undefined);
    const list = cluster.control.listVolumes;
    await assert.rejects(list({ ref: "new", transferId }), /the disk is full/);
    await assert.rejects(list({ ref: "new" }), /no node has a volume new/);
  });

  it("a node runs two restores of volumes in use, and one of unused volumes", async () => {
    const ids = ["unused1", "unused2", "c", "b", "a"];
    for (const id of ids.slice(2)) await cluster.deploy(id, withVolumes({ volumes: [id] }));
    cluster.transfers = "stalled";
    for (const id of ids) {
      await restore(id, "n1");
      await cluster.settle(200);
    }
    const running = ids.filter((id) => volumeCommandFor(cluster.view, id, "n1")?.receive);
    assert.deepEqual(running, ["unused1", "c", "b"]);
    cluster.transfers = "done";
    await cluster.settle(20_000);
    assert.deepEqual(
      ids.filter((id) => volume(id).home?.nodeId !== "n1"),
      [],
    );
  });

  it("a restore counts the space that earlier ones still need", async () => {
    await restore("first", "n1", 6e11);
    await assert.rejects(restore("second", "n1", 6e11), /n1 has 400GB free/);
  });

  const target = "/var/lib/postgresql/data";
  const named = (labels = {}): MountInput => ({
    type: "VOLUME",
    source: "v",
    target,
    volume: { labels },
  });
  const dumps: MountInput = { type: "BIND", source: "/srv/dumps", target: "/dumps" };
  const databases: [name: string, mounts: MountInput[], want: string[]][] = [
    [
      "in a host path",
      [{ type: "BIND", source: "/srv/db", target }, dumps],
      ["the host path /srv/db"],
    ],
    ["in a volume without a schedule", [named()], []],
    ["in a volume with a schedule", [named({ "skep.backup": "@daily" }), dumps], []],
    ["in a volume whose backups are off", [named({ "skep.backup": "off" })], []],
  ];
  for (const [name, mounts, want] of databases) {
    it(`a database ${name} gets ${want.length} warnings about its backup`, async () => {
      const warnings = await cluster.deploy("db", {
        task: { container: { image: "postgres", mounts } },
      });
      assert.deepEqual(
        warnings.flatMap((text) => /has no backup: its data is in ([^,;]*)/.exec(text)?.[1] ?? []),
        want,
      );
    });
  }
});
