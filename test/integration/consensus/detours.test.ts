import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { must } from "../../../src/base/assert.ts";
import {
  getJson,
  nodeIdOf,
  nodesOf,
  skep,
  TestCluster,
  tasksOf,
} from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { until } from "../../support/until.ts";

const waitMs = 90_000;

describe("a broken path to a manager", function () {
  this.timeout(300_000);
  let cluster: TestCluster;
  let worker: TestDaemon;
  let leader: TestDaemon;
  let taskId: string;

  const cut = (node: TestDaemon, hook: string, rule: string) =>
    node.host.exec(
      ["nft", "-f", "-"],
      `table inet cut { chain c { type filter hook ${hook} priority 0; ${rule}; }; }`,
    );
  const problems = async (by = leader) =>
    JSON.stringify(await getJson(by, "/swarm/problems").catch(String));
  const untilNamed = (from: TestDaemon, to: TestDaemon, by = leader) =>
    until("the problem", waitMs, async () =>
      (await problems(by)).includes(`port 2377 from ${from.host.ip} to ${to.host.ip}`),
    );

  async function assertServed(by = leader): Promise<void> {
    assert.match(await skep(by, "service", "exec", taskId, "echo", "inside"), /inside/);
    assert.match(await skep(by, "service", "logs", taskId), /begun/);
    const id = await nodeIdOf(worker);
    const { State, Addr } = must(
      (await nodesOf(by)).find(({ ID }) => ID === id),
      "the worker",
    ).Status;
    assert.deepEqual([State, Addr], ["ready", worker.host.ip]);
    assert.equal((await tasksOf(by, "app")).length, 2);
    assert.doesNotMatch(
      readFileSync(by.logFile, "utf8"),
      new RegExp(`^(?=.*${id}).*node is down`, "m"),
    );
  }

  before(async () => {
    cluster = await TestCluster.create({ managers: 3, workers: 2, images: [{ tag: "app:1" }] });
    worker = must(cluster.workers[0], "a worker");
    const flags = ["--name=app", "--mode=global", "--constraint=node.role==worker", "-p8080:80"];
    await skep(
      cluster.first,
      "service",
      "create",
      "-d",
      ...flags,
      "app:1",
      "sh",
      "-c",
      "echo begun; sleep 999",
    );
    await cluster.converged("app", 2, { timeoutMs: waitMs });
    taskId = must((await cluster.containersOf("app", [worker]))[0], "its task").taskId;
  });
  beforeEach("the direct paths are in use again", async () => {
    for (const { host } of cluster.members) await host.heal();
    leader = await cluster.leader();
    await until("no detour", waitMs, async () => !(await problems()).includes("control-path"));
  });
  after(() => cluster?.destroy());

  it("takes a worker through a follower when large packets are lost", async () => {
    await cut(
      worker,
      "input",
      `ip saddr ${leader.host.ip} tcp sport 2377 meta length gt 1300 drop`,
    );
    await skep(
      leader,
      "node",
      "update",
      `--label-add=large=${"x".repeat(2000)}`,
      await nodeIdOf(worker),
    );
    await untilNamed(worker, leader);
    await assertServed();
  });

  it("takes it through another worker when no manager admits it", async () => {
    await cut(worker, "output", "tcp dport 2377 reject with tcp reset");
    await untilNamed(worker, leader);
    await assertServed();
  });

  it("keeps a follower in the Raft group, and its commands working", async () => {
    const follower = cluster.otherManager(leader);
    await follower.host.partition([leader.host]);
    await untilNamed(follower, leader, follower);
    await skep(follower, "node", "update", "--label-rm=large", await nodeIdOf(worker));
    await assertServed(follower);
  });

  it("finds a new leader that it has never reached", async () => {
    const followers = cluster.managers.filter((manager) => manager !== leader);
    await worker.host.partition(followers.map(({ host }) => host));
    await leader.stop();
    leader = await cluster.leader(followers[0]);
    await untilNamed(worker, leader);
    await assertServed();
  });
});

describe("a broken path to the only manager, in a swarm without services", function () {
  this.timeout(300_000);
  let cluster: TestCluster;

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 2 });
  });
  after(() => cluster?.destroy());

  it("takes a worker that starts behind it through the other one", async () => {
    const [leader, worker] = [cluster.first, must(cluster.workers[0], "a worker")];
    await worker.stop();
    await worker.host.partition([leader.host]);
    await worker.start();
    await until("the detour", waitMs, async () =>
      JSON.stringify(await getJson(leader, "/swarm/problems")).includes(
        `port 2377 from ${worker.host.ip} to ${leader.host.ip}`,
      ),
    );
    assert.ok((await nodesOf(leader)).every(({ Status }) => Status.State === "ready"));
  });
});
