import assert from "node:assert/strict";
import { managedVolumeName } from "../../../src/api/syntax/managed-volume.ts";
import type { ClusterVolumeJson } from "../../../src/api/wire/cluster-volume.ts";
import { must } from "../../../src/base/assert.ts";
import { getJson, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { upgradeStopped } from "../../support/released/change-version.ts";
import { releasedBuild } from "../../support/released/released-build.ts";
import { until } from "../../support/until.ts";

const fileWith = (target: string, more = "") => `
services:
  db:
    image: skep-test
    volumes: ["rows:${target}", ./settings.json:/settings.json, ./unwritten.conf:/unwritten.conf${more}]
    deploy: { update_config: { monitor: 1s }, rollback_config: { monitor: 1s }, restart_policy: { delay: 100ms } }
volumes: { rows: }
`;
const image = {
  cmd: ["sh", "-c", "trap 'exit 0' TERM; sleep 9999 & wait"],
  volumes: ["/db/data", "/unused"],
};
const deploy = "deploy --resolve-image never";
const [ofData, ofFile] = ["/db/data", "/settings.json"].map((path) =>
  managedVolumeName("shop", "db", path),
);
const timeoutMs = 180_000;

// Each case continues with the stack that the previous one left.
describe("a database of 0.4.0 whose volume is mounted above its image's VOLUME", function () {
  this.timeout(600_000);
  let cluster: TestCluster;
  let shop: DeployProject;
  let written = "";

  const container = async () => {
    await cluster.converged("shop_db", 1, { timeoutMs });
    return must((await cluster.containersOf("shop_db"))[0], "a container");
  };
  const untilVolumes = (...names: (string | undefined)[]) =>
    until(`the volumes ${names}`, timeoutMs, async () => {
      const all = await getJson<ClusterVolumeJson[]>(cluster.first, "/swarm/volumes").catch(
        () => [],
      );
      return (
        all.flatMap(({ Name, Users }) => (Users.length > 0 ? Name : [])).join() === names.join()
      );
    });

  // Like RabbitMQ, it has its data under its hostname.
  async function writeAndCheck(word: string): Promise<void> {
    const { daemon, id } = await container();
    const script = `for f in /db/data/$(hostname) /settings.json; do echo ${word} >> $f; cat $f; done`;
    written += `${word}\n`;
    assert.equal(
      (await skep(daemon, "exec", id, "sh", "-c", script)).trim(),
      `${written}{}\n${written}`.trim(),
    );
  }

  before(async () => {
    const build = await releasedBuild("0.4.0");
    cluster = await TestCluster.create({ managers: 1, workers: 1, images: [image], build });
    await cluster.heartbeatEvery("60s");
    shop = new DeployProject(cluster.first, "shop", {
      "compose.yaml": fileWith("/db"),
      "settings.json": "{}\n",
      "unwritten.conf": "a\n",
    });
    await skep(cluster.first, ...deploy.split(" "), "-f", `${shop.folder}/compose.yaml`);
    await writeAndCheck("old");
  });
  after(async () => await cluster?.destroy());

  it("gets volumes for what it has written, and neither the upgrade nor a deploy restarts it", async () => {
    const { pid } = await container();
    await upgradeStopped(cluster);
    await untilVolumes(ofData, ofFile, "shop_rows");
    assert.match(await shop.skep(deploy), /No changes/);
    assert.equal((await container()).pid, pid);
    await writeAndCheck("upgraded");
  });

  it("hands its data, its file and its hostname to the next task", async () => {
    await shop.skep("service restart shop_db");
    await writeAndCheck("restarted");
  });

  it("takes them along in a drain", async () => {
    const { daemon } = await container();
    await shop.skep(`node drain --wait h${cluster.members.indexOf(daemon) + 1}`);
    assert.notEqual((await container()).daemon, daemon);
    await writeAndCheck("moved");
  });

  it("keeps them when the volume is mounted at the right path, and in a rollback of that", async () => {
    // The mount points of these files are no data.
    const inside = ", ./a.conf:/db/data/a.conf:ro, ./a.conf:/unused/a.conf:ro";
    shop.write({ "a.conf": "a\n", "compose.yaml": fileWith("/db/data", inside) });
    assert.match(await shop.skep(deploy), /is copied into its new mount/);
    await writeAndCheck("mounted");
    await untilVolumes(ofFile, "shop_rows");
    await shop.skep("stack rollback shop");
    await writeAndCheck("returned");
  });

  it("finds them after `stack rm`", async () => {
    assert.match(await shop.skep("stack rm --no-detach shop"), /Keeping volume shop_db-settings/);
    await shop.skep(deploy);
    await writeAndCheck("again");
  });
});
