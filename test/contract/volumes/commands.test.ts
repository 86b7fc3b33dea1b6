import assert from "node:assert/strict";
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { systemClock } from "../../../src/base/clock.ts";
import { mount, unmount } from "../../../src/base/kernel/linux.ts";
import { silentLogger } from "../../../src/base/log.ts";
import { clearVolumeCommands } from "../../../src/platform/storage/worker/commands/copy-reconciler.ts";
import { whileUnsealed } from "../../../src/worker/volumes/copies/while-unsealed.ts";
import { until } from "../../support/until.ts";
import { anOrder, aVolumeTask, VolumeNode } from "../../support/volumes/volume-node.ts";

describe("a node that follows orders for volumes", () => {
  let node: VolumeNode;
  let old: string;
  beforeEach(async () => {
    node = new VolumeNode();
    await node.start();
    old = await node.fillData("old");
  });
  afterEach(() => node.close());

  const path = (...parts: string[]) => join(node.root, ...parts);
  const activateNew = anOrder({ home: { copyId: "new", activate: true } });
  const sendOld = () =>
    anOrder({ home: { copyId: old }, send: { copyId: old, stage: "STAGE_FINAL" } });
  const untilTrashIsEmpty = () =>
    until("an empty trash", 20_000, () => readdirSync(path(".trash")).length === 0);

  it("activates a copy, and keeps the one before it, once its container has exited", async () => {
    node.agent.follow([]);
    await node.runTask(aVolumeTask("t1"));
    await node.receive("new", "new");
    node.agent.follow([activateNew]);
    await node.look(2);
    assert.equal(node.rowsIn("data"), "old");
    await node.exit("t1");
    await node.untilReported("data new COPY_ACTIVE", `data ${old} COPY_ASIDE`);
    assert.deepEqual([node.rowsIn("data"), node.rowsIn(`.copies/${old}`)], ["new", "old"]);
  });

  it("takes a set-aside copy back, without its seal", async () => {
    node.agent.follow([sendOld()]);
    await until("the seal", 20_000, () => node.agent.isQuiesced(old));
    node.agent.follow([anOrder({ setAsideCopyIds: [old] })]);
    await node.untilReported(`data ${old} COPY_ASIDE`);
    assert.deepEqual(await node.volumes.list(), []);
    node.agent.follow([anOrder({ home: { copyId: old, activate: true } })]);
    await node.untilReported(`data ${old} COPY_ACTIVE`);
    await node.runStandalone("shell");
    assert.equal(node.rowsIn("data"), "old");
  });

  it("interrupts an upload for the last pass, which waits for it, and refuses the next", async () => {
    let [isInterrupted, end] = [false, () => {}];
    const upload = () =>
      whileUnsealed(node.agent.copies, ["other", "data"], {
        write: () => new Promise((resolve) => (end = resolve)),
        interrupt: () => (isInterrupted = true),
      });
    const begun = upload();
    node.agent.follow([sendOld()]);
    await until("the interruption", 20_000, () => isInterrupted);
    assert.equal(node.agent.isQuiesced(old), false);
    end();
    await assert.rejects(begun, /volume data is being moved or replaced/);
    assert.equal(node.agent.isQuiesced(old), true);
    await assert.rejects(upload(), /volume data is being moved or replaced/);
  });

  it("discards copies, but not while a transfer or backup holds them", async () => {
    await node.receive("new", "new");
    const release = node.agent.copies.hold(old);
    node.agent.follow([anOrder({ discardCopyIds: [old, "new"] })]);
    await node.untilReported(`data ${old} COPY_ACTIVE`);
    await assert.rejects(node.volumes.remove("data"), /being moved or backed up/);
    release();
    await node.untilReported();
    assert.deepEqual(node.agent.inventory()?.removedCopyIds, ["new", old]);
    await untilTrashIsEmpty();
  });

  it("deletes an unfinished copy only when complete orders lack it, and a complete one never", async () => {
    await node.agent.copies.createIncoming({ id: "half", name: "data", labels: {} });
    await node.receive("new", "new");
    await node.start();
    const kept = [`data ${old} COPY_ACTIVE`, "data new COPY_ASIDE"];
    await node.look(2);
    node.agent.follow([anOrder({ receive: { copyId: "half" } })]);
    await node.look(2);
    await node.untilReported(...kept, "data half COPY_INCOMING");
    node.agent.follow([]);
    await node.untilReported(...kept);
  });

  it("refuses an id that is a path", async () => {
    const wanted = { id: "../data", name: "data", labels: {} };
    await assert.rejects(node.agent.copies.createIncoming(wanted), { code: "INVALID_ARGUMENT" });
  });

  it("keeps a seal over a restart, until orders lack it or the node leaves", async () => {
    for (const lift of [
      () => node.agent.follow([]),
      () => clearVolumeCommands(node.volumes, { clock: systemClock, log: silentLogger }),
    ]) {
      node.agent.follow([sendOld()]);
      await until("the seal", 20_000, () => node.agent.isQuiesced(old));
      await node.start();
      await node.look(2);
      await assert.rejects(node.runStandalone("shell"), /data: no container may start with it/);
      await lift();
      await until("no seal", 20_000, () => !node.agent.isQuiesced(old));
      await node.runStandalone("shell");
      await node.exit("shell");
    }
  });

  describe("after a crash", () => {
    it("in a deletion, has no copy and knows that it was removed", async () => {
      renameSync(path("data"), path(".trash", `${old}.x`));
      await node.start();
      assert.deepEqual([node.reported(), node.agent.inventory()?.removedCopyIds], [[], [old]]);
      await untilTrashIsEmpty();
      await node.start();
      assert.deepEqual(node.agent.inventory()?.removedCopyIds, [old]);
    });

    it("in the creation of copies, has none of them, and can create them again", async () => {
      mkdirSync(path(".copies", "new", "_data"), { recursive: true });
      writeFileSync(path(".copies", "new", "incoming"), "");
      mkdirSync(path("other", "_data"), { recursive: true });
      await node.start();
      assert.deepEqual(node.reported(), [`data ${old} COPY_ACTIVE`]);
      assert.deepEqual(readdirSync(path(".copies")), []);
      await node.receive("new", "new");
      assert.ok((await node.volumes.ensure("other")).copyId);
    });

    it("between setting aside and activating, goes on", async () => {
      await node.receive("new", "new");
      renameSync(path("data"), path(".copies", old));
      await node.start();
      node.agent.follow([activateNew]);
      await node.untilReported("data new COPY_ACTIVE", `data ${old} COPY_ASIDE`);
    });

    for (const lost of ["_data", "volume.json"]) {
      it(`that left a volume without ${lost}, activates a copy, and deletes no data`, async () => {
        await node.receive("new", "new");
        rmSync(path("data", lost), { recursive: true });
        await node.start();
        node.agent.follow([activateNew]);
        await node.untilReported("data new COPY_ACTIVE");
        await node.start();
        assert.equal(existsSync(path(".copies/before-new/_data/rows")), lost !== "_data");
      });
    }
  });

  it("seals, sets aside and deletes on a full disk", async function () {
    if (process.getuid?.() !== 0) this.skip();
    mount("tmpfs", node.root, "tmpfs", 0, "size=256k");
    try {
      await node.start();
      old = await node.fillData("old");
      const fill = () => writeFileSync(path("data/_data/big"), Buffer.alloc(1 << 20));
      assert.throws(fill, { code: "ENOSPC" });
      node.agent.follow([sendOld()]);
      await until("the seal", 20_000, () => node.agent.isQuiesced(old));
      node.agent.follow([anOrder({ setAsideCopyIds: [old] })]);
      await node.untilReported(`data ${old} COPY_ASIDE`);
      node.agent.follow([anOrder({ discardCopyIds: [old] })]);
      await node.untilReported();
      await untilTrashIsEmpty();
      await node.start();
      assert.deepEqual(node.agent.inventory()?.removedCopyIds, [old]);
    } finally {
      await node.agent.stop();
      unmount(node.root);
    }
  });
});
