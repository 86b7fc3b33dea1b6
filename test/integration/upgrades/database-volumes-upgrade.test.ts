import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { runCommand } from "../../../src/base/command.ts";
import { persistentFolders } from "../../../src/model/features/features.ts";
import { nodeIdOf, pidsOf, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { binaries, projectRoot } from "../../support/cluster/test-daemon.ts";
import { postgresLikeImage, redisLikeImage } from "../../support/images/database-images.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { changeVersion, upgradeStopped } from "../../support/released/change-version.ts";
import { previousRelease, releasedBuild } from "../../support/released/released-build.ts";
import { until } from "../../support/until.ts";

const deploy = { update_config: { monitor: "1s" } };

// Each case continues with the cluster that the previous one left.
describe(`databases that ${previousRelease} has started without a persistent volume`, function () {
  this.timeout(400_000);
  let cluster: TestCluster;
  let shop: DeployProject;
  let pids: Map<string, number>;
  const run = (line: string) => shop.skep(line);
  const inside = async (service: string, script: string) =>
    (await skep(cluster.first, "service", "exec", service, "sh", "-c", script)).trim();
  const currentPids = async () =>
    pidsOf([...(await cluster.containersOf("db")), ...(await cluster.containersOf("shop_queue"))]);

  before(async () => {
    const images = [redisLikeImage, postgresLikeImage(17)];
    const build = await releasedBuild(previousRelease);
    cluster = await TestCluster.create({ managers: 1, workers: 1, images, build });
    await cluster.heartbeatEvery("60s");
    const placement = { constraints: ["node.role==manager"] };
    const services = { queue: { image: redisLikeImage.tag, deploy: { ...deploy, placement } } };
    shop = new DeployProject(cluster.first, "shop", {
      "compose.yaml": JSON.stringify({ services }),
    });
    await run("deploy");
    await run(
      "service create --name db --update-monitor 1s --constraint node.role==worker --mount src=data,dst=/var/lib/postgresql store:17",
    );
    await inside("db", "echo row > $PGDATA/rows");
    await inside("shop_queue", "echo saved > /data/dump.rdb");
    pids = await currentPids();
    await upgradeStopped(cluster);
  });
  after(async () => await cluster?.destroy());

  it("keep running, and `status` names the one whose data is on no volume", async () => {
    const status = await until("the problem", 90_000, async () => {
      const { stdout } = await shop.run("status");
      return /database shop_queue stores its data on no volume/.test(stdout) && stdout;
    });
    assert.doesNotMatch(status, /database db/);
    assert.deepEqual(await currentPids(), pids);
  });

  it("keep a manager from returning, since it would start the next task empty", async () => {
    const member = join(cluster.first.host.stateDir, "d/swarm/member.json");
    await until("the feature", 60_000, async () =>
      readFileSync(member, "utf8").includes(persistentFolders.name),
    );
    await cluster.first.restartAs(await releasedBuild(previousRelease));
    assert.match(
      await shop.skep("service ls", 1),
      /"persistent-folders", which only a newer version/,
    );
    await changeVersion(cluster, cluster.first, projectRoot);
    assert.deepEqual(await currentPids(), pids);
  });

  it("keep that data with the commands that `status` gives", async () => {
    const { stdout } = await shop.run("status");
    const commands = Array.from(stdout.matchAll(/"skep (.*?)"/g), ([, command = ""]) => command);
    assert.equal(commands.length, 5, stdout);
    const client = `${binaries.skep} -H unix://${cluster.first.socket}`;
    for (const command of commands)
      await runCommand("sh", ["-c", `${client} ${command}`], {
        cwd: shop.folder,
        timeoutMs: 120_000,
      });
    await run("service restart shop_queue");
    assert.equal(await inside("shop_queue", "cat /data/dump.rdb"), "saved");
    assert.doesNotMatch((await shop.run("status")).stdout, /no volume/);
  });

  it("take an anonymous volume along when their node is drained", async () => {
    const [before] = await cluster.containersOf("db");
    await run("service rm shop_queue");
    await run("service update --constraint-rm node.role==worker db");
    await run(`node drain --wait ${await nodeIdOf(before?.daemon ?? cluster.first)}`);
    await cluster.converged("db", 1);
    assert.notEqual((await cluster.containersOf("db"))[0]?.daemon, before?.daemon);
    assert.equal(await inside("db", "cat $PGDATA/rows"), "row");
  });
});
