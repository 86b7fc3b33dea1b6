import type { Clock } from "../../../src/base/clock.ts";
import { errorMessage } from "../../../src/base/errors.ts";
import { checkLinearizable } from "../../support/raft/linearizability.ts";
import { RegisterRecorder, registerModel } from "../../support/raft/linearizability-register.ts";
import { EditingSim } from "../editing/editing-sim.ts";
import { ForecastSim } from "../forecast/forecast-sim.ts";
import { PartitionSim } from "../partitions/partition-sim.ts";
import type { RestoreMistake } from "../restores/mistakes.ts";
import { ReservationSim } from "../restores/reservation-sim.ts";
import { RestoreSim } from "../restores/restore-sim.ts";
import type { SimProcess } from "../world/sim-timeline.ts";
import { configKeys, SimClient, serviceKeys } from "./client.ts";
import { profileOf, volumesProfileOf } from "./profile.ts";
import type { VolumeClient } from "./volume-client.ts";
import { VolumeOracle } from "./volume-oracle.ts";
import { healedMaxMs, SimWorld, type WorldOptions } from "./world.ts";

export interface SimOptions extends WorldOptions {
  /** The minimum number of events. The first four fifths have faults. */
  readonly steps: number;
  /** The simulated time with faults, instead of a number of events. */
  readonly hours?: number;
  /** Uses five managers and the highest rate of faults. */
  readonly heaviest?: boolean;
  /** Runs services with volumes, and aims faults at their moves. */
  readonly volumes?: boolean | undefined;
  /** Runs a user who edits and deploys a project. The seed chooses the number of edits, and `steps` does not count. */
  readonly edits?: boolean | undefined;
  /** Compares the forecast with the loss of hosts. `steps` does not count. */
  readonly forecast?: boolean | undefined;
  /** Breaks hosts, daemons, control links and data paths one by one. `steps` does not count. */
  readonly partitions?: boolean | undefined;
  /** Takes hosts away from a database with a restore policy. `steps` does not count. */
  readonly restores?: boolean | undefined;
  readonly restoreMistake?: RestoreMistake;
  /** Is called at the end of each round with the totals so far. */
  readonly onRound?: (soFar: SimRound) => void;
}

export interface SimRound {
  readonly simulatedMs: number;
  readonly steps: number;
  readonly operations: number;
  readonly faults: number;
}

export interface SimResult {
  readonly traceHash: number;
  readonly steps: number;
  readonly simulatedMs: number;
  readonly operations: number;
  readonly counts: ReadonlyMap<string, number>;
}

/** Faults continue for this time before the cluster has to become stable. */
const roundMs = 600_000;

/** Runs one seed to its end. Rejects with the violation and its time. */
export async function runClusterSim(options: SimOptions): Promise<SimResult> {
  const sim = simOf(options);
  const { timeline, counts } = sim.world;
  try {
    await sim.run();
  } catch (error) {
    const at = `seed ${options.seed}, step ${timeline.steps}, ${(timeline.nowMs / 1000).toFixed(3)} s`;
    throw new Error(`${at}: ${errorMessage(error)}`, { cause: error });
  }
  const { traceHash, steps, nowMs: simulatedMs } = timeline;
  return { traceHash, steps, simulatedMs, operations: sim.operations, counts };
}

function simOf(options: SimOptions) {
  if (options.restores) {
    const hasReservations = options.seed % 4 === 0 && options.restoreMistake === undefined;
    return hasReservations ? new ReservationSim(options) : new RestoreSim(options);
  }
  if (options.partitions) return new PartitionSim(options);
  if (options.forecast) return new ForecastSim(options);
  return options.edits ? new EditingSim(options) : new ClusterSim(options);
}

/** Rounds of faults, in which clients change configs, services and volumes. */
class ClusterSim {
  readonly world: SimWorld;
  operations = 0;
  readonly #options: SimOptions;
  /** The values of the registers at the end of the last round. */
  readonly #held = new Map<string, string | null>();
  #rounds = 0;
  #moments = 0;
  readonly #oracle: VolumeOracle | undefined;

  constructor(options: SimOptions) {
    this.#options = options;
    this.world = new SimWorld(options, (random) =>
      options.volumes ? volumesProfileOf(random) : profileOf(random, options.heaviest ?? false),
    );
    if (options.volumes !== true) return;
    this.#oracle = new VolumeOracle(this.world.report, this.world.count);
    this.world.addVolumes(this.#oracle);
  }

  async run(): Promise<void> {
    const { steps, hours } = this.#options;
    const { timeline } = this.world;
    await this.world.begin();
    if (hours === undefined) {
      await this.#round(() => timeline.steps >= 0.8 * steps);
      while (timeline.steps < steps) await this.world.step();
      return;
    }
    const untilMs = timeline.nowMs + hours * 3_600_000;
    while (timeline.nowMs < untilMs) {
      const roundUntilMs = Math.min(untilMs, timeline.nowMs + roundMs);
      await this.#round(() => timeline.nowMs >= roundUntilMs);
    }
  }

  /**
   * Runs faults until `isOver`, then ends them, waits until the cluster is stable, and checks what the clients
   * observed.
   */
  async #round(isOver: () => boolean): Promise<void> {
    const { timeline } = this.world;
    this.#rounds += 1;
    // Every call and every response needs a time of its own.
    const recorder = new RegisterRecorder(() => this.#moments++);
    for (const [key, value] of this.#held) if (value !== null) recorder.holds(key, value);
    const clients = this.#makeClients(recorder);
    const operator = this.#oracle && this.world.volumes?.newClient(this.#oracle);
    const running = Promise.all([
      ...clients.map((client) => client.run()),
      operator?.run(this.world.clientClock.of(operator.process)),
    ]);
    this.world.faults.start();
    while (!isOver()) await this.world.step();
    this.world.faults.heal();
    for (const client of clients) client.isStopping = true;
    if (operator !== undefined) operator.isStopping = true;
    await this.#comeToRest(clients[0], running);
    if (operator !== undefined) await this.#runWithAllVolumes(operator);
    const history = recorder.history();
    this.operations += history.length;
    const verdict = checkLinearizable(registerModel, history);
    if (!verdict.ok && verdict.unfinished !== true) throw new Error(verdict.explanation);
    this.world.count(verdict.ok ? "history linearizable" : "history too hard to judge");
    this.world.oracle.forget();
    for (const agent of this.world.agents) agent.sweep();
    timeline.sweep();
    const { operations } = this;
    const { nowMs: simulatedMs, steps } = timeline;
    this.#options.onRound?.({ simulatedMs, steps, operations, faults: this.world.faults.injected });
    if (this.#options.hours !== undefined) await this.#refill();
  }

  /** Checks that every service runs again once no drain or constraint is in its way. */
  async #runWithAllVolumes(operator: VolumeClient): Promise<void> {
    await this.world.mustAnswer("deployment", () => operator.allowAll());
    await this.world.untilAllRuns();
  }

  /** Replaces the managers that were removed in the last round. */
  async #refill(): Promise<void> {
    const size = (): number => this.world.members.leader()?.raft?.status().members.length ?? 0;
    for (let tries = 0; size() < this.world.profile.managers && tries < 10; tries += 1) {
      await this.world.settled(this.world.members.add());
    }
  }

  #makeClients(recorder: RegisterRecorder): SimClient[] {
    const { clients, serviceShare, clientPauseMs } = this.world.profile;
    return Array.from({ length: clients }, (_, at) => {
      const clock = (process: SimProcess): Clock => this.world.clientClock.of(process);
      const client = new SimClient(10 * this.#rounds + at, clock, {
        ...this.world.surroundings(),
        recorder,
        serviceShare,
      });
      client.pauseMs = clientPauseMs;
      return client;
    });
  }

  /**
   * Checks that a leader is elected, all members catch up, no acknowledged write is missing, and all services are
   * stable.
   */
  async #comeToRest(client: SimClient | undefined, running: Promise<unknown>): Promise<void> {
    const members = this.world.members;
    const leads = (): boolean => members.leader()?.leadership?.isLeading === true;
    await this.world.until(leads, healedMaxMs, () => `a leader: ${members.describe()}`);
    // Earlier calls first get a response or time out.
    await this.world.settled(running);
    await this.world.mustAnswer("write", async () => {
      await client?.readOnce("config1");
      return (await client?.writeOnce("config1")) ?? false;
    });
    for (const key of [...configKeys, ...serviceKeys]) {
      await this.world.mustAnswer(
        `read of ${key}`,
        async () => (await client?.readOnce(key)) ?? false,
      );
      this.#held.set(key, client?.valueOf(key) ?? null);
    }
    const isSettled = (): boolean => this.world.whyUnsettled() === undefined;
    await this.world.until(
      isSettled,
      healedMaxMs,
      () => this.world.whyUnsettled() ?? "it did at last",
    );
    if (this.world.agents.length === 0) return;
    this.world.faults.changeLeaderWhileRestarting();
    await this.world.pass(4_000);
    await this.world.until(
      isSettled,
      healedMaxMs,
      () => this.world.whyUnsettled() ?? "it did at last",
    );
  }
}
