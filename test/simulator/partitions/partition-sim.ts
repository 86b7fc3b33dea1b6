import { must } from "../../../src/base/assert.ts";
import { errorMessage } from "../../../src/base/errors.ts";
import { type Random, randomInteger } from "../../../src/base/random.ts";
import type { ServiceSpec } from "../../../src/gen/skep/ServiceSpec.ts";
import { isUnassigned } from "../../../src/manager/orchestrator/task-queries.ts";
import { seededRandom } from "../../support/seeded-random.ts";
import { workerNode } from "../cluster/agent.ts";
import type { ManagerNetworking, Mistake } from "../cluster/manager.ts";
import { profileOf } from "../cluster/profile.ts";
import { backUp, type Request, setAvailability } from "../cluster/volume-client.ts";
import { VolumeOracle } from "../cluster/volume-oracle.ts";
import { healedMaxMs, SimWorld, type WorldOptions } from "../cluster/world.ts";
import { AddressCheck } from "./check-addresses.ts";
import { ProblemCheck } from "./check-problems.ts";
import { checkRequests } from "./check-requests.ts";
import { whyNotAtRest } from "./check-rest.ts";
import { RunCheck } from "./check-runs.ts";
import { Connections } from "./connections.ts";
import { Copies } from "./copies.ts";
import type { DaemonSurroundings } from "./daemon.ts";
import { Dependencies } from "./dependencies.ts";
import { changes, controlFaults, Events, type Fault, otherFaults, shutdownMs } from "./events.ts";
import { Ground, tickMs } from "./ground.ts";
import { History } from "./history.ts";
import { SimHost } from "./host.ts";
import { Leases } from "./leases.ts";
import type { SimMember } from "./member.ts";
import { Witness } from "./witness.ts";
import {
  describeService,
  fillingService,
  pick,
  randomServices,
  rejectedService,
  reservedBytesOf,
  volumeName,
} from "./workloads.ts";

/** The time in which discovery notices that nothing is missing any more, and in which an election would start it. */
const quietMs = 8_000;

/** Up to five hosts with a few services, and time to heal after faults and changes, or after a restart of all hosts. */
export class PartitionSim {
  readonly world: SimWorld;
  operations = 0;
  readonly #random: Random;
  readonly #ground: Ground;
  readonly #connections: Connections;
  readonly #leases: Leases;
  readonly #mistake: Mistake | undefined;
  readonly #hosts: SimHost[] = [];
  readonly #members = new Map<string, SimMember>();
  readonly #copyRandom: Random;
  #copies: Copies | undefined;
  #check = (): void => {};

  constructor(options: WorldOptions) {
    this.#mistake = options.mistake;
    const networkingOf = (manager: string) => this.#networkingOf(manager);
    this.world = new SimWorld({ ...options, networkingOf }, (random) => ({
      ...profileOf(random, false),
      managers: pick(random, [1, 1, 1, 1, 1, 2, 2, 3, 3, 3]),
      workers: 0,
      snapshotEntries: 1_000,
      wallSkewMs: 0,
    }));
    // The scenario has numbers of its own, so that it stays the same when the product draws more or fewer.
    const seed = randomInteger(this.world.surroundings().random, 1, 2 ** 30);
    this.#random = seededRandom(seed);
    this.#copyRandom = seededRandom(seed + 5);
    this.#ground = new Ground(this.world.timeline);
    this.#leases = new Leases(this.world, this.#ground, seededRandom(seed + 3));
    this.#connections = new Connections(this.#ground, this.world.timeline);
  }

  async run(): Promise<void> {
    try {
      const witness = await this.#setUp();
      const { isDynamic } = this.#leases;
      const checks = [
        new RunCheck(witness),
        new ProblemCheck(witness),
        ...(isDynamic ? [new AddressCheck(witness)] : []),
      ];
      const dependencies = new Dependencies(witness);
      this.#check = () => {
        dependencies.step();
        checkRequests(witness);
        for (const one of checks) one.check();
      };
      const events = new Events(witness, this.#random, this.#leases);
      await this.world.pass(
        witness.isColdStart ? this.#planColdStart(witness, events) : this.#plan(events),
      );
      await this.#untilAtRest(witness);
      if (isDynamic) await this.#expectNoDiscovery(witness);
      if (witness.isColdStart) await this.#rebalanceAfterDrain(witness);
      if (!this.world.volumes) await this.#copyMachines(witness);
    } catch (error) {
      throw new Error([errorMessage(error), ...this.#ground.story].join("\n"), { cause: error });
    }
  }

  #networkingOf(manager: string): ManagerNetworking {
    return {
      address: this.#ground.addressOf(manager),
      resolveAddress: (member) =>
        this.#members.get(manager)?.discovery.book.resolve(member) ?? member.address,
      hosts: this.#connections.watchesOf(manager),
    };
  }

  async #setUp(): Promise<Witness> {
    const { world } = this;
    const ground = this.#ground;
    await world.begin();
    const managers = [...world.members.managers.values()].map(({ name }) => name);
    const size = randomInteger(this.#random, Math.max(2, managers.length), 5);
    const workers = Array.from({ length: size - managers.length }, (_, at) => `w${at + 1}`);
    const names = [...managers, ...workers];
    const isColdStart = this.#random.float() < (this.#leases.isDynamic ? 0.5 : 0.3);
    const specs = randomServices(this.#random, names, isColdStart);
    if (specs.some(({ task }) => task?.container?.mounts.length))
      world.addVolumes(new VolumeOracle(world.report, world.count));
    world.count(`managers: ${managers.length}`);
    ground.story.push(`hosts: ${names.join(", ")}`);
    await world.pass(1_000);
    await this.#request(async (control, store) => {
      for (const name of workers) await store.update((tx) => tx.create("node", workerNode(name)));
      for (const name of managers) await setAvailability(name, "ACTIVE")(control, store);
    });
    const surroundings: DaemonSurroundings = {
      ...world.surroundings(),
      ground,
      connections: this.#connections,
      servers: new Map(),
      members: this.#members,
      mistake: this.#mistake,
      onAssignments: (host, history) => this.#copies?.check.onAssignments(host, history),
      onRefusedAsCopy: (host, reason) => {
        if (this.#copies) this.#copies.check.onRefusedAsCopy(host, reason);
        else world.report(`${host.name} is refused as a clone: ${reason}`);
      },
    };
    const history = new History(world.timeline);
    for (const name of names) {
      const manager = [...world.members.managers.values()].find((one) => one.name === name);
      const volumes = world.volumes?.addNode(name);
      this.#hosts.push(new SimHost(name, surroundings, { manager, volumes, history }));
      ground.names.push(name);
    }
    for (const host of this.#hosts) host.start();
    const witness = new Witness(world, ground, this.#hosts);
    witness.isColdStart = isColdStart;
    this.#tick(witness);
    await this.#untilAtRest(witness);
    await this.#createServices(witness, specs);
    if (reservedBytesOf(specs[0]?.task) > 0 && this.#random.float() < 0.6)
      await this.#createServices(witness, [
        fillingService(names.map((name) => witness.freeBytesOn(name))),
      ]);
    const waiting = [...witness.view.all("task")].filter(isUnassigned);
    for (const { id } of witness.services) {
      const hosts = ground.running(id).map(({ host }) => host);
      if (waiting.length === 0) witness.initialHosts.set(id, hosts);
      // After a cold start, tasks that have been waiting may get the memory of any service.
      if (hosts.length === 0 || (isColdStart && waiting.length > 0)) witness.target(id);
    }
    if (!isColdStart && reservedBytesOf(specs[0]?.task) > 0)
      await this.#createServices(witness, [rejectedService(pick(this.#random, names))]);
    if (world.volumes) await this.#request(backUp(volumeName));
    return witness;
  }

  async #createServices(witness: Witness, specs: readonly ServiceSpec[]): Promise<void> {
    for (const spec of specs) {
      this.#ground.story.push(describeService(spec));
      await this.#request((control) => control.createService({ spec }));
      await this.world.pass(1_000);
    }
    await this.#untilAtRest(witness);
  }

  /** The checks of partial failures end here, since they assume one machine for each node, and one history. */
  async #copyMachines(witness: Witness): Promise<void> {
    const copies = new Copies(witness, this.#hosts, this.#copyRandom, {
      request: (request) => this.#request(request),
      untilAtRest: () => this.#untilAtRest(witness),
    });
    this.#copies = copies;
    this.#ground.onRun = () => {};
    this.#check = () => copies.step();
    await copies.run();
  }

  /** Checks that no node of a healthy cluster searches, not even when the leader changes. */
  async #expectNoDiscovery({ leader }: Witness): Promise<void> {
    const { world } = this;
    await world.pass(quietMs);
    const sinceMs = world.timeline.nowMs;
    if (world.members.managers.size > 1) {
      this.#ground.tell("the leader hands over");
      await world.settled(leader?.raft?.transferLeadership());
      world.count("election in a healthy cluster");
    }
    await world.pass(quietMs);
    const host = this.#hosts.find(({ daemon }) =>
      daemon?.member.dials.some(({ atMs }) => atMs > sinceMs),
    );
    if (host) throw new Error(`${host.name} searches for nodes, though none is missing`);
  }

  /** Moves tasks that still remember their origins, which must not draw them back. */
  async #rebalanceAfterDrain(witness: Witness): Promise<void> {
    const name = pick(this.#random, this.#ground.names);
    witness.initialHosts.clear();
    for (const { id } of witness.services) witness.target(id);
    this.#ground.tell(`drain, return and rebalance: ${name}`);
    // A rebalance stops healthy tasks on purpose.
    this.#ground.onRun = () => {};
    for (const availability of ["DRAIN", "ACTIVE"] as const) {
      await this.#request(setAvailability(name, availability));
      await this.world.pass(5_000);
    }
    await this.#request((control) => control.rebalanceService({ ref: "web" }));
    await this.#untilAtRest(witness);
  }

  /** Restarts all hosts, together or one after the other. Returns the time until the last one has booted. */
  #planColdStart(witness: Witness, events: Events): number {
    const random = this.#random;
    const isOrderly = random.float() < 0.5;
    const [withinMs, offMaxMs] = [
      pick(random, [1, 10_000, 90_000]),
      pick(random, [20_000, 120_000]),
    ];
    const bootsMs = this.#hosts.map((host) => {
      const [atMs, offMs] = [
        randomInteger(random, 0, withinMs),
        randomInteger(random, 2_000, offMaxMs),
      ];
      this.operations += 1;
      this.world.timeline.plan(atMs, undefined, "event", () =>
        events.restart(host, isOrderly, offMs),
      );
      const bootMs = atMs + shutdownMs + offMs;
      if (!this.#leases.isDynamic || random.float() > 0.15) return bootMs;
      // The host may move again before its first new address is recorded.
      const againMs = bootMs + randomInteger(random, 100, 20_000);
      this.world.timeline.plan(againMs, undefined, "event", () => {
        witness.initialHosts.clear();
        events.restart(host, false, offMs / 4);
      });
      return againMs + shutdownMs + offMs / 4;
    });
    return Math.max(...bootsMs);
  }

  /** Returns the time until the last fault has ended. */
  #plan(events: Events): number {
    const random = this.#random;
    const times = (min: number, max: number) =>
      Array.from({ length: randomInteger(random, min, max) });
    const plan = (atMs: number, act: () => void) => {
      this.operations += 1;
      this.world.timeline.plan(atMs, undefined, "event", act);
    };
    const { isDynamic } = this.#leases;
    const powerLosses = Array<Fault>(isDynamic ? 10 : 1).fill("power lost");
    const faults =
      random.float() < 0.35 && !isDynamic
        ? controlFaults
        : [...controlFaults, ...otherFaults, ...powerLosses];
    let endMs = 0;
    for (const _ of times(2, 4)) {
      const atMs = randomInteger(random, 2_000, endMs + 4_000);
      // Some end around the time when a node counts as down, and some outlast the time for naming them.
      const [minMs, maxMs] = pick(random, [
        [500, 10_000],
        [10_000, 20_000],
        [20_000, 45_000],
        [62_000, 70_000],
      ] as const);
      const forMs = randomInteger(random, minMs, maxMs);
      plan(atMs, () => events.inject(pick(random, faults), forMs));
      if (forMs % 4 === 0) plan(atMs + forMs / 4, () => events.crashAlone());
      if (forMs % 2 === 1) plan(atMs + forMs * 0.8, () => events.hang());
      endMs = Math.max(endMs, atMs + forMs);
    }
    const likely = ["crash", this.world.volumes ? "restore" : "update"] as const;
    for (const _ of random.float() < 0.35 ? [] : times(1, 3))
      plan(randomInteger(random, 0, endMs), () =>
        events.change(pick(random, [...changes, ...likely])),
      );
    return endMs;
  }

  #tick(witness: Witness): void {
    this.world.timeline.plan(tickMs, undefined, "tick", () => this.#tick(witness));
    this.#connections.check();
    this.#cutNetwork();
    witness.look();
    for (const { name, daemon } of this.#hosts) if (!this.#ground.away.has(name)) daemon?.step();
    this.#check();
  }

  // Raft and the transfers of volumes use the network of the other simulations.
  #cutNetwork(): void {
    const { network } = this.world.surroundings();
    const ground = this.#ground;
    network.mend();
    for (const from of this.#hosts) {
      const members = from.manager?.raft?.status().members;
      for (const to of this.#hosts) {
        const address = members?.find(({ nodeId }) => nodeId === to.name)?.address;
        const isRaft = from !== to && from.manager && to.manager;
        const works = isRaft
          ? address && from.daemon?.channels.keepLink(address) === to.name
          : ground.passes("control", from.name, to.name);
        if (!works) network.cut(from.name, to.name);
      }
    }
  }

  async #untilAtRest(witness: Witness): Promise<void> {
    const { timeline } = this.world;
    const untilMs = timeline.nowMs + healedMaxMs;
    for (let calm = 0; calm < 3;) {
      await this.world.pass(1_000);
      const why = whyNotAtRest(witness);
      calm = why === undefined ? calm + 1 : 0;
      if (why && timeline.nowMs > untilMs) throw new Error(`long after the last fault, ${why}`);
    }
  }

  async #request(request: Request): Promise<void> {
    const { control, store } = must(this.world.members.leader(), "a leader");
    const answer = request(must(control, "its methods"), must(store, "its store"));
    await this.world.settled(answer);
    await answer;
  }
}
