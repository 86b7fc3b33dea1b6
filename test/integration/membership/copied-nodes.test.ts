import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { HostReportJson } from "../../../src/api/wire/host-report.ts";
import { must } from "../../../src/base/assert.ts";
import { getJson, nodeIdOf, nodesOf, skep, swarmInfo } from "../../support/cluster/test-cluster.ts";
import { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { createHosts, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import {
  call,
  createService,
  formSwarm,
  untilTasks,
  waitTimeoutMs,
} from "../../support/cluster/troubled-nodes.ts";
import { until } from "../../support/until.ts";

describe("a machine with a copy of a node's data root", function () {
  this.timeout(180_000);
  let network: TestNetwork;
  let manager: TestDaemon;
  let worker: TestDaemon;
  let copy: TestDaemon;

  const containersOf = async (daemon: TestDaemon) =>
    (await getJson<unknown[]>(daemon, "/containers/json")).length;

  // Test hosts share their pids, so the copy must not get the records of the original's processes.
  async function startCopyOf({ host }: TestDaemon): Promise<void> {
    const root = join(copy.host.stateDir, "d");
    rmSync(root, { recursive: true, force: true });
    execFileSync("cp", ["-a", join(host.stateDir, "d"), root]);
    rmSync(join(root, "containers"), { recursive: true });
    await copy.start();
  }

  async function assertRefused(original: TestDaemon): Promise<void> {
    const reason = await until(
      "a refusal",
      waitTimeoutMs,
      async () => (await swarmInfo(copy)).Error,
    );
    assert.ok(
      reason.includes(`already running at ${original.host.ip}, and this machine has a copy`),
      reason,
    );
    assert.doesNotMatch(reason, /swarm leave/);
    assert.equal((await swarmInfo(copy)).LocalNodeState, "error");
    assert.deepEqual(await swarmInfo(original).then(({ Error: text }) => text), "");
  }

  before(async () => {
    network = await createHosts(3);
    const daemonOn = (index: number) => new TestDaemon(must(network.hosts[index], "a host"));
    [manager, worker, copy] = [daemonOn(0), daemonOn(1), daemonOn(2)];
    await Promise.all([manager.start(), worker.start()]);
    await formSwarm(manager, worker);
  });

  after(async () => {
    await network?.destroy();
  });

  it("is refused if it is a manager's, also when both restart and it is first, and can leave without harm", async () => {
    await manager.stop();
    await manager.start();
    await startCopyOf(manager);
    await assertRefused(manager);
    assert.match((await copy.skep("swarm", "claim")).stderr, /already running at/);
    await Promise.all([manager.stop(), copy.stop()]);
    await copy.start();
    assert.equal((await swarmInfo(copy)).LocalNodeState, "error");
    await manager.start();
    await assertRefused(manager);
    assert.notEqual((await copy.skep("swarm", "leave")).exitCode, 0);
    await call(copy, "POST", "/swarm/leave?force=1");
    await copy.stop();
    await until("two ready nodes", waitTimeoutMs, async () => {
      const nodes = await nodesOf(manager);
      return nodes.filter(({ Status }) => Status.State === "ready").length === 2;
    });
  });

  it("is not obeyed by a worker if it is an outdated manager's, which returns to the original", async () => {
    const root = join(copy.host.stateDir, "d");
    // Like a snapshot of a running machine, the copy shares the original's current epoch.
    manager.signal("SIGSTOP");
    rmSync(root, { recursive: true, force: true });
    execFileSync("cp", ["-a", join(manager.host.stateDir, "d"), root]);
    manager.signal("SIGCONT");
    await createService(manager, "later", { replicas: "global" });
    await untilTasks(manager, "later", 2);
    await manager.stop();
    await copy.start();
    // The copy leads a cluster of its own, so its log soon becomes the longer one.
    await until("the copy's leadership", waitTimeoutMs, () => nodesOf(copy).catch(() => false));
    for (let at = 0; at < 60; at += 1)
      await call(copy, "POST", "/configs/create", { Name: `later${at}`, Data: "eA==" });
    await Promise.all([copy, worker].map((daemon) => daemon.stop()));
    await Promise.all([copy, worker].map((daemon) => daemon.start()));
    await until("the worker's advice", waitTimeoutMs, async () =>
      (await swarmInfo(worker)).Error.includes("has seen a newer state"),
    );
    await manager.start();
    await until("its return", waitTimeoutMs, async () => (await swarmInfo(worker)).Error === "");
    await until(
      "the copy's advice",
      waitTimeoutMs,
      async () => {
        const { Problems } = await getJson<HostReportJson>(copy, "/system/doctor");
        return Problems.some(({ Problem }) => Problem.includes(`this node, at ${manager.host.ip}`));
      },
      1_000,
    );
    assert.equal((await swarmInfo(manager)).Error, "");
    assert.equal(await containersOf(worker), 1);
    await call(copy, "POST", "/swarm/leave?force=1");
    await copy.stop();
    await call(manager, "DELETE", "/services/later");
    // The next test copies this folder, which must not change meanwhile.
    const containers = join(worker.host.stateDir, "d/containers/containers");
    await until("no containers", waitTimeoutMs, async () => readdirSync(containers).length === 0);
  });

  it("is refused if it is a worker's, also while the original restarts", async () => {
    await startCopyOf(worker);
    await assertRefused(worker);
    await worker.stop();
    await worker.start();
    await createService(manager, "once", { replicas: "global" });
    await untilTasks(manager, "once", 2);
    assert.deepEqual([await containersOf(worker), await containersOf(copy)], [1, 0]);
    await assertRefused(worker);
  });

  it("goes on as the node only when a user says so, after the original has lost its power", async () => {
    const nodeId = await nodeIdOf(worker);
    await copy.stop();
    await worker.host.die();
    await copy.start();
    assert.match((await swarmInfo(copy)).Error, /skep swarm claim/);
    await skep(copy, "swarm", "claim");
    await until("a task on the copy", waitTimeoutMs, async () => (await containersOf(copy)) === 1);
    assert.deepEqual([await nodeIdOf(copy), (await swarmInfo(copy)).Error], [nodeId, ""]);
  });

  it("stops its tasks and keeps their containers if the node has moved while it was cut off", async () => {
    const [cutOff, successor] = [copy, worker];
    await successor.host.boot();
    await cutOff.host.partition();
    await successor.start();
    await until("a second task", waitTimeoutMs, async () => (await containersOf(successor)) === 1);
    assert.equal(await containersOf(cutOff), 1);
    await cutOff.host.heal();
    await until(
      "the first one's end",
      waitTimeoutMs,
      async () => (await containersOf(cutOff)) === 0,
    );
    assert.match((await swarmInfo(cutOff)).Error, /already running at .* so it runs no tasks/);
    assert.notDeepEqual(await getJson<unknown[]>(cutOff, "/containers/json?all=1"), []);
    assert.deepEqual([await containersOf(successor), (await swarmInfo(successor)).Error], [1, ""]);
  });
});
