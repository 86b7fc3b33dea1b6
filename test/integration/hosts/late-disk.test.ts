import assert from "node:assert/strict";
import { mkdirSync, renameSync } from "node:fs";
import { join } from "node:path";
import { runCommand } from "../../../src/base/command.ts";
import { failed, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { until } from "../../support/until.ts";

describe("a manager whose disk is mounted after its daemon has started", function () {
  this.timeout(300_000);
  let cluster: TestCluster;

  beforeEach(async () => {
    cluster = await TestCluster.create({ managers: 1 });
  });
  afterEach(() => cluster?.destroy());

  for (const [place, folder] of Object.entries({ "data root": "d", "swarm's folder": "d/swarm" })) {
    it(`keeps its swarm through every command, with the disk at the ${place}`, async () => {
      const { first } = cluster;
      const { ip, stateDir } = first.host;
      const [mountPoint, disk] = [join(stateDir, folder), join(stateDir, "disk")];
      await skep(first, "network", "create", "-d", "overlay", "marker");
      const token = (await skep(first, "swarm", "join-token", "-q", "worker")).trim();
      await first.stop();
      renameSync(mountPoint, disk);
      mkdirSync(mountPoint);
      await first.start();
      await runCommand("mount", ["--bind", disk, mountPoint]);

      for (const line of [
        "status",
        `swarm init --advertise-addr ${ip}`,
        `swarm init --advertise-addr ${ip} --force-new-cluster`,
        `swarm join --token ${token} ${ip}`,
        "swarm leave --force",
      ]) {
        assert.match(failed(line, await first.skep(...line.split(" "))), /restart skepd/, line);
      }

      await first.restartAs(first.build);
      await until("the swarm's network", 60_000, async () =>
        (await first.skep("network", "ls")).stdout.includes("marker"),
      );
    });
  }
});
