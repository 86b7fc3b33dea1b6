import assert from "node:assert/strict";
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { systemClock } from "../../../src/base/clock.ts";
import { errorMessage } from "../../../src/base/errors.ts";
import { silentLogger } from "../../../src/base/log.ts";
import { clearVolumeCommands } from "../../../src/platform/storage/worker/commands/copy-reconciler.ts";
import { until } from "../../support/until.ts";
import { anOrder, aVolumeTask, VolumeNode } from "../../support/volumes/volume-node.ts";

describe("the guards of a node's volumes", () => {
  let node: VolumeNode;
  let id: string;
  beforeEach(async () => {
    node = new VolumeNode();
    await node.start();
    id = await node.fillData("rows");
  });
  afterEach(() => node.close());

  const [one, two] = [aVolumeTask("t1"), aVolumeTask("t2")];
  const home = (copyId = id) => anOrder({ home: { copyId, neededBy: ["db"] } });
  const sending = () => anOrder({ ...home(), send: { copyId: id, stage: "STAGE_FINAL" } });

  /** Returns a function that tells "waits", "done" or the error. */
  function watch(step: Promise<void>): () => string {
    let outcome = "waits";
    const end = (text: string) => {
      outcome = text;
    };
    step.then(() => "done", errorMessage).then(end, end);
    return () => outcome;
  }

  /** Checks that the step waits for longer than a task's patience, and ends without an error after `release`. */
  async function waitsFor(step: Promise<void>, release: () => unknown): Promise<void> {
    const outcome = watch(step);
    await node.look(10);
    assert.equal(outcome(), "waits");
    await release();
    await step;
  }

  async function rejection(step: Promise<void>): Promise<string> {
    const outcome = watch(step);
    await node.untilLater("the rejection", () => outcome() !== "waits");
    return outcome();
  }

  describe("let a task", () => {
    it("wait for complete orders after a restart, to prepare and to start", async () => {
      await waitsFor(node.prepareTask(one), () => node.agent.follow([home()]));
      await node.start();
      await waitsFor(node.startTask(one), () => node.agent.follow([home()]));
    });

    it("create the first copy", async () => {
      await node.volumes.remove("data");
      node.agent.follow([home("")]);
      await node.runTask(one);
      assert.equal((await node.volumes.list()).length, 1);
    });

    it("never create a volume in place of its data", async () => {
      rmSync(join(node.root, "data"), { recursive: true });
      node.agent.follow([home()]);
      assert.match(await rejection(node.prepareTask(one)), /^volume data: its data .* is missing/);
      assert.equal(existsSync(join(node.root, "data")), false);
    });

    it("neither prepare nor start with another copy", async () => {
      node.agent.follow([home()]);
      await node.prepareTask(one);
      node.agent.follow([home("other")]);
      assert.match(await rejection(node.startTask(one)), /copy other\) is not the volume/);
      assert.match(await rejection(node.prepareTask(two)), /copy other\) is not the volume/);
    });

    it("have the copy that is just being activated", async () => {
      await node.receive("new", "new");
      node.agent.follow([anOrder({ home: { copyId: "new", activate: true } })]);
      await node.runTask(one);
      assert.equal(node.rowsIn("data"), "new");
    });

    it("wait at a seal without holding up the move, and start if that is undone", async () => {
      node.agent.follow([home()]);
      await node.runTask(one);
      await node.prepareTask(two);
      node.agent.follow([sending()]);
      await waitsFor(node.startTask(two), async () => {
        assert.equal(node.agent.isQuiesced(id), false);
        await node.exit("t1");
        await until("a quiet copy", 20_000, () => node.agent.isQuiesced(id));
        node.agent.follow([home()]);
      });
    });

    it("not start on the copy that a move has left behind", async () => {
      node.agent.follow([home()]);
      await node.prepareTask(one);
      node.agent.follow([anOrder({ setAsideCopyIds: [id] })]);
      assert.match(await rejection(node.startTask(one)), /out of date/);
      await node.exit("t1");
      await node.untilReported(`data ${id} COPY_ASIDE`);
    });

    it("wait for a writer that is stopping, but not for one that stays, nor to read", async () => {
      node.agent.follow([home()]);
      await node.runTask(one);
      await node.runTask(aVolumeTask("start-first"));
      node.tasks.set("t1", { task: one, isStopping: true });
      await node.runTask(aVolumeTask("reader", true));
      await node.prepareTask(two);
      await waitsFor(node.startTask(two), () => node.exit("t1"));
    });

    it("fill an empty volume only at its start while its predecessor runs", async () => {
      const data = join(node.root, "data", "_data");
      rmSync(join(data, "rows"));
      node.agent.follow([home()]);
      await node.runTask(one);
      mkdirSync(join(node.layer, "data"));
      writeFileSync(join(node.layer, "data", "seed"), "");
      await node.prepareTask(two);
      assert.deepEqual(readdirSync(data), []);
      await node.exit("t1");
      await node.startTask(two);
      assert.deepEqual(readdirSync(data), ["seed"]);
    });
  });

  describe("keep a stopped container whose volume was set aside", () => {
    beforeEach(async () => {
      await node.runStandalone("shell");
      await node.exit("shell");
      node.agent.follow([anOrder({ setAsideCopyIds: [id] })]);
      await node.untilReported(`data ${id} COPY_ASIDE`);
    });

    it("from starting, until the user creates the volume", async () => {
      await assert.rejects(node.runStandalone("shell"), /moved away.*skep volume create data/);
      assert.deepEqual(await node.volumes.list(), []);
      await node.volumes.ensure("data");
      await node.runStandalone("shell");
    });

    it("from starting on the empty one that another container has made", async () => {
      await node.runTask(one);
      await assert.rejects(node.runStandalone("shell"), /moved away or deleted/);
    });
  });

  it("do not remove a home that services need, also by force and without a leader", async () => {
    node.agent.follow([anOrder({ home: { copyId: id, neededBy: ["db", "report"] } })]);
    await assert.rejects(node.volumes.remove("data", true), /data of services db, report/);
    await node.volumes.homes.flush();
    await node.start();
    await assert.rejects(node.volumes.remove("data", true), { code: "FAILED_PRECONDITION" });
    node.agent.follow([anOrder({ home: { copyId: id } })]);
    await node.volumes.remove("data");
  });

  it("remove no volume while the list of homes is unreadable, until the leader sends it", async () => {
    node.agent.follow([home()]);
    await node.volumes.homes.flush();
    writeFileSync(join(node.volumes.copies.root, ".homes.json"), "[{");
    // The second start shows that an empty list has not replaced the file.
    for (const _ of [1, 2]) {
      await node.start();
      await assert.rejects(node.volumes.remove("data", true), /has reached the leader/);
    }
    node.agent.follow([]);
    await node.volumes.remove("data");
  });

  it("remove a former home after the node has left its swarm", async () => {
    node.agent.follow([home()]);
    await clearVolumeCommands(node.volumes, { clock: systemClock, log: silentLogger });
    await node.start();
    await node.volumes.remove("data");
  });

  it("refuse an unknown policy, and one that an existing volume cannot take", async () => {
    const create = (name: string, policy: string) =>
      node.volumes.ensure(name, { labels: { "skep.volume": policy } });
    await assert.rejects(create("other", "folow"), /must be follow, stay or cache/);
    await assert.rejects(create("data", "stay"), /exists with skep.volume=follow/);
    assert.deepEqual(await node.volumes.list(), [await create("data", "follow")]);
  });
});
