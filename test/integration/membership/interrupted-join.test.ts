import assert from "node:assert/strict";
import { existsSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { sleep, systemClock } from "../../../src/base/clock.ts";
import { runCommand } from "../../../src/base/command.ts";
import { joinSwarm, nodesOf, skep, swarmInfo } from "../../support/cluster/test-cluster.ts";
import { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { createHosts, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { until } from "../../support/until.ts";

/** Times at which the daemon is killed, in milliseconds after it has first saved its membership. */
const moments = [0, 40, 150];

describe("a daemon that is killed while it joins a swarm", function () {
  this.timeout(60_000);
  let made: TestNetwork;
  let leader: TestDaemon;
  let daemon: TestDaemon;

  before(async () => {
    made = await createHosts(2);
    leader = new TestDaemon(must(made.hosts[0], "a host"));
    daemon = new TestDaemon(must(made.hosts[1], "a host"));
    await Promise.all([leader.start(), daemon.start()]);
    await skep(leader, "swarm", "init");
  });

  after(async () => {
    await Promise.all([leader?.stop("SIGKILL"), daemon?.stop("SIGKILL")]);
    await made?.destroy();
  });

  /**
   * Kills the daemon `ms` after the start of `enter`, restarts it, and repeats `enter` if the daemon is in no swarm.
   */
  async function killDuring(enter: () => Promise<unknown>, ms: number): Promise<void> {
    let isOver = false;
    const entering = enter()
      .catch(() => {}) // its answer is lost with the daemon
      .finally(() => {
        isOver = true;
      });
    const file = join(daemon.host.stateDir, "d/swarm/member.json");
    while (!isOver && !existsSync(file)) await sleep(systemClock, 1);
    await sleep(systemClock, ms);
    await daemon.stop("SIGKILL");
    await entering;
    await daemon.start();
    const membership = await swarmInfo(daemon);
    assert.match(membership.LocalNodeState, /^(in)?active$/);
    if (membership.LocalNodeState === "inactive") await enter();
  }

  for (const ms of moments) {
    it(`has created the swarm, or can create it again (${ms} ms)`, async () => {
      await killDuring(() => skep(daemon, "swarm", "init"), ms);
      await until("a leader", 10_000, async () =>
        (await daemon.skep("node", "ls")).stdout.includes("Leader"),
      );
      await skep(daemon, "swarm", "leave", "--force");
    });
    it(`has joined, or can join again (${ms} ms)`, async () => {
      await killDuring(() => joinSwarm(daemon, "worker", leader), ms);
      await until("the node ready", 10_000, async () =>
        (await nodesOf(leader)).some(
          ({ Status, Spec }) => Spec.Role === "worker" && Status.State === "ready",
        ),
      );
      await skep(daemon, "swarm", "leave", "--force");
      await until("the node down", 10_000, async () =>
        (await nodesOf(leader)).every(
          ({ Status, Spec }) => Spec.Role === "manager" || Status.State !== "ready",
        ),
      );
    });
  }

  it("is in no swarm if it had begun to leave, even with a separate disk for Raft", async () => {
    const raft = join(daemon.host.stateDir, "d/swarm/raft");
    mkdirSync(raft);
    await runCommand("mount", ["-t", "tmpfs", "none", raft]);
    await skep(daemon, "swarm", "init");
    // Many files make leaving slow.
    const others = Array.from({ length: 20_000 }, (_, at) => join(raft, `file${at}`));
    for (const path of others) writeFileSync(path, "");
    const leaving = daemon.skep("swarm", "leave", "--force");
    while (others.every((path) => existsSync(path))) await sleep(systemClock, 1);
    await daemon.stop("SIGKILL");
    await leaving;
    assert.ok(
      others.some((path) => existsSync(path)),
      "killed too late",
    );
    await daemon.start();
    assert.deepEqual(readdirSync(raft), [], "half of it is still there");
    await skep(daemon, "swarm", "init");
    await skep(daemon, "swarm", "leave", "--force");
  });
});
