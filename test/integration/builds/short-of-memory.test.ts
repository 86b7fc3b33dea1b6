import assert from "node:assert/strict";
import { readdirSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { postBuild } from "../../support/builds/build-client.ts";
import { oomKillsOn, smallCluster } from "../../support/cluster/small-machine.ts";
import { skep, type TestCluster } from "../../support/cluster/test-cluster.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { until } from "../../support/until.ts";

const miB = 2 ** 20;
const holding = (size: string, seconds: number) =>
  `dd if=/dev/zero bs=${size} count=1 | (head -c 1 > /full; sleep ${seconds})`;

describe("Skep's own work on a host of 900 MB", function () {
  this.timeout(400_000);
  let cluster: TestCluster;
  let database: string | undefined;

  const databaseTask = async () =>
    (await cluster.converged("db", 1, { timeoutMs: 120_000 }))[0]?.ID;
  const run = (script: string, query = {}) =>
    postBuild(cluster.first, ["FROM skep-test", `RUN ${script}`], { query });

  before(async () => {
    cluster = await smallCluster(900 * miB);
    const ContainerSpec = {
      Image: "skep-test",
      Command: ["sh", "-c", holding("450M", 2000)],
      Healthcheck: {
        Test: ["CMD", "test", "-s", "/full"],
        Interval: 60e9,
        StartPeriod: 120e9,
        StartInterval: 1e9,
      },
    };
    await cluster.first.api("POST", "/services/create", {
      Name: "db",
      TaskTemplate: { ContainerSpec },
    });
    database = await databaseTask();
  });
  afterEach(async () =>
    assert.deepEqual([await databaseTask(), await oomKillsOn(cluster.first)], [database, 0]),
  );
  after(async () => await cluster?.destroy());

  it("fails a build whose workers do not fit, although its shell would succeed", async () => {
    const { error } = await run(`for i in 1 2 3 4; do ${holding("100M", 100)} & done; wait`);
    assert.match(error, /^Dockerfile line 2: RUN failed: out of memory: this node has/);
  });

  it("names the build's own limit", async () => {
    const { error } = await run("dd if=/dev/zero of=/dev/null bs=80M count=1; true", {
      memory: String(32 * miB),
    });
    assert.match(error, /out of memory: the build is limited to 32/);
  });

  it("runs builds one by one", async () => {
    // Making the folder fails while another step runs.
    const alone = "--mount=type=cache,target=/c mkdir /c/lock && sleep 2 && rmdir /c/lock && echo";
    const all = await Promise.all([run(`${alone} 1`), run(`${alone} 2`)]);
    assert.deepEqual(
      all.map(({ error }) => error),
      ["", ""],
    );
  });

  it("mounts a folder of 300 MB from the disk, once for all tasks and until they have ended", async () => {
    const web = {
      image: "skep-test",
      command: ["sleep", "2000"],
      stop_signal: "SIGKILL",
      volumes: ["./media:/media:ro"],
      deploy: { replicas: 2, update_config: { monitor: "1s" } },
    };
    const site = new DeployProject(cluster.first, "site", {
      "compose.yaml": JSON.stringify({ services: { web } }),
      "media/film": "",
    });
    truncateSync(join(site.folder, "media/film"), 300 * miB);
    assert.match(await site.skep("deploy --resolve-image never"), /unpack it onto their disks/);
    const copies = () =>
      readdirSync(join(cluster.first.host.stateDir, "d/swarm/worker/project-files")).length;
    assert.equal(copies(), 1);
    await cluster.first.stop();
    await cluster.first.start();
    await skep(cluster.first, "service", "scale", "site_web=1");
    const size = await skep(
      cluster.first,
      "service",
      "exec",
      "site_web",
      "stat",
      "-c%s",
      "/media/film",
    );
    assert.equal(Number(size), 300 * miB);
    await cluster.first.api("DELETE", "/services/site_web");
    await until("the files to be removed", 120_000, () => copies() === 0, 200);
  });
});
