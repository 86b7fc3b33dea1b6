import { must } from "../../../src/base/assert.ts";
import type { RestorePolicy } from "../../../src/model/backups/backup-labels.ts";
import type { WorldOptions } from "../cluster/world.ts";
import { type Fault, Faults, losses, otherFaults } from "./faults.ts";
import { Host } from "./host.ts";
import type { RestoreMistake } from "./mistakes.ts";
import { Operator } from "./operator.ts";
import { Oracle } from "./oracle.ts";
import { expectWithin, runScenario, runUntil } from "./run.ts";
import { Swarm } from "./swarm.ts";

interface RestoreSimOptions extends Pick<WorldOptions, "seed" | "onEvent"> {
  readonly restoreMistake?: RestoreMistake;
  readonly example?: Example;
}

/** Fixed faults in place of the drawn ones. Of three hosts, h1 is the only manager, and h3 has the database. */
export interface Example {
  readonly policy: RestorePolicy;
  readonly steps: readonly {
    readonly fault: Fault;
    readonly host: string;
    readonly forMs?: number;
    /** The time until the next step. */
    readonly thenMs: number;
  }[];
}

const rounds = 2;
/** The time in which the database must run again once all faults are over. */
const repairedMsMax = 120_000;

/** A database with a restore policy, in rounds of faults. After each round, everything is repaired. */
export class RestoreSim {
  readonly world: Swarm;
  readonly operations = 0;
  readonly #operator: Operator;
  readonly #oracle: Oracle;
  readonly #faults: Faults;
  readonly #managers: number;
  readonly #example: Example | undefined;

  constructor({ seed, restoreMistake, onEvent, example }: RestoreSimOptions) {
    const world = new Swarm(seed, restoreMistake);
    world.timeline.onEvent = onEvent;
    this.world = world;
    this.#example = example;
    this.#managers = example ? 1 : world.pick([1, 3, 3, 5]);
    const size = Math.max(3, this.#managers + world.pick([0, 1, 2, 2]));
    for (let number = 1; number <= size; number += 1) world.hosts.push(new Host(number, world));
    this.#operator = new Operator(world);
    this.#oracle = new Oracle(
      world,
      must(example ? world.host("h3") : world.pick(world.hosts), "a host"),
    );
    this.#faults = new Faults(world, this.#operator, this.#oracle);
    world.onEntry = (...entry) => this.#oracle.onEntry(...entry);
    world.onNote = (event, hostName) => {
      const host = world.host(hostName);
      this.#oracle.onNote(event, host);
      this.#faults.aim(event, host);
    };
  }

  async run(): Promise<void> {
    const check = (stepMs: number) => this.#oracle.tick(stepMs);
    await runScenario(this.world, check, async () => {
      await this.#begin();
      if (this.#example) await this.#play(this.#example);
      else for (let round = 0; round < rounds; round += 1) await this.#round();
    });
  }

  async #begin(): Promise<void> {
    const [world, operator, oracle] = [this.world, this.#operator, this.#oracle];
    world.note(`managers: ${this.#managers}`, undefined, `of ${world.hosts.length} hosts`);
    await operator.createSwarm(this.#managers, oracle.home);
    const policy = this.#example?.policy ?? this.#faults.drawPolicy();
    world.story.push(`        ${JSON.stringify(policy)}`);
    operator.deploy(policy);
    await expectWithin(world, 60_000, () =>
      oracle.isServing ? undefined : "the database is not up",
    );
    operator.activateAll();
    if (this.#example || world.chance(0.95)) await runUntil(world, 120_000, () => oracle.isSettled);
  }

  async #play({ steps }: Example): Promise<void> {
    for (const { fault, host, forMs, thenMs } of steps) {
      this.#faults.inject(fault, must(this.world.host(host), "a host"), forMs);
      await runUntil(this.world, thenMs);
    }
    await this.#repair();
  }

  async #round(): Promise<void> {
    const [world, oracle, faults] = [this.world, this.#oracle, this.#faults];
    await runUntil(world, world.between(0, 40_000));
    faults.isAiming = true;
    const count = world.pick([1, 2, 2, 3, 4, 6]);
    const lossAt = world.chance(0.7) ? world.between(0, count - 1) : -1;
    for (let index = 0; index < count; index += 1) {
      if (index > 0) await runUntil(world, world.between(0, world.pick([1_000, 20_000, 90_000])));
      if (index === lossAt) {
        const durationMs = world.chance(0.7) ? undefined : faults.drawDuration();
        faults.inject(world.pick(losses), oracle.home, durationMs);
        continue;
      }
      this.#injectAny();
    }
    const { home } = oracle;
    const isReplaced = () => oracle.home !== home && oracle.isServing;
    await runUntil(world, (oracle.policy?.restoreAfterMs ?? 60_000) + 40_000, isReplaced);
    if (oracle.isRestoreDue) await runUntil(world, 600_000, () => !oracle.isRestoreDue);
    if (!oracle.isServing) world.count("down until the repair");
    await runUntil(world, world.between(0, 20_000));
    if (isReplaced() && world.chance(0.5)) {
      // The old host returns to a swarm that has other trouble.
      this.#injectAny();
      await runUntil(world, world.between(0, 10_000));
      faults.repair(home);
      await runUntil(world, world.between(0, 80_000));
    }
    await this.#repair();
  }

  #injectAny(): void {
    const [world, { home }] = [this.world, this.#oracle];
    const victim = world.pick([home, world.leader, world.pick(world.hosts)]);
    const fault = world.chance(0.2) ? world.pick(losses) : world.pick(otherFaults);
    this.#faults.inject(fault, victim ?? home, this.#faults.drawDuration());
  }

  async #repair(): Promise<void> {
    const [world, oracle, faults] = [this.world, this.#oracle, this.#faults];
    faults.isAiming = false;
    // The hosts return one by one, or all at once.
    for (const host of world.chance(0.5) ? world.hosts : []) {
      faults.repair(host);
      await runUntil(world, world.between(0, 8_000));
    }
    faults.repair();
    await runUntil(world, 600_000, () => world.hosts.every(({ pause }) => pause === undefined));
    for (const host of world.hosts) host.start();
    await expectWithin(world, repairedMsMax, () => {
      if (this.#operator.pending > 0) return "a request of the user is not accepted";
      return oracle.isServing ? oracle.whyUnfinished() : "the database is down";
    });
  }
}
