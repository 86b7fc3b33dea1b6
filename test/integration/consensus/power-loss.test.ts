import assert from "node:assert/strict";
import { copyFileSync, existsSync, mkdirSync, renameSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { runCommand } from "../../../src/base/command.ts";
import { skep, swarmInfo } from "../../support/cluster/test-cluster.ts";
import { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { createHosts, type TestNetwork } from "../../support/cluster/test-hosts.ts";

const hasLoop = existsSync("/dev/loop-control");
const title = hasLoop ? "" : " (skipped: no loop devices on this machine)";

describe(`a host after a power failure${title}`, function () {
  this.timeout(60_000);
  let made: TestNetwork;
  let daemon: TestDaemon;
  let disk = "";
  let swarm = "";

  before(async function () {
    if (!hasLoop) this.skip();
    made = await createHosts(1);
    daemon = new TestDaemon(must(made.hosts[0], "a host"));
    disk = join(daemon.host.stateDir, "disk");
    swarm = join(daemon.host.stateDir, "d/swarm");
    mkdirSync(swarm, { recursive: true });
    await runCommand("mkfs.ext4", ["-q", disk, "64M"]);
    await runCommand("mount", ["-o", "loop", disk, swarm]);
    await daemon.start();
  });

  after(async () => {
    await daemon?.stop("SIGKILL");
    await made?.destroy();
  });

  it("is in the swarm that it had just created", async () => {
    await skep(daemon, "swarm", "init");
    await daemon.stop("SIGKILL");
    // The content of the disk after a power failure. Unsynced writes are missing, unless the file system has written
    // them early.
    copyFileSync(disk, `${disk}-after`);
    await runCommand("umount", [swarm]);
    renameSync(`${disk}-after`, disk);
    await runCommand("mount", ["-o", "loop", disk, swarm]);
    await daemon.start();
    const membership = await swarmInfo(daemon);
    assert.deepEqual([membership.LocalNodeState, membership.Error], ["active", ""]);
  });
});
