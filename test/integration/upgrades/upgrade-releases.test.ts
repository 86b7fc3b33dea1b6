import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { projectRoot, type TestDaemon } from "../../support/cluster/test-daemon.ts";
import { changeVersion } from "../../support/released/change-version.ts";
import { previousRelease, releasedBuild } from "../../support/released/released-build.ts";
import {
  checkSite,
  deploySite,
  makeSite,
  untilNotes,
  untilServed,
} from "../../support/released/released-site.ts";

// Each case continues with the cluster that the previous one left.
describe(`releases, routes and backups during an upgrade from ${previousRelease}`, function () {
  this.timeout(600_000);
  let cluster: TestCluster;
  let released: string;
  let rootFile: string;

  before(async () => {
    released = await releasedBuild(previousRelease);
    const images = [{ tag: "released:1", cmd: ["sleep", "1000000"] }];
    cluster = await TestCluster.create({ managers: 1, workers: 1, images, build: released });
    await cluster.heartbeatEvery("60s");
    const { stateDir } = cluster.first.host;
    rootFile = join(stateDir, "root.pem");
    writeFileSync(rootFile, await makeSite(cluster.first, join(stateDir, "repository")));
  });
  after(async () => await cluster?.destroy());

  it("let a new client deploy to the old manager", async () => {
    cluster.first.build = projectRoot;
    assert.match(await deploySite(cluster.first, "two"), /^No changes/m);
  });

  it("go on with a new manager and an old worker", async () => {
    await upgrade(cluster.first);
    await checkSite(cluster.first, rootFile);
    await skep(cluster.first, "volume", "backup", "site_notes");
    for (const node of ["h1", "h2"]) {
      await skep(cluster.first, "volume", "move", "site_notes", node);
      await untilNotes(cluster.first, "moved\nsaved\n");
    }
  });

  it("go on with a new worker and an old client", async () => {
    const worker = must(cluster.workers[0], "the worker");
    await upgrade(worker);
    cluster.first.build = released;
    await deploySite(cluster.first, "three");
    await untilServed(worker, rootFile, "three");
    await untilNotes(cluster.first, "moved\nsaved\n");
  });

  /** No container may restart. */
  async function upgrade(daemon: TestDaemon): Promise<void> {
    const containers = () =>
      Promise.all(["site_web", "site_notes"].map((name) => cluster.containersOf(name)));
    const before = await containers();
    await changeVersion(cluster, daemon, projectRoot);
    assert.deepEqual(await containers(), before);
  }
});
