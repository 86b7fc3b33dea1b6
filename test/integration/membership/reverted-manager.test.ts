import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { globSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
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
import { dataOf, volumesOf } from "../../support/volumes/moving-service.ts";

describe("the only manager, reverted to a snapshot at its old address", function () {
  this.timeout(300_000);
  let network: TestNetwork;
  let manager: TestDaemon;
  let worker: TestDaemon;

  const root = () => join(manager.host.stateDir, "d");
  const eventually = <T>(what: string, check: () => T) => until(what, waitTimeoutMs, check, 300);
  const versions = () => readFileSync(join(dataOf(worker, "db"), "versions"), "utf8").split(/\s+/);
  const filesNamed = (name: string) => globSync(join(volumesOf(worker), "*/_data", name));
  const containers = async () =>
    new Set((await getJson<{ Id: string }[]>(worker, "/containers/json")).map(({ Id }) => Id));
  const setVersion = (version: number) =>
    skep(
      manager,
      ...`service update -d --no-resolve-image --env-add VERSION=${version} db`.split(" "),
    );
  const untilHeld = () =>
    eventually("the hold", async () =>
      /newer state.*skep swarm accept-state/.test((await swarmInfo(worker)).Error),
    );

  async function workerState(): Promise<string | undefined> {
    const id = await nodeIdOf(worker);
    return (await nodesOf(manager)).find(({ ID }) => ID === id)?.Status.State;
  }

  async function createWithAnonymousVolume(name: string): Promise<void> {
    const mounts = [{ Type: "volume", Target: "/data" }];
    const script = `echo row > /data/${name}; exec sleep 600`;
    await createService(manager, name, { script, mounts, on: worker });
    await eventually(`the row of ${name}`, () => filesNamed(name).length === 1);
  }

  function takeSnapshot(): void {
    rmSync(`${root()}.snapshot`, { recursive: true, force: true });
    manager.signal("SIGSTOP");
    execFileSync("cp", ["-a", root(), `${root()}.snapshot`]);
    manager.signal("SIGCONT");
  }

  /** The manager writes on while the worker is frozen, so that its log is longer than the one that the worker saw. */
  async function revert(): Promise<void> {
    worker.signal("SIGSTOP");
    await manager.stop("SIGKILL");
    rmSync(root(), { recursive: true });
    execFileSync("cp", ["-a", `${root()}.snapshot`, root()]);
    await manager.start();
    await eventually("a leader", () => nodesOf(manager).catch(() => false));
    for (let at = 0; at < 150; at += 1)
      await call(manager, "POST", "/configs/create", { Name: randomUUID(), Data: "eA==" });
    worker.signal("SIGCONT");
  }

  before(async () => {
    network = await createHosts(2);
    const daemonOn = (index: number) => new TestDaemon(must(network.hosts[index], "a host"));
    [manager, worker] = [daemonOn(0), daemonOn(1)];
    await Promise.all([manager.start(), worker.start()]);
    await formSwarm(manager, worker);
    const mounts = [{ Type: "volume", Source: "db", Target: "/data" }];
    const script = 'echo "v$VERSION" >> /data/versions; exec sleep 600';
    await createService(manager, "db", { script, mounts, on: worker });
    await untilTasks(manager, "db", 1);
    takeSnapshot();
  });

  after(async () => {
    await network?.destroy();
  });

  it("downgrades and deletes nothing until a user accepts its state, and then keeps the volumes", async () => {
    await setVersion(2);
    await eventually("the upgrade", () => versions().includes("v2"));
    await createWithAnonymousVolume("later");
    const [running, served] = [await containers(), versions()];
    assert.equal(running.size, 2);

    await revert();
    await untilHeld();
    await worker.stop();
    await worker.start();
    await untilHeld();
    assert.match(await skep(worker, "info"), /Swarm: active.*has seen a newer state/s);
    assert.match(
      (await manager.skep("status")).stdout,
      /node \S+ has seen a newer state.*skep swarm accept-state/s,
    );
    assert.deepEqual(
      [await workerState(), await containers(), versions()],
      ["unknown", running, served],
    );

    await setVersion(3);
    assert.match(await skep(manager, "swarm", "accept-state"), /follow the leader again/);
    await eventually("the version that was deployed meanwhile", () => versions().includes("v3"));
    assert.deepEqual(versions(), ["v", "v2", "v3", ""]);
    await eventually("the end of the newer tasks", async () =>
      (await getJson<{ Id: string }[]>(worker, "/containers/json?all=1")).every(
        ({ Id }) => !running.has(Id),
      ),
    );
    assert.deepEqual([(await swarmInfo(worker)).Error, filesNamed("later").length], ["", 1]);
    assert.match(await skep(manager, "swarm", "accept-state"), /nothing to accept/);
  });

  it("is refused again after another revert, until a new cluster is forced from it", async () => {
    await createWithAnonymousVolume("last");
    await revert();
    await untilHeld();
    await skep(manager, "swarm", "init", "--force-new-cluster");
    await eventually("the end of the newer task", async () => {
      const all = await getJson<{ Names: string[] }[]>(worker, "/containers/json?all=1");
      return all.every(({ Names }) => !String(Names).includes("last"));
    });
    await eventually("the older version", () => versions().at(-2) === "v");
    assert.deepEqual([await workerState(), filesNamed("last").length], ["ready", 1]);
  });

  it("starts no older spec, although a forgotten task still has the address of the new one", async () => {
    const run = (line: string) => skep(manager, ...line.split(" "));
    await run("network create --driver=overlay net");
    // The forgotten task outlasts the preparation of its successor.
    await run(
      "service update --no-resolve-image --network-add=net --stop-signal=SIGCONT --stop-grace-period=5s db",
    );
    takeSnapshot();
    await setVersion(4);
    await eventually("the upgrade", () => versions().includes("v4"));
    const served = versions().slice(0, -1);
    await revert();
    await untilHeld();
    await setVersion(5);
    await run("swarm accept-state");
    await eventually("the new version", () => versions().includes("v5"));
    assert.deepEqual(versions(), [...served, "v5", ""]);
    assert.doesNotMatch(await run("service ps db"), /Rejected/);
  });
});
