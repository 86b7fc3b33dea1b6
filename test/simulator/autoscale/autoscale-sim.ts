import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { must } from "../../../src/base/assert.ts";
import type { Random } from "../../../src/base/random.ts";
import type { Service } from "../../../src/gen/skep/Service.ts";
import type { Task } from "../../../src/gen/skep/Task.ts";
import { usageIntervalMs } from "../../../src/model/usage.ts";
import { aUsage } from "../../support/fakes/usage.ts";
import { seededRandom } from "../../support/seeded-random.ts";
import { SimAgent, workerNode } from "../cluster/agent.ts";
import { SimManager } from "../cluster/manager.ts";
import { SimMembers } from "../cluster/members.ts";
import { ClusterOracle } from "../cluster/oracle.ts";
import { SimNetwork } from "../world/sim-network.ts";
import { Timeline } from "../world/sim-timeline.ts";

/** Three managers and three workers of the cluster simulation, whose tasks share a load and report it. */
export class AutoscaleSim {
  readonly random: Random;
  readonly agents: readonly SimAgent[];
  /** The cores that all running tasks use together. */
  loadCpus = 0;
  /** A worker that keeps its session, but sends no measurements. */
  silentWorker: string | undefined;
  readonly #timeline = new Timeline();
  readonly #members: SimMembers;
  readonly #violations: string[] = [];

  constructor(seed: number) {
    const timeline = this.#timeline;
    const random = seededRandom(seed);
    const count = (): void => {};
    const report = (violation: string): void => void this.#violations.push(violation);
    const world = {
      timeline,
      random,
      count,
      report,
      network: new SimNetwork(timeline, random, count),
    };
    const oracle = new ClusterOracle(count, report);
    world.network.onSend = (from, message) => oracle.sent(from, message);
    const raftOptions = { snapshotEntries: () => 40, snapshotBytes: 1e9, keepEntries: 5 };
    this.#members = new SimMembers({
      ...world,
      make: (raftId) => new SimManager(raftId, { ...world, oracle, raftOptions, ended: () => {} }),
      onGone: () => {},
    });
    const { managers } = this.#members;
    this.agents = ["w1", "w2", "w3"].map((name) => new SimAgent(name, { ...world, managers }));
    this.random = random;
  }

  get leader(): SimManager {
    return must(this.#members.leader(), "a leader");
  }

  get web(): Service {
    return must(this.leader.store?.view().byName("service", "web"), "the service web");
  }

  get running(): Task[] {
    const tasks = [...(this.#members.leader()?.store?.view().all("task") ?? [])];
    return tasks.filter(
      (task) => task.desiredState === "RUNNING" && task.status?.state === "RUNNING",
    );
  }

  async formCluster(): Promise<void> {
    this.#members.first();
    await this.pass(5);
    await this.complete(this.#members.add());
    await this.complete(this.#members.add());
    for (const agent of this.agents) {
      await this.complete(
        this.leader.store?.update((tx) => tx.create("node", workerNode(agent.name))),
      );
      agent.start();
      this.#keepReporting(agent);
    }
    await this.pass(10);
  }

  /** Gives a call to the cluster the time to succeed. */
  async complete(call: Promise<unknown> | undefined): Promise<void> {
    await Promise.all([call, this.pass(2)]);
  }

  /** Lets simulated time pass. Rejects if the cluster violates a guarantee meanwhile. */
  async pass(seconds: number): Promise<void> {
    const untilMs = this.#timeline.nowMs + seconds * 1000;
    while (this.#timeline.nowMs < untilMs) {
      this.#timeline.step();
      await setImmediate();
    }
    assert.deepEqual(this.#violations, []);
  }

  #keepReporting(agent: SimAgent): void {
    this.#timeline.plan(usageIntervalMs, undefined, "usage", () => this.#keepReporting(agent));
    if (agent.process === undefined || agent.name === this.silentWorker) return;
    const { running } = this;
    const usage = aUsage({
      cpus: (this.loadCpus / running.length) * (0.97 + 0.06 * this.random.float()),
    });
    const own = running.filter(({ nodeId }) => nodeId === agent.name);
    const metrics = this.#members.leader()?.leadership?.added?.metrics;
    metrics?.report(
      agent.name,
      own.map(({ id }) => ({ taskId: id, usage })),
    );
  }
}
