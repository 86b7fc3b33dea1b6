import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import {
  failed,
  httpGet,
  joinSwarm,
  nodeIdOf,
  skep,
  swarmInfo,
  TestCluster,
  tasksOf,
} from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { until } from "../../support/until.ts";
import { dataOf } from "../../support/volumes/moving-service.ts";

const image = "skep-runs:1";
// The page counts the runs, and shows what each has been given. mkdir fails on a used writable layer.
const script = `set -e; mkdir /site; echo run >> /data/runs
echo $(wc -l < /data/runs) $(cat /run/secrets/key /conf/word) $KEY > /site/index.html; exec httpd -f -p 80 -h /site`;
const compose = `services:
  db:
    image: ${image}
    secrets: [key, { source: pair, env: KEY }]
    volumes: ["data:/data", "./conf:/conf:ro"]
    ports: ["8080:80"]
    stop_signal: SIGKILL
    healthcheck: { test: [CMD, test, -e, /site/index.html], interval: 1s, retries: 2 }
    deploy:
      placement: { constraints: [node.role==worker] }
      restart_policy: { delay: 1s }
volumes: { data: {} }
secrets: { key: { file: key }, pair: { file: pair } }
`;
const waitMs = 90_000;

describe("a node that looks after its own tasks", function () {
  this.timeout(300_000);
  this.bail(true);
  let cluster: TestCluster;
  let manager: TestDaemon;
  let worker: TestDaemon;
  let taskId = "";
  let runs = 0;

  const containers = () => cluster.containersOf("shop_db", [worker]);
  const container = async () => must((await containers())[0], "the container");
  const page = () => httpGet(manager.host, `http://${manager.host.ip}:8080/`).catch(() => "");
  const listeners = () => worker.host.exec(["ss", "-Hltn", "sport = :80 or sport = :8080"]);
  const storedRuns = () =>
    readFileSync(join(dataOf(worker, "shop_data"), "runs"), "utf8").split("\n").length - 1;

  /** Asks through the manager's load balancer, which knows nothing of restarts. */
  async function untilNextRun(): Promise<void> {
    const wanted = `${++runs} secret file a=b\n`;
    await until(wanted, waitMs, async () => (await page()) === wanted, 300);
  }

  before(async () => {
    const images = [{ tag: image, cmd: ["sh", "-c", script] }];
    cluster = await TestCluster.create({ managers: 1, workers: 1, images });
    [manager, worker] = [cluster.first, must(cluster.workers[0], "the worker")];
    const folder = join(manager.host.stateDir, "shop");
    mkdirSync(join(folder, "conf"), { recursive: true });
    const files = {
      "compose.yaml": compose,
      key: "secret\n",
      "conf/word": "file\n",
      pair: "a=b",
    };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
    await skep(manager, "deploy", "-f", join(folder, "compose.yaml"));
    await untilNextRun();
    ({ taskId } = await container());
  });
  after(() => cluster?.destroy());

  it("restarts a task that crashes before it notices that the manager is gone", async () => {
    manager.signal("SIGSTOP");
    process.kill((await container()).pid, "SIGKILL");
    await untilNextRun();
    await manager.stop("SIGKILL");
  });

  it("restarts a task that turns unhealthy", async () => {
    await skep(worker, "exec", (await container()).id, "rm", "/site/index.html");
    await untilNextRun();
  });

  it("restarts a task that has crashed while the daemon was away", async () => {
    const { pid } = await container();
    await worker.stop("SIGKILL");
    process.kill(pid, "SIGKILL");
    await worker.start();
    await untilNextRun();
    await skep(worker, "exec", (await container()).id, "nslookup", "-type=a", "db.");
  });

  it("keeps the container when the leader is back, which shows the restarts", async () => {
    const { pid } = await container();
    await manager.start();
    const list = async () => (await manager.skep("service", "ps", "shop_db")).stdout;
    await until("the note", waitMs, async () => /restarted it 3 times/.test(await list()), 500);
    const [task] = await cluster.converged("shop_db", 1);
    assert.deepEqual([task?.ID, task?.Status.ContainerStatus?.PID], [taskId, pid]);
  });

  it("leaves a crash to a leader that answers", async () => {
    process.kill((await container()).pid, "SIGKILL");
    await untilNextRun();
    const old = (await tasksOf(manager, "shop_db")).find(({ ID }) => ID === taskId);
    assert.equal(old?.Status.State, "failed");
  });

  it("says that a reboot has ended a task", async () => {
    ({ taskId } = await container());
    await worker.host.die();
    await worker.host.boot();
    await worker.start();
    await untilNextRun();
    const old = (await tasksOf(manager, "shop_db")).find(({ ID }) => ID === taskId);
    assert.equal(old?.Status.Reason, "host-restarted");
  });

  it("stops its tasks, routes and ports when it returns after its removal", async () => {
    const flags = "-d --no-resolve-image --name site --replicas 0 --route=site.test:80,http=serve";
    await skep(manager, "service", "create", ...flags.split(" "), image);
    await until("the proxy", waitMs, async () => /:80\s/.test(await listeners()), 300);
    const nodeId = await nodeIdOf(worker);
    await worker.stop();
    await skep(manager, "node", "rm", "--force", nodeId);
    await worker.start();
    await until("no task", waitMs, async () => (await containers()).length === 0, 300);
    await until("no listener", waitMs, async () => (await listeners()) === "", 300);
    assert.doesNotMatch(await worker.host.exec(["nft", "list", "ruleset"]), /\b8080\b/);
    assert.doesNotMatch(readFileSync(worker.logFile, "utf8"), /could not take this node/);
  });

  it("remembers its removal, and joins again with its data as it advises", async () => {
    await Promise.all([manager.stop(), worker.stop()]);
    await worker.start();
    const advice = /was removed .* keeps its volumes; run "skep swarm leave --force"/;
    assert.match((await swarmInfo(worker)).Error, advice);
    assert.match(failed("status", await worker.skep("status")), advice);
    assert.equal(storedRuns(), runs);
    await manager.start();
    await skep(worker, "swarm", "leave", "--force");
    await joinSwarm(worker, "worker", manager);
    await untilNextRun();
  });
});
