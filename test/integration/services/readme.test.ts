import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { skep, type TestCluster } from "../../support/cluster/test-cluster.ts";
import { projectRoot, type TestDaemon } from "../../support/cluster/test-daemon.ts";
import { writeFiles } from "../../support/folders.ts";
import { blocksOf } from "../../support/manual/page-transcript.ts";
import type { Reader } from "../../support/manual/reader.ts";
import { readerOnThreeHosts, standIns } from "../../support/manual/three-hosts.ts";
import { until } from "../../support/until.ts";

// Each case continues with the cluster that the previous one left.
describe("README.md, typed as it stands", function () {
  this.timeout(300_000);
  let cluster: TestCluster;
  let reader: Reader;
  let manager: TestDaemon;

  before(async () => {
    ({ cluster, reader } = await readerOnThreeHosts("README.md"));
    manager = must(cluster.spares[0], "the first host");
    const [compose] = blocksOf(readFileSync(join(projectRoot, "README.md"), "utf8"), "yaml");
    writeFiles(join(manager.host.stateDir, "shop"), {
      "compose.yaml": must(compose, "the compose file").replace("redis:7", standIns["redis:7"]),
      Dockerfile: `FROM ${standIns["nginx:1.27-alpine"]}\nRUN echo built > /www/index.html\n`,
    });
  });
  after(() => cluster?.destroy());

  for (const heading of ["Run a service", "Deploy a compose file"])
    it(`prints what "${heading}" shows`, () => reader.follow(heading));

  it("has no other commands", () => assert.deepEqual(reader.unread, []));

  it("serves the built image by HTTPS on every host", async () => {
    for (const { host } of cluster.daemons) {
      const curl = `curl -sSk -m 10 --noproxy * --connect-to ::${host.ip}: https://shop.example.com/`;
      const isServed = async () =>
        (await manager.host.exec(curl.split(" ")).catch(String)) === "built\n";
      await until(`the site on ${host.name}`, 60_000, isServed, 500);
    }
  });

  it("takes the volume along when its host is drained", async () => {
    const inTask = (script: string) =>
      skep(manager, "service", "exec", "shop_redis", "sh", "-c", script);
    const nodeOfTask = async () =>
      (await cluster.converged("shop_redis", 1, { by: manager }))[0]?.NodeID;
    await inTask("echo saved > /data/file");
    const drained = must(await nodeOfTask(), "the task's node");
    await skep(manager, "node", "drain", "--wait", drained);
    assert.notEqual(await nodeOfTask(), drained);
    assert.equal(await inTask("cat /data/file"), "saved\n");
  });
});
