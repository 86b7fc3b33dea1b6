import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { must } from "../../../src/base/assert.ts";
import { joinSwarm, nodesOf, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { projectRoot, type TestDaemon } from "../../support/cluster/test-daemon.ts";
import { fakeTime } from "../../support/raft/consensus-faults.ts";
import { previousRelease, releasedBuild } from "../../support/released/released-build.ts";
import { until } from "../../support/until.ts";

/** Several times the minute after which a step is noticed, for a busy machine. */
const waitMs = 240_000;
const bothTimes = /clocks of .* differ.*showed 20\S+Z and 20\S+Z/s;

/** Three hosts in no swarm. Each daemon has its own wall clock, which TLS uses too. */
function hostsWithClocks() {
  const setters = new Map<TestDaemon, (offset: string) => void>();
  let cluster: TestCluster;
  before(async () => {
    const prepare = async (daemon: TestDaemon): Promise<void> => {
      mkdirSync(daemon.host.stateDir, { recursive: true });
      const { variables, set } = fakeTime(daemon.host, "+0d");
      daemon.prefix = ["env", ...variables];
      setters.set(daemon, set);
    };
    cluster = await TestCluster.create({ managers: 0, spares: 3, prepare });
  });
  after(() => cluster?.destroy());
  const setClock = (daemon: TestDaemon, offset: string) =>
    must(setters.get(daemon), "the daemon's clock")(offset);
  return {
    node: (at: number) => must(cluster.spares[at], "a node"),
    setClock,
    async bootAt(daemon: TestDaemon, offset: string): Promise<void> {
      await daemon.stop("SIGKILL");
      setClock(daemon, offset);
      await daemon.start();
    },
  };
}

/** Waits for `count` nodes that have opened a session since `manager` started. */
async function untilReady(manager: TestDaemon, count: number): Promise<void> {
  const isReady = async () => {
    const { exitCode } = await manager.skep("swarm", "update", "--task-history-limit=4");
    const nodes = exitCode === 0 ? await nodesOf(manager) : [];
    return nodes.length === count && nodes.every(({ Status }) => Status.State === "ready");
  };
  await until(`${count} ready nodes`, waitMs, isReady, 2_000);
}

async function untilSays(daemon: TestDaemon, command: string, want: RegExp): Promise<string> {
  const says = async () => {
    const { stdout, stderr } = await daemon.skep(...command.split(" "));
    return want.test(stdout + stderr) ? stdout + stderr : undefined;
  };
  return await until(`${want} from ${command}`, waitMs, says, 3_000);
}

// Each case continues with what the one before has left.
describe("a swarm that was created under a clock that is five hours ahead", function () {
  this.timeout(900_000);
  const { node, setClock, bootAt } = hostsWithClocks();

  it("refuses a node with the right time, names both times, and keeps no trace of it", async () => {
    await bootAt(node(0), "+5h");
    await skep(node(0), "swarm", "init", "--advertise-addr", node(0).host.ip);
    await assert.rejects(joinSwarm(node(1), "worker", node(0)), (error) => {
      assert.match(String(error), bothTimes);
      assert.doesNotMatch(String(error), /firewall/);
      return true;
    });
    assert.equal((await nodesOf(node(0))).length, 1);
  });

  it("comes up after reset-clock and a reboot, and takes new nodes", async () => {
    setClock(node(0), "+0h");
    await untilSays(node(0), "swarm reset-clock", /was reset/);
    await bootAt(node(0), "+0h");
    await untilReady(node(0), 1);
    await joinSwarm(node(1), "worker", node(0));
    await untilReady(node(0), 2);
  });

  it("names the clock of a worker that boots in the past, on both sides", async () => {
    await bootAt(node(1), "-2d");
    await untilSays(node(1), "info", bothTimes);
    assert.match((await node(1).skep("system", "doctor")).stdout, bothTimes);
    assert.match((await node(1).skep("swarm", "reconnect", node(0).host.ip)).stderr, bothTimes);
    assert.doesNotMatch(await untilSays(node(0), "status", bothTimes), /firewall|2377/);
    setClock(node(1), "+0h");
    await untilReady(node(0), 2);
    assert.doesNotMatch(await skep(node(1), "info"), bothTimes);
  });

  it("names it as the reason why two managers have no leader", async () => {
    await joinSwarm(node(2), "manager", node(0));
    await untilReady(node(0), 3);
    await untilSays(node(0), "node ls", /Reachable/);
    await bootAt(node(2), "-2d");
    const status = await untilSays(node(0), "status", /no leader.*clocks of/s);
    assert.doesNotMatch(status, /firewall|force-new-cluster/);
    setClock(node(2), "+0h");
    await untilReady(node(0), 3);
  });
});

describe("a swarm of the previous release whose root is not valid yet", function () {
  this.timeout(900_000);
  const { node, setClock, bootAt } = hostsWithClocks();

  it("comes up after the upgrade, and accepts its old join token", async () => {
    const members = [node(0), node(1)];
    for (const daemon of members) {
      daemon.build = await releasedBuild(previousRelease);
      await bootAt(daemon, "+5h");
    }
    await skep(node(0), "swarm", "init", "--advertise-addr", node(0).host.ip);
    const token = (await skep(node(0), "swarm", "join-token", "-q", "worker")).trim();
    await joinSwarm(node(1), "worker", node(0));
    await Promise.all(members.map((daemon) => daemon.stop()));
    for (const daemon of members) setClock(daemon, "+0h");
    await Promise.all(members.map((daemon) => daemon.restartAs(projectRoot)));
    await untilReady(node(0), 2);
    await skep(node(2), "swarm", "join", "--token", token, `${node(0).host.ip}:2377`);
    await untilReady(node(0), 3);
  });
});
