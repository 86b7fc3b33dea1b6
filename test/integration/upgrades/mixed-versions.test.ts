import assert from "node:assert/strict";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { skepVersion } from "../../../src/base/version.ts";
import {
  failed,
  joinSwarm,
  nodesOf,
  skep,
  swarmInfo,
  TestCluster,
  tasksOf,
} from "../../support/cluster/test-cluster.ts";
import { projectRoot, type TestDaemon } from "../../support/cluster/test-daemon.ts";
import { releasedBuild } from "../../support/released/released-build.ts";
import { until } from "../../support/until.ts";

const waitMs = 60_000;
const image = { tag: "sleeper:1", cmd: ["sleep", "1000000"] };

// Each case continues with the cluster that the previous one left. h1 is its manager, and h2 changes versions and roles.
describe("a cluster of mixed versions", function () {
  this.timeout(300_000);
  let cluster: TestCluster;
  let oldest: string;
  let previous: string;
  let manager: TestDaemon;
  let other: TestDaemon;
  let spare: TestDaemon;

  const create = (...args: string[]) => ["service", "create", "-d", ...args, image.tag];
  const refusal = async (...args: string[]) => failed(args.join(" "), await manager.skep(...args));

  before(async () => {
    [oldest, previous] = [await releasedBuild("0.1.0"), await releasedBuild("0.2.0")];
    cluster = await TestCluster.create({ managers: 1, spares: 2, images: [image] });
    manager = cluster.first;
    [other, spare] = [must(cluster.spares[0], "h2"), must(cluster.spares[1], "h3")];
    await cluster.heartbeatEvery("60s");
    await other.restartAs(oldest);
    await joinSwarm(other, "manager", manager);
  });

  after(async () => {
    await cluster?.destroy();
  });

  it("refuses features with the name of the manager that lacks them", async () => {
    for (const args of [
      ["network", "create", "--opt", "encrypted", "secure"],
      ["network", "create", "--ipv6", "six"],
      create("--autoscale", "min=1,max=2,cpu=70"),
      create("--network", "host"),
      create("--publish", "127.0.0.1:8080:80"),
      create("--mount", "src=a,dst=/a,volume-label=skep.volume=follow"),
    ]) {
      assert.match(await refusal(...args), /manager h2 runs a version of Skep without .*upgrade/);
    }
  });

  it("leaves a backup readable for the oldest version while it uses no feature", async () => {
    assert.equal(await restoreBy(oldest), "");
  });

  it("keeps tasks from a worker that lacks what they need, until it is upgraded", async () => {
    await skep(manager, "node", "demote", "h2");
    await until("the demotion", waitMs, async () => !(await swarmInfo(other)).ControlAvailable);
    await until("the features", waitMs, async () => {
      const args = ["network", "create", "--ipv6", "--attachable", "six"];
      return (await manager.skep(...args)).exitCode === 0;
    });
    await skep(manager, "network", "create", "--opt", "encrypted", "secure");
    const networks = ["--network", "six", "--network", "secure"];
    await skep(manager, ...create("--name", "all", "--mode", "global", "-p", "80", ...networks));
    await until("a task that runs and one that waits", waitMs, async () => {
      const statuses = (await tasksOf(manager, "all")).map(({ Status }) => Status);
      return (
        statuses.some(({ State }) => State === "running") &&
        statuses.some(({ Err }) => /Skep on 1 node is too old for IPv6/.test(Err ?? ""))
      );
    });
    const run = await other.docker("run", "--rm", "--network", "six", image.tag, "true");
    assert.match(failed("run", run), /node h2 runs a version of Skep without IPv6/);
    assert.match(await refusal("node", "promote", "h2"), /h2 cannot be a manager: .*IPv6/);
    assert.doesNotMatch(readFileSync(other.logFile, "utf8"), /nft/);

    await other.restartAs(projectRoot);
    await cluster.converged("all", 2, { timeoutMs: waitMs });
  });

  it("has the state of an encrypted network refused by 0.1.0, and used by 0.2.0", async () => {
    const before = await cluster.containersOf("all", [manager, other]);
    for (const daemon of [other, manager]) {
      await daemon.restartAs(oldest);
      assert.match((await swarmInfo(daemon)).Error, /cannot read the node's task store/);
      await daemon.restartAs(previous);
      await seenWith(daemon, "0.2.0");
      await daemon.restartAs(projectRoot);
    }
    await seenWith(other, skepVersion);
    assert.deepEqual(await cluster.containersOf("all", [manager, other]), before);
    assert.match(await restoreBy(oldest), /restore it with the version of skep that made it/);
    assert.equal(await restoreBy(previous), "");
  });

  it("demotes a manager that was downgraded before it learnt of a feature", async () => {
    await skep(manager, "node", "promote", "h2");
    await spare.restartAs(projectRoot);
    await joinSwarm(spare, "manager", manager);
    await until("three voters", waitMs, async () =>
      (await nodesOf(manager)).every((node) => node.ManagerStatus?.Reachability === "reachable"),
    );
    await spare.stop();
    const onFirst = ["--constraint", "node.hostname==h1"];
    await skep(manager, ...create("--name", "db", "--mount", "src=rows,dst=/rows", ...onFirst));
    await cluster.converged("db", 1, { timeoutMs: waitMs });

    await spare.restartAs(previous);

    await until("the demotion", waitMs, async () => !(await swarmInfo(spare)).ControlAvailable);
    const status = ["node", "inspect", "--format", "{{.Spec.Role}}: {{.Status.Message}}", "h3"];
    assert.match(await skep(manager, ...status), /^worker: .*demoted: the swarm uses volumes/);
  });

  it("refuses 0.2.0 as a new manager once it has volumes, and has its backup refused", async () => {
    await skep(spare, "swarm", "leave");
    await assert.rejects(joinSwarm(spare, "manager", manager), /cannot be a manager: .*volumes/);
    assert.match(await restoreBy(previous), /format 2.*restore it with the version of skep/);
    assert.equal(await restoreBy(projectRoot), "");
  });

  it("takes 0.3.0 as a manager, and refuses the features of 0.4.0 until it is upgraded", async () => {
    await spare.restartAs(await releasedBuild("0.3.0"));
    await joinSwarm(spare, "manager", manager);
    await seenWith(spare, "0.3.0");
    const file = join(manager.host.stateDir, "compose.yaml");
    writeFileSync(file, `services: { alone: { image: "${image.tag}", network_mode: none } }`);
    const deploy = ["deploy", "-d", "--resolve-image", "never", "-p", "new", "-f", file];
    assert.match(await refusal(...deploy), /network_mode: it needs Skep 0\.4\.0; upgrade h3 first/);
    await spare.restartAs(projectRoot);
    await seenWith(spare, skepVersion);
    await skep(manager, ...deploy);
    await cluster.converged("new_alone", 1, { timeoutMs: waitMs });
  });

  for (const release of ["0.5.0", "0.6.0"] as const) {
    it(`keeps its containers while all managers return to ${release}, and are upgraded again`, async () => {
      const released = await releasedBuild(release);
      await cluster.converged("all", 3, { timeoutMs: waitMs });
      const before = await cluster.containersOf("all", cluster.daemons);
      for (const [build, version] of [
        [released, release],
        [projectRoot, skepVersion],
      ] as const) {
        for (const daemon of cluster.daemons) {
          await daemon.restartAs(build);
          await seenWith(daemon, version);
        }
        assert.deepEqual(await cluster.containersOf("all", cluster.daemons), before);
      }
    });
  }

  /** Restores a new backup on the spare host by a build, and leaves again. Resolves with the error, or "". */
  async function restoreBy(build: string): Promise<string> {
    const [file, key] = [join(spare.host.stateDir, "backup"), join(spare.host.stateDir, "key")];
    for (const path of [file, key]) rmSync(path, { force: true });
    await skep(manager, "swarm", "backup", file, "--key-file", key);
    await spare.restartAs(build);
    await spare.host.partition();
    const address = ["--advertise-addr", spare.host.ip];
    const result = await spare.skep("swarm", "restore", file, "--key-file", key, ...address);
    if (result.exitCode === 0) await skep(spare, "swarm", "leave", "--force");
    await spare.host.heal();
    return result.exitCode === 0 ? "" : result.stderr;
  }

  async function seenWith({ host }: TestDaemon, version: string): Promise<void> {
    await until(`${host.name} with ${version}`, waitMs, async () =>
      (await nodesOf(manager).catch(() => [])).some(
        ({ Status, Description }) =>
          Status.Addr === host.ip &&
          Status.State === "ready" &&
          Description?.Engine?.EngineVersion?.endsWith(version),
      ),
    );
  }
});
