import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { ClusterVolumeJson } from "../../../src/api/wire/cluster-volume.ts";
import { must } from "../../../src/base/assert.ts";
import { tryCommand } from "../../../src/base/command.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { getJson, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { binaries, projectRoot, type TestDaemon } from "../../support/cluster/test-daemon.ts";
import { releasedBuild } from "../../support/released/released-build.ts";
import { until } from "../../support/until.ts";

// Each case upgrades one more daemon.
describe("a stale copy that 0.7.0 has left", function () {
  this.timeout(600_000);
  let cluster: TestCluster;
  let worker: TestDaemon;
  let copy = "";
  const fileIn = (name: string) => join(worker.host.stateDir, "d/volumes", name, "_data/rows");
  const saved = () => join(cluster.first.host.stateDir, "saved");
  const commands = () => [
    ["cp", `--copy=${copy}`, "data:/rows", saved()],
    ["restore", `--copy=${copy}`, "--into=second", "--node=h3", "data"],
  ];
  /** Today's CLI must get to this result with both commands. A daemon that has just restarted may need some attempts. */
  const expectResult = async (want: RegExp) => {
    for (const args of commands()) {
      const answers = async () => {
        const host = `--host=unix://${cluster.first.socket}`;
        const result = await tryCommand(binaries.skep, [host, "volume", ...args], {
          timeoutMs: 120_000,
        });
        return want.test(`exit ${result.exitCode}: ${result.stderr}`);
      };
      await until(`${args[0]}: ${want}`, 90_000, answers, 1_000);
    }
  };

  before(async () => {
    const build = await releasedBuild("0.7.0");
    cluster = await TestCluster.create({ managers: 2, workers: 1, images: [scriptImage], build });
    worker = must(cluster.workers[0], "a worker");
    const { first } = cluster;
    await skep(
      first,
      ...["service", "create", "-d", "--name=db", "--mount=src=data,dst=/data"],
      ...["--constraint=node.role==worker", "--stop-grace-period=0s", scriptImage.tag],
      ...["sh", "-c", "hostname > /data/rows; exec sleep 3600"],
    );
    const volume = async () => (await getJson<ClusterVolumeJson[]>(first, "/swarm/volumes"))[0];
    await until("data", 90_000, async () => ((await volume())?.Size ?? 0) > 0);
    await skep(first, "volume", "use", "data", "h3", "--empty");
    copy = must((await volume())?.StaleCopies[0], "a stale copy").ID;
  });
  after(() => cluster?.destroy());

  it("is refused by an old daemon", () => expectResult(/^exit 1: .*needs Skep 0\.8\.0 or later/));

  it("is refused while another manager is old", async () => {
    await cluster.first.restartAs(projectRoot);
    await expectResult(
      /^exit 1: .*(manager h2 runs a version of Skep without|upgrade the managers)/,
    );
  });

  it("is refused while its node is old", async () => {
    await cluster.otherManager(cluster.first).restartAs(projectRoot);
    await expectResult(/^exit 1: .*node h3 (runs a version of Skep without|must be upgraded)/);
    assert.equal(existsSync(saved()), false);
  });

  it("is read once all are upgraded", async () => {
    await worker.restartAs(projectRoot);
    await expectResult(/^exit 0/);
    const stale = readFileSync(fileIn(`.copies/${copy}`), "utf8");
    assert.notEqual(readFileSync(fileIn("data"), "utf8"), stale);
    assert.deepEqual(
      [saved(), fileIn("second")].map((file) => readFileSync(file, "utf8")),
      [stale, stale],
    );
  });
});
