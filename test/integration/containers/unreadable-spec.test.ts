import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { docker, TestCluster } from "../../support/cluster/test-cluster.ts";

describe("a stopped container whose spec cannot be read", function () {
  this.timeout(300_000);
  let cluster: TestCluster;
  before(async () => {
    cluster = await TestCluster.create({ managers: 1, images: [scriptImage] });
  });
  after(() => cluster?.destroy());

  it("keeps its volumes through a prune", async () => {
    const daemon = cluster.first;
    const script =
      "echo a >>/anonymous/rows; echo n >>/named/rows; cat /anonymous/rows /named/rows";
    const mounts = ["-v", "/anonymous", "-v", "named:/named"];
    const id = (
      await docker(daemon, "create", ...mounts, scriptImage.tag, "sh", "-c", script)
    ).trim();
    assert.equal(await docker(daemon, "start", "-a", id), "a\nn\n");
    await daemon.stop();
    writeFileSync(join(daemon.host.stateDir, "d/containers/containers", id, "container.json"), "{");
    await daemon.start();
    await docker(daemon, "volume", "prune", "--all", "--force");
    assert.equal(await docker(daemon, "start", "-a", id), "a\na\nn\nn\n");
  });
});
