import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { statfsSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { getJson, nodeIdOf, nodesOf, serviceOf, skep } from "../../support/cluster/test-cluster.ts";
import { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { createHosts, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import {
  call,
  containerRequest,
  createService,
  forceUpdate,
  formSwarm,
  removeService,
  untilTasks,
  waitTimeoutMs,
} from "../../support/cluster/troubled-nodes.ts";
import { until } from "../../support/until.ts";

const miB = 1024 ** 2;

describe("nodes whose disks fill up", function () {
  this.timeout(180_000);
  let network: TestNetwork;
  let manager: TestDaemon;
  let worker: TestDaemon;

  const diskOf = ({ host }: TestDaemon) => join(host.stateDir, "d");
  const mount = (daemon: TestDaemon, options: string) =>
    execFileSync("mount", ["-t", "tmpfs", "-o", options, "small", diskOf(daemon)]);
  const freeBytes = () => statfsSync(diskOf(manager)).bavail * statfsSync(diskOf(manager)).bsize;

  before(async () => {
    network = await createHosts(2);
    manager = new TestDaemon(must(network.hosts[0], "a host"));
    worker = new TestDaemon(must(network.hosts[1], "a second host"));
    for (const daemon of [manager, worker]) {
      mount(daemon, "size=200m,nr_inodes=5000,X-mount.mkdir");
    }
    await Promise.all([manager.start(), worker.start()]);
    await formSwarm(manager, worker);
  });

  after(async () => {
    await network?.destroy();
  });

  it("completes an update beside a worker that has just run out of inodes", async () => {
    await createService(manager, "web", { replicas: 2 });
    await untilTasks(manager, "web", 2);
    const { files, ffree } = statfsSync(diskOf(worker));
    mount(worker, `remount,nr_inodes=${files - ffree}`);
    await forceUpdate(manager, "web");
    const state = await until("the end of the update", waitTimeoutMs, async () => {
      const now = (await serviceOf(manager, "web")).UpdateStatus?.State;
      return now !== "updating" && now;
    });
    assert.equal(state, "completed");
    const nodeIds = (await untilTasks(manager, "web", 2)).map(({ NodeID }) => NodeID);
    assert.deepEqual(new Set(nodeIds), new Set([await nodeIdOf(manager)]));
  });

  it("names the cause in errors, the doctor and node ls", async () => {
    // Stopped tasks may have freed some.
    const { files, ffree } = statfsSync(diskOf(worker));
    mount(worker, `remount,nr_inodes=${files - ffree}`);
    await createService(manager, "agent", { replicas: "global" });
    const [task] = await untilTasks(manager, "agent", 1, (one) => one.Status.State === "rejected");
    const cause = /the node is out of inodes at \/tmp/;
    assert.match(task?.Status.Err ?? "", cause);
    const created = await worker.api("POST", "/containers/create", containerRequest());
    assert.match(JSON.stringify(created.body), cause);
    const report = JSON.stringify(await getJson(worker, "/system/doctor"));
    assert.match(report, cause);
    assert.doesNotMatch(report, /boot a kernel/);
    await until("the report at the manager", waitTimeoutMs, async () =>
      (await nodesOf(manager)).some(({ Status }) => cause.test(Status.Message ?? "")),
    );
    assert.match(await skep(manager, "node", "ls"), /h2 +Ready \(out of inodes\) +Active/);
  });

  it("uses the worker again once it has room", async () => {
    mount(worker, "remount,nr_inodes=5000");
    await untilTasks(manager, "agent", 2);
    await until("the end of the pressure", waitTimeoutMs, async () =>
      (await nodesOf(manager)).every(({ Description }) => Description.Pressure === undefined),
    );
  });

  it("goes on with Raft when a task has filled the sole manager's disk", async () => {
    const script = `cat /dev/zero > /data/large
      for i in $(seq 600); do head -c 65536 /dev/zero >> /data/large; sleep 0.5; done`;
    const mounts = [{ Type: "volume", Target: "/data" }];
    await createService(manager, "culprit", { script, mounts, on: manager });
    await until("a full disk", waitTimeoutMs, () => freeBytes() === 0);
    // This is more than a segment of the log has room for.
    const Data = Buffer.alloc(miB / 4).toString("base64");
    for (let count = 0; count < 10; count += 1) {
      await call(manager, "POST", "/configs/create", { Name: `config${count}`, Data });
    }
  });

  it("starts again on that disk with all it has committed, and removes the task", async () => {
    await manager.stop("SIGKILL");
    await manager.start();
    const configs = await until("the configs", waitTimeoutMs, () =>
      getJson<unknown[]>(manager, "/configs").catch(() => undefined),
    );
    assert.equal(configs.length, 10);
    execFileSync("sh", ["-c", 'cat /dev/zero > "$0" 2>&1; true', join(diskOf(manager), "rest")]);
    await removeService(manager, "culprit");
    await until("room on the disk", waitTimeoutMs, () => freeBytes() > 100 * miB);
    await createService(manager, "after", { on: manager });
    await untilTasks(manager, "after", 1);
  });
});
