import assert from "node:assert/strict";
import { must } from "../../../src/base/assert.ts";
import { type Random, randomInteger } from "../../../src/base/random.ts";
import type { NodeForecast } from "../../../src/gen/skep/NodeForecast.ts";
import { hasEnded, shouldRun } from "../../../src/manager/orchestrator/task-queries.ts";
import { isGlobal } from "../../../src/model/service-mode.ts";
import { toDuration } from "../../../src/model/time.ts";
import { forecast } from "../../../src/platform/problems/manager/risks/forecast.ts";
import type { StoreView } from "../../../src/store/store-view.ts";
import type { SimAgent } from "../cluster/agent.ts";
import type { SimManager } from "../cluster/manager.ts";
import { profileOf } from "../cluster/profile.ts";
import { type Request, setAvailability } from "../cluster/volume-client.ts";
import { VolumeOracle } from "../cluster/volume-oracle.ts";
import { healedMaxMs, SimWorld, type WorldOptions } from "../cluster/world.ts";
import { randomService } from "./services.ts";

/** Asks for the forecast, takes a host away, and compares; then once more, with that host still gone. */
export class ForecastSim {
  readonly world: SimWorld;
  operations = 0;
  readonly #random: Random;
  readonly #disks: VolumeOracle;

  constructor(options: WorldOptions) {
    this.world = new SimWorld(options, (random) => ({
      ...profileOf(random, false),
      // Heartbeats between managers are most of the events, so most seeds have one manager.
      managers: random.float() < 0.8 ? 1 : randomInteger(random, 2, 4),
      workers: randomInteger(random, 2, 4),
      snapshotEntries: 1_000,
    }));
    this.#random = this.world.surroundings().random;
    this.#disks = new VolumeOracle(this.world.report, this.world.count);
    this.world.addVolumes(this.#disks);
  }

  async run(): Promise<void> {
    await this.#setUp();
    const { agents, members } = this.world;
    for (let round = 0; round < 2; round += 1) {
      const managers = [...members.managers.values()];
      if (this.#random.float() < (managers.length > 1 ? 0.6 : 0.03)) {
        if (!(await this.#loseManager(this.#pickLiving(managers)))) return;
      } else {
        await this.#loseWorker(this.#pickLiving(agents));
      }
    }
  }

  async #setUp(): Promise<void> {
    const { world } = this;
    await world.begin();
    await this.#request((_, store) =>
      store.update((tx) => {
        const cluster = must(tx.cluster(), "the cluster");
        const dispatcher = { heartbeatPeriod: toDuration(1_000) };
        tx.update("cluster", { ...cluster, spec: cluster.spec && { ...cluster.spec, dispatcher } });
      }),
    );
    await this.#untilAtRest();
    // After a drain that has ended, the replicas are not spread.
    const drained = this.#random.float() < 0.4 ? this.#pickLiving(world.agents).name : "";
    if (drained) await this.#request(setAvailability(drained, "DRAIN"));
    const specs = Array.from({ length: randomInteger(this.#random, 2, 6) }, (_, at) =>
      randomService(`s${at}`, this.#random, world.agents.length),
    );
    await this.#request(async (control) => {
      for (const spec of specs) await control.createService({ spec });
    });
    await this.#untilAtRest();
    if (!drained || this.#random.float() < 0.5) return;
    await this.#request(setAvailability(drained, "ACTIVE"));
    await this.#untilAtRest();
  }

  /** Returns whether the cluster still takes writes. */
  async #loseManager(manager: SimManager): Promise<boolean> {
    const { world } = this;
    const { quorum } = await this.#ask(manager.name);
    manager.crash(true);
    if (quorum) {
      await world.pass(8_000);
      assert.equal(world.members.leader()?.name, undefined, "a leader without the quorum");
    } else {
      await this.#untilAtRest(); // This takes a write, of the manager's reachability.
    }
    world.count(quorum ? "quorum lost" : "quorum kept");
    return !quorum;
  }

  async #loseWorker(agent: SimAgent): Promise<void> {
    const said = await this.#ask(agent.name);
    const copies = [
      ...must(
        this.#disks.hosts.find(({ name }) => name === agent.name),
        "the disk",
      ).copies,
    ];
    const before = this.#running();
    agent.crash();
    const during = this.#running();
    await this.#untilAtRest();
    const after = this.#running();
    for (const service of this.#view().all("service")) {
      const { id } = service;
      const pause = said.pauses.find(({ serviceId }) => serviceId === id);
      const unplaced = said.unplaced.filter(({ serviceId }) => serviceId === id);
      const told = {
        pauses: pause !== undefined,
        staysDown: pause?.resumes === false,
        lacks: unplaced.reduce((sum, { tasks }) => sum + tasks, 0),
      };
      const seen = {
        pauses: before(id) > 0 && during(id) === 0,
        staysDown: before(id) > 0 && after(id) === 0,
        lacks: (isGlobal(service) ? during(id) : before(id)) - after(id),
      };
      assert.deepEqual(
        told,
        seen,
        `${service.spec?.annotations?.name} without ${agent.name}: ${JSON.stringify({ told, seen })}`,
      );
      for (const { cause } of unplaced) this.world.count(cause);
      if (pause) this.world.count(pause.resumes ? "paused" : "stayed down");
      else if (after(id) > during(id)) this.world.count("replaced without a pause");
    }
    assert.equal(said.quorum, null);
    assert.deepEqual(
      new Set(said.volumes.map(({ volume }) => volume)),
      new Set(copies.map(({ name }) => name)),
    );
  }

  async #ask(node: string): Promise<NodeForecast> {
    const { clock, process } = must(this.world.members.leader(), "a leader");
    this.operations += 1;
    const { nodes } = await forecast(
      this.#view(),
      { node: "", sites: new Map() },
      clock.of(must(process, "its process")),
    );
    return must(
      nodes.find(({ nodeId }) => nodeId === node),
      "the node's forecast",
    );
  }

  /** How many containers each service has now, by the workers' own accounts. */
  #running(): (serviceId: string) => number {
    const tasks = this.world.agents.flatMap((agent) => agent.runningTasks());
    return (id) => tasks.filter(({ serviceId }) => serviceId === id).length;
  }

  async #untilAtRest(): Promise<void> {
    const { world } = this;
    let busyAtMs = world.timeline.nowMs;
    const isAtRest = (): boolean => {
      if (this.#whatIsBusy() !== undefined) busyAtMs = world.timeline.nowMs;
      return world.timeline.nowMs - busyAtMs > 1_000;
    };
    await world.until(isAtRest, healedMaxMs, () => `${this.#whatIsBusy()} to come to rest`);
  }

  #whatIsBusy(): string | undefined {
    const { agents, members } = this.world;
    if (members.leader()?.leadership?.isLeading !== true) return "the election";
    const view = this.#view();
    const worker = agents.find(
      ({ name, process }) =>
        view.get("node", name)?.status?.state !== (process ? "READY_NODE" : "DOWN"),
    );
    const manager = [...members.managers.values()].find(
      ({ name, process }) =>
        view.get("node", name)?.managerStatus?.reachability !==
        (process ? "REACHABLE" : "UNREACHABLE"),
    );
    const task = [...view.all("task")].find((one) => {
      if (hasEnded(one)) return false;
      if (view.get("node", one.nodeId)?.status?.state === "DOWN") return shouldRun(one);
      if (!shouldRun(one)) return one.status?.state === "RUNNING";
      return (
        one.status?.state !== "RUNNING" &&
        !(one.status?.state === "PENDING" && one.status.err !== "")
      );
    });
    return (worker ?? manager ?? task?.serviceAnnotations)?.name;
  }

  async #request(request: Request): Promise<void> {
    const { control, store } = must(this.world.members.leader(), "a leader");
    const answer = request(must(control, "its methods"), must(store, "its store"));
    await this.world.settled(answer);
    await answer;
  }

  #view(): StoreView {
    return must(this.world.members.leader()?.store, "a leader").view();
  }

  #pickLiving<Host extends SimAgent | SimManager>(hosts: readonly Host[]): Host {
    const living = hosts.filter(({ process }) => process !== undefined);
    return must(living[Math.floor(this.#random.float() * living.length)], "a host");
  }
}
