import assert from "node:assert/strict";
import { stackLabel } from "../../../../../../src/api/syntax/stack-label.ts";
import { must } from "../../../../../../src/base/assert.ts";
import type { MountInput } from "../../../../../../src/gen/skep/Mount.ts";
import { findProblems } from "../../../../../../src/platform/problems/manager/detection/find-problems.ts";
import { linkedVolumesOf } from "../../../../../../src/platform/storage/manager/volumes/linked-volumes.ts";
import { VolumeCluster } from "../../../../../support/volumes/volume-cluster.ts";

describe("the labels of backups on mounts", () => {
  let cluster: VolumeCluster;
  const mount = (source: string, labels = {}): MountInput => ({
    type: "VOLUME",
    source,
    target: `/v${source}`,
    volume: { labels },
  });
  const deploy = (stack: string, ...mounts: MountInput[]) =>
    cluster.deploy(`${stack}_app`, {
      annotations: { labels: { [stackLabel]: stack } },
      replicated: { replicas: 1 },
      task: { container: { image: "app", mounts } },
    });
  const volume = (id: string) => must(cluster.view.get("volume", id), id);
  const savedWith = (id: string) =>
    linkedVolumesOf(cluster.view, volume(id), "written").map((one) => one.id);
  const problems = () =>
    [...findProblems(cluster.view, 0)]
      .flat()
      .flatMap(({ kind, text }) => (kind === "backup" ? text : []));
  const shop = { [stackLabel]: "shop" };
  const daily = { ...shop, "skep.backup": "@daily", "skep.backup.keep": "30" };
  const hasty = { "skep.backup": "* * * * *", "skep.backup.keep": "1" };

  beforeEach(() => {
    cluster = new VolumeCluster().start();
  });
  afterEach(() => cluster.stop());

  for (const labels of [hasty, { "skep.backup": "off" }]) {
    it(`are the owner's despite a guest with ${JSON.stringify(labels)}, also while only the guest mounts it`, async () => {
      await deploy("shop", mount("data", daily));
      assert.match((await deploy("guest", mount("data", labels))).join(), /data has another owner/);
      assert.deepEqual(volume("data").labels, daily);
      await deploy("shop");
      assert.deepEqual(volume("data").labels, daily);
    });
  }

  it("of a guest never expire what the owner has saved by hand", async () => {
    await deploy("shop", mount("data", shop));
    await deploy("guest", mount("data", hasty));
    assert.equal(volume("data").labels["skep.backup.keep"], undefined);
  });

  it("of a guest's own volume do not draw the owner's into its backups", async () => {
    await deploy("shop", mount("data", daily), mount("wal", daily));
    await deploy("guest", mount("data"), mount("guest_own", hasty));
    assert.deepEqual([savedWith("guest_own"), savedWith("data")], [[], ["wal"]]);
    await deploy("shop");
    await deploy("guest", mount("data"), mount("wal"), mount("guest_own", hasty));
    assert.deepEqual([savedWith("guest_own"), savedWith("data")], [[], ["wal"]]);
  });

  it("are those of a stack that declares a volume which its owner has left", async () => {
    await deploy("shop", mount("data", daily));
    await deploy("shop");
    await deploy("store", mount("data", { ...hasty, [stackLabel]: "store" }));
    assert.deepEqual(volume("data").labels, { ...hasty, [stackLabel]: "store" });
  });

  it("are a problem at once without a repository", async () => {
    await deploy("shop", mount("data", daily));
    assert.match(problems().join(), /^the backup of volume data cannot be made: .*no repository/);
  });

  for (const source of ["", "data-{{.Node.ID}}"]) {
    it(`are a problem on the volume "${source}", which is never backed up, until they say off`, async () => {
      await deploy("shop", { ...mount(source, daily), target: "/data" });
      assert.match(problems().join(), /^service shop_app: volume .* is not backed up/);
      await deploy("shop", { ...mount(source, { "skep.backup": "off" }), target: "/data" });
      assert.deepEqual(problems(), []);
    });
  }
});
