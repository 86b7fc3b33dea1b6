import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import type { ContainerSummaryJson } from "../../../src/api/wire/container.ts";
import { must } from "../../../src/base/assert.ts";
import { favourContainers } from "../../support/cluster/favour-containers.ts";
import {
  getJson,
  nodeIdOf,
  nodesOf,
  pidsOf,
  skep,
  TestCluster,
  tasksOf,
} from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { webImage } from "../../support/images/web-image.ts";
import { assertAllAnswered, startRequestLoad } from "../../support/routes/request-load.ts";
import { until } from "../../support/until.ts";

const image = "skep-web:1";
/** A program that ends a second after its stop signal and reports that. */
const endsWell = "trap 'sleep 1; echo ended well; exit 0' TERM; sleep 1000 & wait";

// SIGPWR has the same effect as systemd's state "stopping".
describe("a node whose machine shuts down", function () {
  this.timeout(120_000);
  let cluster: TestCluster;
  let leaving: TestDaemon;
  let staying: TestDaemon;

  before(async () => {
    cluster = await TestCluster.create({
      managers: 1,
      workers: 2,
      images: [webImage("1")],
      prepare: favourContainers,
    });
    [leaving, staying] = [0, 1].map((index) => must(cluster.workers[index], "a worker")) as [
      TestDaemon,
      TestDaemon,
    ];
    const web = `service create -d --name web --replicas 4 -p 8080:80 ${image}`;
    await skep(cluster.first, ...web.split(" "));
    await cluster.converged("web", 4);
  });
  after(() => cluster?.destroy());

  /** Creates and starts a standalone container. */
  async function run(daemon: TestDaemon, name: string, policy: string): Promise<void> {
    const created = await daemon.api("POST", `/containers/create?name=${name}`, {
      Image: image,
      Cmd: ["sh", "-c", endsWell],
      HostConfig: { RestartPolicy: { Name: policy } },
    });
    assert.equal(created.status, 201, JSON.stringify(created.body));
    assert.equal((await daemon.api("POST", `/containers/${name}/start`)).status, 204);
  }

  async function runningByHand(daemon: TestDaemon): Promise<string[]> {
    const all = await getJson<ContainerSummaryJson[]>(daemon, "/containers/json");
    return all
      .flatMap(({ Names }) => Names)
      .filter((name) => /^\/by-/.test(name))
      .sort();
  }

  it("removes its tasks from load balancers first, stops containers gracefully, and is marked down immediately", async () => {
    for (const policy of ["no", "always", "unless-stopped"]) {
      await run(leaving, `by-${policy}`, policy);
    }
    const pids = [...pidsOf(await cluster.containersOf("web", [leaving])).values()];
    assert.ok(pids.length > 0, "the node has tasks of the service");
    const nodeId = await nodeIdOf(leaving);
    const url = `http://${staying.host.ip}:8080/`;
    const load = startRequestLoad(`/run/netns/${cluster.first.host.name}`, url, 50);
    await leaving.stop("SIGPWR");
    for (const pid of pids) assert.ok(!existsSync(`/proc/${pid}`), `process ${pid} has ended`);
    const node = (await nodesOf(cluster.first)).find(({ ID }) => ID === nodeId);
    assert.deepEqual(
      [node?.Status.State, node?.Status.Message],
      ["down", "the node's machine was shut down"],
    );
    const tasks = await cluster.converged("web", 4);
    assert.ok(tasks.every((task) => task.NodeID !== nodeId));
    assertAllAnswered(await load.stop());
    for (const task of await tasksOf(cluster.first, "web")) {
      if (task.NodeID === nodeId) assert.equal(task.Status.State, "shutdown");
    }
  });

  it("restarts containers by their policy after the boot, and accepts new tasks", async () => {
    await leaving.start();
    await until("the containers with a policy", 20_000, async () => {
      return (await runningByHand(leaving)).length === 2;
    });
    assert.deepEqual(await runningByHand(leaving), ["/by-always", "/by-unless-stopped"]);
    const { body } = await leaving.api("GET", "/containers/by-no/logs?stdout=1");
    assert.match(String(body), /ended well/);
    await skep(cluster.first, "service", "scale", "-d", "web=6");
    const tasks = await cluster.converged("web", 6);
    const nodeId = await nodeIdOf(leaving);
    assert.ok(tasks.some((task) => task.NodeID === nodeId));
  });

  it("stops its containers even without a leader", async () => {
    const pids = [...pidsOf(await cluster.containersOf("web", [leaving])).values()];
    await leaving.host.partition();
    const startedMs = Date.now();
    await leaving.stop("SIGPWR");
    assert.ok(Date.now() - startedMs < 20_000, `it took ${Date.now() - startedMs} ms`);
    for (const pid of pids) assert.ok(!existsSync(`/proc/${pid}`), `process ${pid} has ended`);
    await leaving.host.heal();
    await leaving.start();
    await cluster.converged("web", 6, { timeoutMs: 60_000 });
  });

  it("runs its tasks again after the boot if it is the only manager", async () => {
    await Promise.all(cluster.workers.map((daemon) => daemon.stop("SIGPWR")));
    await cluster.first.stop("SIGPWR");
    for (const daemon of cluster.daemons) {
      await until("the end of all processes", 5_000, async () => processesOf(daemon).length === 0);
    }
    await Promise.all(cluster.daemons.map((daemon) => daemon.start()));
    await cluster.converged("web", 6, { timeoutMs: 60_000 });
  });
});

/** Processes whose command line has the host's folder: its daemon and the monitors of its containers. */
function processesOf({ host }: TestDaemon): string[] {
  return readdirSync("/proc").filter((pid) => {
    if (!/^\d+$/.test(pid)) return false;
    try {
      return readFileSync(`/proc/${pid}/cmdline`, "utf8").includes(`${host.stateDir}/`);
    } catch {
      return false; // The process has just ended.
    }
  });
}
