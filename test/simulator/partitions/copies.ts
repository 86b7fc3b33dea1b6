import { must } from "../../../src/base/assert.ts";
import { type Random, randomInteger } from "../../../src/base/random.ts";
import type { Request } from "../cluster/volume-client.ts";
import { HistoryCheck } from "./check-history.ts";
import { playClone } from "./clones.ts";
import { type CopyScene, noticeMs, type Role } from "./copy-scene.ts";
import { CopyUser } from "./copy-user.ts";
import type { SimHost } from "./host.ts";
import { Machines } from "./machines.ts";
import { playSnapshot } from "./snapshots.ts";
import type { Witness } from "./witness.ts";
import { pick } from "./workloads.ts";

export interface CopiesDeps {
  request(request: Request): Promise<void>;
  untilAtRest(): Promise<void>;
}

/** Clones machines and returns them to snapshots, while the user deploys. */
export class Copies implements CopyScene {
  readonly witness: Witness;
  readonly machines: Machines;
  readonly check: HistoryCheck;
  readonly random: Random;
  readonly #deps: CopiesDeps;
  readonly #user: CopyUser;
  #followsAdvice = false;

  constructor(witness: Witness, hosts: SimHost[], random: Random, deps: CopiesDeps) {
    this.witness = witness;
    this.machines = new Machines(witness, hosts);
    this.check = new HistoryCheck(witness);
    this.random = random;
    this.#deps = deps;
    this.#user = new CopyUser(witness, this.check, random);
  }

  async run(): Promise<void> {
    const { witness } = this;
    witness.ground.tell("remove all services");
    witness.initialHosts.clear();
    for (const { id } of [...witness.view.all("service")])
      await this.#deps.request((control) => control.removeService({ ref: id }));
    await this.deploy(1, 2);
    await this.#playRound();
    if (witness.world.members.managers.size === 1) await this.#playRound();
  }

  /** Is called at each tick. */
  step(): void {
    const { witness, machines } = this;
    // The state with the highest index need not be the leader's any more.
    witness.view = witness.leader?.store?.view() ?? witness.view;
    for (const { id } of witness.services) witness.target(id);
    machines.clone?.daemon?.step();
    this.check.check(machines.all);
    if (this.#followsAdvice) this.#user.followAdvice();
  }

  readonly chance = (share: number): boolean => this.random.float() < share;

  readonly wait = (maxMs: number): Promise<void> =>
    this.witness.world.pass(randomInteger(this.random, 500, maxMs));

  readonly deploy = async (min: number, max: number): Promise<void> => {
    for (let left = randomInteger(this.random, min, max); left > 0; left -= 1) {
      this.#user.deploy(this.machines.all);
      await this.wait(3_500);
    }
  };

  async #playRound(): Promise<void> {
    const { witness, machines } = this;
    const { world, ground, hosts } = witness;
    await this.deploy(0, 1);
    const members = hosts.filter(({ name }) => witness.isMember(name));
    const managers = members.filter(({ manager }) => manager);
    const host = pick(this.random, this.chance(0.7) ? managers : members);
    const managerRole: Role = managers.length > 1 ? "one of the managers" : "the only manager";
    // One of two managers that loses entries costs the quorum, whose return is no subject here.
    const mayRevert = !host.manager || managers.length !== 2;
    const play = mayRevert && this.chance(0.55) ? playSnapshot : playClone;
    await play(this, host, host.manager ? managerRole : "a worker");
    await this.wait(noticeMs);
    this.#followsAdvice = true;
    const isOn = () => hosts.every(({ name }) => ground.isOn(name));
    await world.until(isOn, 3 * noticeMs, () => "all hosts have booted");
    if (machines.broken) await this.#remove(machines.broken);
    await this.#deps.untilAtRest();
    this.#followsAdvice = false;
  }

  /** Follows the advice for a manager that has lost entries, up to where its machine would join as a new node. */
  async #remove(host: SimHost): Promise<void> {
    const { witness } = this;
    const { world, ground } = witness;
    const { name } = host;
    ground.tell(`demote and remove: ${name}`);
    const hasLeader = () => witness.leader !== undefined;
    await world.until(hasLeader, noticeMs, () => "a leader");
    await this.#deps.request(async (control) => {
      const { node } = await control.getNode({ ref: name });
      const spec = { ...must(node?.spec, "a spec"), desiredRole: "WORKER" as const };
      await control.updateNode({ nodeId: name, version: node?.meta?.version ?? null, spec });
    });
    await world.pass(noticeMs);
    await this.#deps.request((control) => control.removeNode({ ref: name, force: true }));
    this.machines.powerOff(host);
  }
}
