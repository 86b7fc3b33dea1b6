import assert from "node:assert/strict";
import { stackLabel } from "../../../../../../src/api/syntax/stack-label.ts";
import { must } from "../../../../../../src/base/assert.ts";
import { linkedVolumesOf } from "../../../../../../src/platform/storage/manager/volumes/linked-volumes.ts";
import { volumeCommandFor } from "../../../../../../src/platform/wiring/manager/volume-commands.ts";
import {
  VolumeCluster,
  withSpec,
  withVolumes,
} from "../../../../../support/volumes/volume-cluster.ts";

describe("the place of a volume that another stack mounts", () => {
  let cluster: VolumeCluster;
  let home: string;
  let other: string;
  const homeOf = (id: string) => cluster.view.get("volume", id)?.home?.nodeId ?? "";
  const ownerTasks = () => cluster.tasksOf("bank_db").map(({ id }) => id);
  async function deploy(name: string, volumes: string[], node?: string): Promise<void> {
    const more = { annotations: { labels: { [stackLabel]: name.slice(0, 4) } } };
    await cluster.deploy(
      name,
      withVolumes({ volumes, more, constraints: node ? [`node.id==${node}`] : [] }),
    );
    await cluster.settle(20_000);
  }
  async function drain(): Promise<void> {
    await cluster.changeNode(home, withSpec({ availability: "DRAIN" }));
    await cluster.settle(30_000);
    assert.notEqual(homeOf("bank_data"), home);
  }
  const assertTogether = () => {
    const places = [
      homeOf("blog_data"),
      ...["bank_db", "blog_web"].map(
        (name) => cluster.tasksOf(name).find(({ status }) => status?.state === "RUNNING")?.nodeId,
      ),
    ];
    assert.deepEqual(places, Array(3).fill(homeOf("bank_data")));
  };

  beforeEach(async () => {
    cluster = new VolumeCluster().start();
    await deploy("bank_db", ["bank_data"]);
    home = homeOf("bank_data");
    other = [...cluster.view.all("node")].find(({ id }) => id !== home)?.id ?? "";
  });
  afterEach(() => cluster.stop());

  it("does not follow the guest's constraints", async () => {
    const tasks = ownerTasks();
    await deploy("blog_web", ["bank_data"]);
    await deploy("blog_web", ["bank_data"], other);
    assert.deepEqual([homeOf("bank_data"), ownerTasks()], [home, tasks]);
  });

  it("draws the guest's larger volume to it, which cannot leave", async () => {
    const tasks = ownerTasks();
    await deploy("blog_web", ["blog_data"], other);
    await deploy("blog_web", ["blog_data", "bank_data"]);
    assert.deepEqual([homeOf("bank_data"), ownerTasks()], [home, tasks]);
    assertTogether();
    await assert.rejects(
      cluster.control.moveVolume({ ref: "blog_data", node: other }),
      /volume bank_data of another stack/,
    );
  });

  it("is not held by the guest's constraints", async () => {
    await deploy("blog_web", ["bank_data"], home);
    await drain();
  });

  it("goes to a new service of the owner, although a guest has used it", async () => {
    const labels = { [stackLabel]: "bank" };
    const declared = { volumes: ["bank_data"], labels, more: { annotations: { labels } } };
    await cluster.deploy("bank_db", withVolumes(declared));
    await deploy("blog_web", ["bank_data"]);
    await deploy("bank_db", []);
    await cluster.deploy(
      "bank_new",
      withVolumes({ ...declared, constraints: [`node.id==${other}`] }),
    );
    await cluster.settle(30_000);
    assert.deepEqual(
      cluster.view.volumesNamed("bank_data").map(({ id }) => homeOf(id)),
      [other],
    );
  });

  it("does not make the guest its owner when an administrator's service leaves", async () => {
    const labels = { "skep.backup": "@daily", "skep.backup.keep": "3" };
    await cluster.deploy("db", withVolumes({ labels }));
    await deploy("blog_web", ["data", "blog_data"]);
    await cluster.deploy("db", withVolumes({ volumes: [] }));
    const volume = must(cluster.view.get("volume", "data"), "the volume");
    assert.deepEqual({ ...volume.labels }, labels);
    assert.deepEqual(linkedVolumesOf(cluster.view, volume, "written"), []);
  });

  const modes = {
    job: { replicatedJob: { maxConcurrent: 1, totalCompletions: 1 } },
    "global service": { global: {} },
  };
  for (const [kind, mode] of Object.entries(modes)) {
    it(`is moved and replaced although a guest's ${kind} runs`, async () => {
      const more = { annotations: { labels: { [stackLabel]: "blog" } } };
      const { replicated: _, ...spec } = withVolumes({ volumes: ["bank_data"], more });
      await cluster.deploy("blog_web", { ...spec, ...mode });
      await cluster.control.moveVolume({ ref: "bank_data", node: other });
      await cluster.settle(20_000);
      assert.deepEqual(cluster.running("bank_db"), [`${other}:1`]);
      assert.ok(cluster.running("blog_web").includes(`${other}:1`));
      await cluster.control.useVolume({ ref: "bank_data", node: other, copy: "", empty: true });
      await cluster.settle(20_000);
      assert.deepEqual(cluster.running("bank_db"), [`${other}:0`]);
    });
  }

  it("has its node kill only the guest when tasks do not stop for a move", async () => {
    await deploy("blog_web", ["bank_data"]);
    const taskIds = cluster.tasksOf("blog_web").map(({ id }) => id);
    cluster.stopsTasks = false;
    await cluster.control.moveVolume({ ref: "bank_data", node: other });
    await cluster.settle();
    assert.deepEqual(volumeCommandFor(cluster.view, "bank_data", home)?.eviction, { taskIds });
  });

  it("gets a new task of the owner while a guest is stopping", async () => {
    await deploy("blog_web", ["bank_data"]);
    cluster.stopsTasks = false;
    await cluster.control.removeService({ ref: "blog_web" });
    await deploy("bank_new", ["bank_data"]);
    assert.deepEqual(cluster.running("bank_new"), [`${home}:1`]);
  });

  describe("while no service of the owner names it", () => {
    beforeEach(async () => {
      await deploy("blog_web", ["blog_data", "bank_data"]);
      await deploy("bank_db", []);
    });

    it("does not follow the guest's constraints", async () => {
      await deploy("blog_web", ["blog_data", "bank_data"], other);
      assert.equal(homeOf("bank_data"), home);
      assert.match(await cluster.errors("blog_web"), /belongs to stack bank.*skep volume move/);
      await cluster.control.moveVolume({ ref: "bank_data", node: other });
      await cluster.settle(30_000);
      assert.deepEqual(cluster.running("blog_web"), [`${other}:2:1`]);
    });

    it("is not held by them", async () => {
      await deploy("blog_web", ["blog_data", "bank_data"], home);
      await cluster.control.moveVolume({ ref: "bank_data", node: other });
      await cluster.settle(30_000);
      assert.equal(homeOf("bank_data"), other);
    });

    it("changes in a drain", async () => {
      await drain();
      assert.deepEqual(cluster.running("blog_web"), [`${homeOf("bank_data")}:2:1`]);
    });
  });

  it("is not kept from the node to which a new guest is constrained", async () => {
    const labels = { [stackLabel]: "bank" };
    await cluster.deploy(
      "bank_db",
      withVolumes({ volumes: ["bank_data"], labels, more: { annotations: { labels } } }),
    );
    await deploy("blog_web", ["bank_data"], other);
    await cluster.control.moveVolume({ ref: "bank_data", node: other });
    await cluster.settle(20_000);
    assert.deepEqual(cluster.running("blog_web"), [`${other}:1`]);
  });

  it("changes in a drain, and the guest follows with its volume", async () => {
    await deploy("blog_web", ["blog_data", "bank_data"]);
    await drain();
    assertTogether();
  });

  it("changes together with the guest's if each mounts the other's", async () => {
    await deploy("blog_web", ["blog_data", "bank_data"]);
    await deploy("bank_db", ["blog_data", "bank_data"]);
    await drain();
    assertTogether();
  });
});
