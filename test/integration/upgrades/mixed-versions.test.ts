import assert from "node:assert/strict";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { joinSwarm, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { projectRoot, type TestDaemon } from "../../support/cluster/test-daemon.ts";
import { changeVersion } from "../../support/released/change-version.ts";
import { previousRelease, releasedBuild } from "../../support/released/released-build.ts";

const timeoutMs = 120_000;
const image = { tag: "sleeper:1", cmd: ["sleep", "1000000"] };

// Each case continues with the cluster that the previous one left.
describe(`a cluster that this version has created, and ${previousRelease}`, function () {
  this.timeout(400_000);
  let cluster: TestCluster;
  let previous: string;
  let spare: TestDaemon;
  const run = (line: string, by = cluster.first) => skep(by, ...line.split(" "));

  before(async () => {
    previous = await releasedBuild(previousRelease);
    cluster = await TestCluster.create({ managers: 1, workers: 1, spares: 1, images: [image] });
    spare = must(cluster.spares[0], "h3");
    await spare.restartAs(previous);
    await cluster.heartbeatEvery("60s");
    await run("network create --ipv6 six");
    await run("network create --opt encrypted secure");
    const create = "service create -q --stop-signal KILL --network six --network secure";
    await run(`${create} --name all --mode global -p 80 ${image.tag}`);
    await run(`${create} --name db --mount src=rows,dst=/rows ${image.tag}`);
    await run("service update -q --env-add A=1 db");
  });
  after(async () => await cluster?.destroy());

  it("has its backup restored by that release", async () => {
    const { stateDir, ip } = spare.host;
    const files = `${join(stateDir, "backup")} --key-file ${join(stateDir, "key")}`;
    await run(`swarm backup ${files}`);
    await spare.host.partition();
    await run(`swarm restore ${files} --advertise-addr ${ip}`, spare);
    assert.equal(await run("service ls --format {{.Name}}", spare), "all\ndb\n");
    await run("swarm leave --force", spare);
    await spare.host.heal();
  });

  it("takes a new manager of that release, and gives it tasks", async () => {
    await joinSwarm(spare, "manager", cluster.first);
    await cluster.converged("all", 3, { timeoutMs, by: spare });
  });

  it("keeps its containers and revisions while all nodes return to it, and are upgraded again", async () => {
    const observe = async () => ({
      all: await cluster.containersOf("all", cluster.daemons),
      db: await cluster.containersOf("db", cluster.daemons),
      revisions: await run("service history --format {{.Number}}:{{.Outcome}} db"),
    });
    const before = await observe();
    assert.equal(before.revisions, "2:completed\n1:completed\n");
    for (const build of [previous, projectRoot]) {
      for (const daemon of [spare, ...cluster.members]) await changeVersion(cluster, daemon, build);
      assert.deepEqual(await observe(), before);
    }
  });
});
