import assert from "node:assert/strict";
import type { TaskJson } from "../../../src/api/wire/task.ts";
import { must } from "../../../src/base/assert.ts";
import { skepVersion } from "../../../src/base/version.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { getJson, nodesOf, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { projectRoot, type TestDaemon } from "../../support/cluster/test-daemon.ts";
import { withLookups } from "../../support/networks/lookup-load.ts";
import { application, database } from "../../support/networks/lookup-site.ts";
import { resolverProcesses } from "../../support/networks/resolver-processes.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { previousRelease, releasedBuild } from "../../support/released/released-build.ts";
import { assertAllAnswered, startRequestLoad } from "../../support/routes/request-load.ts";
import { until } from "../../support/until.ts";

const waitMs = 120_000;
const running = (script: string) => ({
  image: scriptImage.tag,
  command: ["sh", "-c", script.replaceAll("$", "$$$$")],
  stop_signal: "SIGKILL",
});
const compose = JSON.stringify({
  services: {
    db: { ...running(database), volumes: ["rows:/rows"] },
    app: {
      ...running(application),
      ports: ["8080:80"],
      "x-routes": ["site.test:80,http=serve"],
      healthcheck: { test: ["CMD", "true"], interval: "2s" },
      deploy: { mode: "global" },
    },
  },
  volumes: { rows: {} },
});

describe(`a cluster of ${previousRelease} under requests`, function () {
  this.timeout(900_000);
  let cluster: TestCluster;

  before(async () => {
    const build = await releasedBuild(previousRelease);
    cluster = await TestCluster.create({ managers: 3, workers: 1, images: [scriptImage], build });
    const { folder } = new DeployProject(cluster.first, "site", { "compose.yaml": compose });
    await skep(cluster.first, "deploy", "--resolve-image", "never", "-f", `${folder}/compose.yaml`);
    for (const { host } of cluster.members) {
      const curl = [
        "curl",
        "-sm5",
        "--noproxy",
        "*",
        "-HHost: site.test",
        `${host.ip}/cgi-bin/ask`,
      ];
      const isServed = async () => (await host.exec(curl).catch(String)) === "rows";
      await until(`the route on ${host.name}`, waitMs, isServed, 500);
    }
  });
  after(async () => await cluster?.destroy());

  it("upgrades without a failed request, a failed lookup or a restarted task", async () => {
    const before = await observe();
    assert.equal(before.containers.length, 5);
    const pids = (await cluster.containersOf("site_app")).map(({ pid }) => pid);
    const loads = { "the routing mesh": startLoad(8080), "the route": startLoad(80) };
    try {
      await withLookups({ pids, names: ["db", "tasks.app"] }, upgradeAll);
    } finally {
      await Promise.all(Object.values(loads).map((load) => load.stop()));
    }
    for (const [path, load] of Object.entries(loads)) {
      const result = await load.stop();
      assertAllAnswered(result, `requests through ${path}`);
      assert.deepEqual(Object.keys(result.bodies), ["rows"]);
    }
    assert.deepEqual(await observe(), before);
  });

  // In the manual's order: the managers with the leader last, and then the workers.
  async function upgradeAll(): Promise<void> {
    const oldResolvers = resolvers();
    const leader = await cluster.leader();
    const followers = cluster.managers.filter((daemon) => daemon !== leader);
    for (const [index, daemon] of [...followers, leader, ...cluster.workers].entries()) {
      await daemon.restartAs(projectRoot);
      await untilUpgraded(index + 1, cluster.otherManager(daemon));
    }
    const areReplaced = () => !resolvers().some((pid) => oldResolvers.includes(pid));
    await until("the new resolvers", waitMs, areReplaced, 500);
    // When this job is done, the leader's loops and all nodes have seen what was stored before it.
    const job = `--name later --mode global-job --no-resolve-image ${scriptImage.tag} true`;
    await skep(cluster.first, "service", "create", ...job.split(" "));
  }

  async function untilUpgraded(count: number, asked: TestDaemon): Promise<void> {
    const isUpgraded = async () => {
      const nodes = await nodesOf(asked).catch(() => []);
      const upgraded = nodes.filter(
        ({ Description, Status, ManagerStatus }) =>
          Description?.Engine?.EngineVersion?.endsWith(skepVersion) &&
          Status.State === "ready" &&
          ManagerStatus?.Reachability !== "unreachable",
      );
      return upgraded.length === count;
    };
    await until(`${count} upgraded nodes`, waitMs, isUpgraded, 500);
  }

  function startLoad(port: number) {
    const urls = cluster.members.map(({ host }) => `http://${host.ip}:${port}/cgi-bin/ask`);
    const { name } = must(cluster.workers[0], "the worker").host;
    return startRequestLoad(`/run/netns/${name}`, urls.join(" "), 10, 900, "site.test");
  }

  function resolvers(): number[] {
    return cluster.members.flatMap((daemon) => resolverProcesses(daemon).resolvers);
  }

  async function observe() {
    const tasks = await getJson<TaskJson[]>(cluster.first, "/tasks");
    const containers = await Promise.all(
      ["site_app", "site_db"].map((name) => cluster.containersOf(name)),
    );
    return {
      tasks: new Set(
        tasks
          .filter(({ JobIteration }) => JobIteration === undefined)
          .map(({ ID, DesiredState, Status }) => `${ID} ${DesiredState} ${Status.State}`),
      ),
      containers: containers.flat().map(({ id, pid }) => `${id} ${pid}`),
    };
  }
});
