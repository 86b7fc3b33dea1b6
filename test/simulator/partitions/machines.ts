import type { Random } from "../../../src/base/random.ts";
import type { SimHost } from "./host.ts";
import type { Witness } from "./witness.ts";
import { pick } from "./workloads.ts";

/** Switches machines on and off, of which several may belong to one node. */
export class Machines {
  /** The only machine that has no node's name. */
  clone: SimHost | undefined;
  /** A manager whose Raft has stopped, because its log lacks entries that it had acknowledged. */
  broken: SimHost | undefined;
  readonly #witness: Witness;
  readonly #hosts: SimHost[];
  #addresses = 0;

  /** `hosts` is the witness's list, which has one machine for each node. */
  constructor(witness: Witness, hosts: SimHost[]) {
    this.#witness = witness;
    this.#hosts = hosts;
  }

  get all(): SimHost[] {
    return this.clone ? [this.clone, ...this.#hosts] : this.#hosts;
  }

  /** Makes the machine the one that has its name. */
  install(host: SimHost): SimHost {
    const { world, ground } = this.#witness;
    const { name, manager } = host;
    this.#hosts[this.#hosts.findIndex((one) => one.name === name)] = host;
    if (manager === undefined) return host;
    world.members.managers.set(manager.raftId, manager);
    manager.onLostEntries = (reason) => {
      ground.tell(`  ${name} stops its manager: ${reason}`);
      world.count("manager that has lost entries stopped");
      this.broken = host;
    };
    return host;
  }

  /** A worker that is another node than `host`, if there is one. */
  otherWorker(random: Random, host: SimHost): SimHost | undefined {
    const workers = this.#hosts.filter(
      ({ name, manager }) => !manager && this.#witness.isMember(name) && name !== host.name,
    );
    return workers.length > 0 ? pick(random, workers) : undefined;
  }

  giveNewAddress({ name }: SimHost): void {
    const { ground } = this.#witness;
    ground.tell(`${name} has the address ${ground.assign(name, `10.77.2.${++this.#addresses}`)}`);
  }

  powerOff(host: SimHost): void {
    this.#witness.ground.tell(`off: ${host.name}`);
    host.stop(true);
  }

  async boot(host: SimHost): Promise<void> {
    this.#witness.ground.tell(`boot: ${host.name}`);
    await host.boot();
  }
}
