import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { cpSync, existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { NodeJson } from "../../../src/api/wire/node.ts";
import { must } from "../../../src/base/assert.ts";
import { sleep, systemClock } from "../../../src/base/clock.ts";
import {
  getJson,
  nodeIdOf,
  nodesOf,
  skep,
  TestCluster,
} from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { until } from "../../support/until.ts";

describe("an interrupted change of role", function () {
  this.timeout(60_000);
  let cluster: TestCluster;

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 3 });
  });

  after(async () => {
    await cluster?.destroy();
  });

  /** Resolves as soon as the node has the certificate for its new role. */
  async function change(node: TestDaemon, how: "promote" | "demote"): Promise<void> {
    const path = join(node.host.stateDir, "d/swarm/certificates/swarm-node.crt");
    const role = how === "promote" ? "swarm-manager" : "swarm-worker";
    await skep(cluster.first, "node", how, await nodeIdOf(node));
    while (!new X509Certificate(readFileSync(path)).subject.includes(role)) {
      await sleep(systemClock, 1);
    }
  }

  async function untilItManages(node: TestDaemon): Promise<void> {
    const id = await nodeIdOf(node);
    await until("a reachable manager that answers", 20_000, async () => {
      const found = (await nodesOf(cluster.first)).find(({ ID }) => ID === id);
      if (found?.ManagerStatus?.Reachability !== "reachable") return false;
      return (await node.api("GET", "/nodes")).status === 200;
    });
  }

  it("completes once the manager's port is free", async () => {
    const node = must(cluster.workers[0], "a worker");
    const program = 'require("node:net").createServer().listen(2377, () => console.log("taken"))';
    const other = node.host.spawn(process.execPath, ["-e", program]);
    await new Promise((resolve) => other.stdout?.once("data", resolve));
    await change(node, "promote");
    await sleep(systemClock, 1_000); // The first attempt fails meanwhile.
    other.kill("SIGKILL");
    await untilItManages(node);
  });

  it("removes all state of a manager whose daemon is killed during its demotion, and can promote it again", async () => {
    const node = must(cluster.workers[1], "a worker");
    const swarm = join(node.host.stateDir, "d/swarm");
    const before = join(node.host.stateDir, "before");
    await change(node, "promote");
    await untilItManages(node);
    node.signal("SIGSTOP"); // Otherwise files could be removed while they are copied.
    cpSync(swarm, before, { recursive: true });
    node.signal("SIGCONT");
    await change(node, "demote");
    await until("a worker", 20_000, () =>
      readFileSync(join(swarm, "member.json"), "utf8").includes('"raftId": 0'),
    );
    await node.stop("SIGKILL");
    // This is the state after the worker's certificate has arrived and before the manager has stopped.
    for (const name of ["raft", "member.json", "certificates/swarm-data-keys.json"]) {
      cpSync(join(before, name), join(swarm, name), { recursive: true });
    }
    await node.start();
    assert.ok(!existsSync(join(swarm, "raft")), "its log is still there");
    await change(node, "promote");
    await untilItManages(node);
  });

  /** Changes only the role, faster after another change than a CLI command could. */
  async function want(id: string, role: "worker" | "manager"): Promise<void> {
    await until(`${role} is wanted`, 10_000, async () => {
      const { Spec, Version } = await getJson<NodeJson>(cluster.first, `/nodes/${id}`);
      const path = `/nodes/${id}/update?version=${Version.Index}`;
      return (await cluster.first.api("POST", path, { ...Spec, Role: role })).status === 200;
    });
  }

  async function demoteAndPromoteAway(node: TestDaemon, id: string): Promise<void> {
    await node.stop("SIGKILL");
    await want(id, "worker");
    await until("it is out of raft", 20_000, async () => {
      const found = (await nodesOf(cluster.first)).find(({ ID }) => ID === id);
      return found?.ManagerStatus === undefined;
    });
    await want(id, "manager");
    await node.start();
  }

  it("accepts a manager that was demoted and promoted while it was down", async () => {
    const node = must(cluster.workers[0], "a manager by now");
    const id = await nodeIdOf(node);
    await demoteAndPromoteAway(node, id);
    await untilItManages(node);
  });

  it("also accepts it if it is killed while it joins again", async () => {
    const node = must(cluster.workers[0], "a manager by now");
    const id = await nodeIdOf(node);
    const joins = (): number =>
      readFileSync(node.logFile, "utf8").split("joining again with a new id").length;
    const before = joins();
    await demoteAndPromoteAway(node, id);
    await until("it joins anew", 20_000, () => joins() > before);
    await node.stop("SIGKILL");
    await node.start();
    await untilItManages(node);
  });

  it("works if the manager is promoted again at any time during its demotion", async () => {
    const node = must(cluster.workers[1], "a manager by now");
    const id = await nodeIdOf(node);
    for (const delayMs of [0, 10, 20, 40, 80, 160]) {
      await want(id, "worker");
      await sleep(systemClock, delayMs);
      await want(id, "manager");
      await sleep(systemClock, 1_000); // Remains of the old membership must have no effect.
      await untilItManages(node);
    }
  });

  it("lets a new manager start and leave even if the others cannot reach it", async () => {
    const node = must(cluster.workers[2], "a worker");
    const rules = `table inet wall {
      chain in { type filter hook input priority 0; tcp dport 2377 drop; }
    }`;
    await node.host.exec(["nft", "-f", "-"], rules);
    await change(node, "promote");
    await node.stop("SIGKILL");
    await node.start();
    await skep(node, "swarm", "leave", "--force");
  });
});
