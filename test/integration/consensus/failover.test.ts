import assert from "node:assert/strict";
import type { ServiceJson, ServiceSpecJson } from "../../../src/api/wire/service.ts";
import { must } from "../../../src/base/assert.ts";
import {
  describeTasks,
  getJson,
  nodeIdOf,
  nodesOf,
  pidsOf,
  skep,
  sorted,
  TestCluster,
  tasksOf,
} from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { webImage } from "../../support/images/web-image.ts";
import { pause } from "../../support/raft/consensus-scenario.ts";
import { until } from "../../support/until.ts";

describe("failures of daemons and hosts", function () {
  this.timeout(90_000);
  let cluster: TestCluster;

  before(async () => {
    cluster = await TestCluster.create({
      managers: 3,
      workers: 1,
      images: [webImage("1")],
    });
    await cluster.heartbeatEvery("20s");
    await skep(cluster.first, "network", "create", "-d", "overlay", "back");
    const create = "service create -d --name web --replicas 8 --network back --no-healthcheck";
    await skep(cluster.first, ...create.split(" "), "-p", "8080:80", "skep-web:1");
    await cluster.converged("web", 8);
  });

  after(() => cluster?.destroy());

  it("accepts writes within seconds after the leader was killed, and adopts its running containers", async () => {
    const before = pidsOf(await cluster.containersOf("web"));
    assert.equal(before.size, 8);
    const leader = await cluster.leader();
    const other = cluster.otherManager(leader);
    await leader.stop("SIGKILL");
    const atMs = performance.now();
    await until("a write is taken", 10_000, async () => {
      const { status } = await create(other, "after-kill").catch(() => ({ status: 0 }));
      return status === 201 || status === 409;
    });
    const passedMs = Math.round(performance.now() - atMs);
    console.log(`      leader killed → a write is acknowledged: ${passedMs} ms`);
    assertAlive(before);
    await leader.start();
    await until("the old leader is reachable", 20_000, async () => {
      const nodes = await nodesOf(other);
      const node = nodes.find(({ Status }) => Status.Addr === leader.host.ip);
      return node?.Status.State === "ready" && node.ManagerStatus?.Reachability === "reachable";
    });
    await sameContainers(before, other);
    await skep(other, "service", "rm", "after-kill");
  });

  it("keeps all acknowledged changes when every daemon is killed at the same time", async () => {
    const { first } = cluster;
    await Promise.all(
      Array.from({ length: 10 }, async (_, n) => {
        assert.equal((await create(first, `kept-${n}`)).status, 201);
      }),
    );
    const before = pidsOf(await cluster.containersOf("web"));
    const names = await serviceNames(first);
    const facts = await clusterFacts(first);
    await Promise.all(cluster.members.map((daemon) => daemon.stop("SIGKILL")));
    assertAlive(before);
    await Promise.all(cluster.members.map((daemon) => daemon.start()));
    await until(
      "a leader",
      20_000,
      async () => (await serviceNames(first).catch(() => [])).length > 0,
    );
    assert.deepEqual(await serviceNames(first), names);
    assert.deepEqual(await clusterFacts(first), facts);
    await until("every node ready", 30_000, async () => {
      const nodes = await nodesOf(first);
      return nodes.filter(({ Status }) => Status.State === "ready").length === 4;
    });
    await sameContainers(before, first);
    const removals = Array.from({ length: 10 }, (_, n) =>
      skep(first, "service", "rm", `kept-${n}`),
    );
    await Promise.all(removals);
    await cluster.heartbeatEvery("5s");
  });

  it("keeps every acknowledged service while managers are killed at random times", async function () {
    this.timeout(180_000); // On a busy machine, each of the starts takes ten seconds.
    const acknowledged = new Set<string>();
    let refused = 0;
    let done = false;
    const client = async (number: number): Promise<void> => {
      for (let n = 0; !done; n += 1) {
        const daemon = must(cluster.managers[(number + n) % 3], "a manager");
        const name = `s${number}-${n}`;
        const answer = await create(daemon, name).catch(() => undefined);
        if (answer?.status === 201) acknowledged.add(name);
        else {
          refused += 1;
          await new Promise((resolve) => setTimeout(resolve, 50));
        }
      }
    };
    const clients = [0, 1, 2].map(client);
    try {
      // Seven times a manager is killed, beginning with the leader. It runs again before the next one is killed.
      for (let turn = 0; turn < 7; turn += 1) {
        const count = acknowledged.size;
        await until(
          "more services",
          20_000,
          () => acknowledged.size >= count + 3 + ((turn * 7) % 5),
        );
        const asked = must(cluster.managers[turn % 3], "a manager");
        const victim = turn % 2 === 0 ? await cluster.leader(asked) : asked;
        await victim.stop("SIGKILL");
        await victim.start();
      }
    } finally {
      done = true;
      await Promise.all(clients);
    }
    console.log(
      `      ${acknowledged.size} creates acknowledged, ${refused} refused or cut off, 7 kills`,
    );
    for (const daemon of cluster.managers) {
      const names = await until("a listing", 20_000, () =>
        serviceNames(daemon).catch(() => undefined),
      );
      const lost = [...acknowledged].filter((name) => !names.includes(name));
      assert.deepEqual(lost, [], `missing on ${daemon.host.name}`);
    }
    const extra = (await serviceNames(cluster.first)).filter((name) => /^s\d/.test(name));
    // The queue of a socket has room for 511 pending connections.
    for (let at = 0; at < extra.length; at += 100) {
      const some = extra.slice(at, at + 100);
      await Promise.all(some.map((name) => cluster.first.api("DELETE", `/services/${name}`)));
    }
  });

  it("moves no task after all daemons were paused, as on a suspended machine", async () => {
    const before = pidsOf(await cluster.containersOf("web"));
    for (const daemon of cluster.members) daemon.signal("SIGSTOP");
    // Slightly less than the three heartbeats of 5 s after which a node is down.
    await pause(14_000);
    for (const daemon of cluster.members) daemon.signal("SIGCONT");
    // Nodes that would be declared down are down by then.
    await pause(3_000);
    await sameContainers(before, cluster.first);
  });

  it("leads a worker to the new leader when only the old one is suspended", async () => {
    const worker = must(cluster.workers[0], "the worker");
    const id = await nodeIdOf(worker);
    const before = pidsOf(await cluster.containersOf("web", [worker]));
    const leader = await cluster.leader();
    const other = cluster.otherManager(leader);
    leader.signal("SIGSTOP");
    try {
      await until("a new leader has heard from the worker", 30_000, async () => {
        const nodes = await nodesOf(other).catch(() => []);
        const state = nodes.find(({ ID }) => ID === id)?.Status.State;
        assert.notEqual(state, "down");
        return state === "ready" && nodes.some(({ Status }) => Status.State !== "ready");
      });
    } finally {
      leader.signal("SIGCONT");
    }
    assertAlive(before);
    await cluster.converged("web", 8, { by: other });
  });

  it("gives a node that was disconnected its tasks back", async () => {
    const alone = must(cluster.workers[0], "the worker");
    const id = await nodeIdOf(alone);
    assert.ok((await cluster.containersOf("web", [alone])).length > 0, "it has containers");
    const before = await until("one container for each slot", 30_000, async () => {
      const pids = pidsOf(await cluster.containersOf("web"));
      return pids.size === 8 && pids;
    });
    await alone.host.partition();
    try {
      await until("eight tasks elsewhere", 25_000, async () => {
        const tasks = await tasksOf(cluster.first, "web");
        const running = tasks.filter(
          ({ NodeID, Status, DesiredState }) =>
            NodeID !== id && Status.State === "running" && DesiredState === "running",
        );
        return running.length === 8;
      });
      assert.ok((await cluster.containersOf("web", [alone])).length > 0, "they run on, unseen");
    } finally {
      await alone.host.heal();
    }
    await until("the end of the replacements", 60_000, async () => {
      return (await cluster.containersOf("web")).length === 8;
    });
    await sameContainers(before, cluster.first);
  });

  it("runs the tasks of a failed host on other nodes", async () => {
    const victim = must(cluster.workers[0], "the worker");
    const id = await nodeIdOf(victim);
    const own = (await tasksOf(cluster.first, "web")).filter(({ NodeID }) => NodeID === id);
    assert.ok(own.length > 0, "the worker has tasks");
    await victim.host.die();
    const atMs = performance.now();
    await until("eight tasks elsewhere", 25_000, async () => {
      const tasks = await tasksOf(cluster.first, "web");
      const elsewhere = tasks.filter(
        ({ NodeID, Status, DesiredState }) =>
          NodeID !== id && Status.State === "running" && DesiredState === "running",
      );
      return elsewhere.length === 8;
    });
    console.log(
      `      host dead → its tasks run elsewhere: ${Math.round(performance.now() - atMs)} ms`,
    );
    const node = (await nodesOf(cluster.first)).find(({ ID }) => ID === id);
    assert.equal(node?.Status.State, "down");
  });

  async function sameContainers(
    before: ReadonlyMap<string, number>,
    by: TestDaemon,
  ): Promise<void> {
    const tasks = await cluster.converged("web", 8, { by });
    const ids = sorted(tasks.map(({ ID }) => ID));
    assert.deepEqual(ids, sorted(before.keys()), describeTasks(await tasksOf(by, "web")));
    const now = pidsOf(await cluster.containersOf("web"));
    assert.deepEqual(now, before);
  }
});

function assertAlive(pids: ReadonlyMap<string, number>): void {
  for (const [taskId, pid] of pids) {
    assert.doesNotThrow(() => process.kill(pid, 0), `process of task ${taskId}`);
  }
}

// A service without tasks, because this test is about the control plane.
function create(daemon: TestDaemon, name: string): Promise<{ status: number }> {
  const spec: ServiceSpecJson = {
    Name: name,
    Labels: {},
    TaskTemplate: { ContainerSpec: { Image: "skep-web:1" }, ForceUpdate: 0 },
    Mode: { Replicated: { Replicas: 0 } },
  };
  return daemon.api("POST", "/services/create", spec, 8000);
}

async function serviceNames(daemon: TestDaemon): Promise<string[]> {
  const services = await getJson<ServiceJson[]>(daemon, "/services");
  return sorted(services.map(({ Spec }) => Spec.Name));
}

// Further state that must survive a restart: the join tokens, the root and the overlay networks.
async function clusterFacts(daemon: TestDaemon): Promise<unknown> {
  const swarm = await getJson<{ ID: string; JoinTokens: unknown }>(daemon, "/swarm");
  const networks = await getJson<{ Id: string; Name: string; Driver: string }[]>(
    daemon,
    "/networks",
  );
  const overlays = networks.filter(({ Driver }) => Driver === "overlay");
  return {
    id: swarm.ID,
    tokens: swarm.JoinTokens,
    networks: sorted(overlays.map(({ Id, Name }) => `${Name} ${Id}`)),
  };
}
