import { must } from "../../../src/base/assert.ts";
import { forecastSteps } from "../../../src/platform/problems/manager/risks/forecast.ts";
import type { WorldOptions } from "../cluster/world.ts";
import { Host } from "./host.ts";
import { Operator } from "./operator.ts";
import {
  brokenPromise,
  hostsOf,
  overbookedHost,
  type Promised,
  promisesOf,
  type Workload,
} from "./promises.ts";
import { expectWithin, runScenario, runUntil } from "./run.ts";
import { Swarm } from "./swarm.ts";

/** What may happen while the databases of a lost host wait for their restores. None of it voids a promise. */
export const disturbances = [
  "undisturbed",
  "leader's daemon restarted",
  "greedy service created",
  "host returns early",
] as const;

/** A new leader's wait, and the restores. */
const keptMsMax = 360_000;
/** For everything that fits to start, and to get a backup. */
const settleMs = 90_000;

/** Several services with reservations lose a host. Whatever `swarm check` promised before must happen. */
export class ReservationSim {
  readonly world: Swarm;
  readonly operations = 0;
  readonly #operator: Operator;
  readonly #workloads: Workload[] = [];

  constructor({ seed, onEvent }: Pick<WorldOptions, "seed" | "onEvent">) {
    const world = new Swarm(seed, undefined);
    world.timeline.onEvent = onEvent;
    this.world = world;
    const size = world.pick([3, 3, 4]);
    for (let number = 1; number <= size; number += 1) world.hosts.push(new Host(number, world));
    this.#operator = new Operator(world);
  }

  async run(): Promise<void> {
    const { world } = this;
    const check = (): void => {
      const host = overbookedHost(this.#workloads, world.hosts);
      if (host) world.report(`the tasks on ${host} reserve more memory than it has`);
    };
    await runScenario(world, check, async () => {
      const home = must(world.pick(world.hosts), "a host");
      await this.#begin(home);
      await this.#loseHost(home);
    });
  }

  // The first databases start on `home`, while it is the only active node.
  async #begin(home: Host): Promise<void> {
    const [world, operator] = [this.world, this.#operator];
    await operator.createSwarm(3, home);
    const sizes = world.pick([
      [7, 7],
      [5, 5, 5],
      [9, 6],
      [8, 4, 3],
      [2, 2, 10],
    ]);
    for (const memoryGiB of sizes) this.#addDatabase(memoryGiB);
    const whyNot = () => this.#workloads.find(({ name }) => hostsOf([home], name).length === 0);
    await expectWithin(world, 60_000, () => whyNot() && "a database is not up");
    operator.activateAll();
    if (world.chance(0.3)) this.#addDatabase(world.between(2, 8));
    for (let count = world.between(1, 2); count > 0; count -= 1)
      this.#addStateless(world.pick([1, 1, 2, 3, 4, 6]), world.between(1, 4));
    await runUntil(world, settleMs);
  }

  async #loseHost(host: Host): Promise<void> {
    const { world } = this;
    const before = this.#workloads.map(({ name }) => ({
      ...{ name, target: undefined },
      replicas: hostsOf(world.hosts, name).length,
    }));
    const promises = this.#check(host);
    const disturbance = world.pick(disturbances);
    world.note("power cut", host);
    host.cutPower();
    await runUntil(world, world.between(25_000, 45_000));
    world.note(disturbance);
    if (disturbance === "host returns early") {
      host.start();
      await expectWithin(world, keptMsMax, () => brokenPromise(before, world.hosts));
      return;
    }
    if (disturbance === "greedy service created") this.#addStateless(3, 10);
    if (disturbance === "leader's daemon restarted") await this.#restartLeader();
    await expectWithin(world, keptMsMax, () => brokenPromise(promises, world.hosts));
    await runUntil(world, 30_000);
    const broken = brokenPromise(promises, world.hosts);
    if (broken) throw new Error(`after the restores, ${broken}`);
  }

  #check(host: Host): Promised[] {
    const { world } = this;
    const { store } = must(world.leader?.manager, "a leader");
    const request = { node: host.name, sites: new Map() };
    const steps = forecastSteps(store.view(), request, host.clockOf(host.newProcess()).now());
    let step = steps.next();
    while (!step.done) step = steps.next();
    const forecast = must(step.value.nodes[0], "the host's forecast");
    for (const { risk } of [...forecast.volumes, ...forecast.unplaced])
      world.story.push(`        ${risk?.text}`);
    const promises = promisesOf(forecast, this.#workloads, world.hosts);
    const restores = promises.filter(({ target }) => target).length;
    world.count(restores < forecast.volumes.length ? "a volume left out" : "all volumes promised");
    if (restores > 1) world.count("several restores promised");
    return promises;
  }

  async #restartLeader(): Promise<void> {
    const { leader } = this.world;
    leader?.stopDaemon();
    await runUntil(this.world, 3_000);
    leader?.start();
  }

  #addDatabase(memoryGiB: number): void {
    const name = `db${this.#workloads.length}`;
    const volumes = this.world.chance(0.2) ? [`${name}-data`, `${name}-wal`] : [`${name}-data`];
    this.#add({ name, memoryGiB, replicas: 1, volumes });
  }

  #addStateless(memoryGiB: number, replicas: number): void {
    this.#add({ name: `web${this.#workloads.length}`, memoryGiB, replicas, volumes: [] });
  }

  #add(settings: Omit<Workload, "restoreAfterMs">): void {
    const workload = { ...settings, restoreAfterMs: this.world.pick([60_000, 60_000, 90_000]) };
    this.#workloads.push(workload);
    this.world.story.push(`        ${JSON.stringify(workload)}`);
    const { restoreAfterMs } = workload;
    this.#operator.deployService(workload, { restoreAfterMs, maxLossMs: 3_600_000 });
  }
}
