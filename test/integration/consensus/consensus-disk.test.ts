import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { must } from "../../../src/base/assert.ts";
import { pidsOf, swarmInfo, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { webImage } from "../../support/images/web-image.ts";
import { onSmallDisk, type SmallDisk } from "../../support/raft/consensus-faults.ts";
import {
  allReachable,
  assertSameContainers,
  progressOn,
  runScenario,
  startWorkload,
} from "../../support/raft/consensus-scenario.ts";
import { until } from "../../support/until.ts";

for (const size of [3, 5]) {
  describe(`${size} managers, one of which has a full disk`, function () {
    this.timeout(150_000);
    const disks = new Map<TestDaemon, SmallDisk>();
    let cluster: TestCluster;
    let containers: Map<string, number>;

    before(async function () {
      this.timeout(size * 90_000); // The managers join and restart one by one.
      cluster = await TestCluster.create({ managers: size, images: [webImage("1")] });
      await startWorkload(cluster, size);
      containers = pidsOf(await cluster.containersOf("web"));
      for (const daemon of cluster.managers) {
        disks.set(daemon, await onSmallDisk(daemon, 64));
        await allReachable(cluster);
      }
    });

    after(() => cluster?.destroy());

    for (const who of ["leader", "follower"] as const) {
      it(`stops a ${who} with the reason once its reserve is used up, while the others continue, and recovers when there is space`, async () => {
        await runScenario(cluster, async (load) => {
          const leader = await cluster.leader();
          const victim = who === "leader" ? leader : cluster.otherManager(leader);
          const rest = cluster.managers.filter((daemon) => daemon !== victim);
          const disk = must(disks.get(victim), "its disk");
          await disk.fill();
          await progressOn(load, [victim]);
          const Data = Buffer.alloc(256 * 1024).toString("base64");
          for (let count = 0; count < 24 && victim.pid !== undefined; count += 1) {
            await rest[0]?.api("POST", "/configs/create", { Name: `${who}${count}`, Data });
          }
          await until("the end of the daemon", 60_000, () => victim.pid === undefined);
          const log = readFileSync(victim.logFile, "utf8")
            .trimEnd()
            .split("\n")
            .slice(-10)
            .join("\n");
          assert.match(log, /No space left on device/);
          assert.match(log, /the raft log cannot be written/);
          await progressOn(load, rest);
          // Restart the daemon as systemd would, while the disk is still full.
          await victim.start();
          const membership = await swarmInfo(victim);
          assert.equal(membership.LocalNodeState, "error");
          assert.match(membership.Error, /No space left on device; this is tried again/i);
          disk.free();
          await progressOn(load, [victim]);
        });
      });
    }

    it("did not change any container", async () => {
      await assertSameContainers(cluster, containers);
    });
  });
}
