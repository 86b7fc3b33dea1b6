import { type Random, randomInteger } from "../../../src/base/random.ts";
import { seededRandom } from "../../support/seeded-random.ts";
import { HostClock } from "../world/sim-clock.ts";
import { SimNetwork } from "../world/sim-network.ts";
import { Timeline } from "../world/sim-timeline.ts";
import { SimAgent, workerNode } from "./agent.ts";
import { whyNotConverged } from "./convergence.ts";
import { ClusterFaults } from "./faults.ts";
import { type ManagerSurroundings, type Mistake, SimManager } from "./manager.ts";
import { SimMembers } from "./members.ts";
import { ClusterOracle, fingerprint } from "./oracle.ts";
import type { SimProfile } from "./profile.ts";
import type { DataOracle } from "./transfers.ts";
import { SimVolumes } from "./volumes.ts";

export interface WorldOptions extends Pick<ManagerSurroundings, "networkingOf"> {
  readonly seed: number;
  readonly mistake?: Mistake;
  readonly onEvent?: Timeline["onEvent"];
}

/** The time in which a cluster without faults has to become stable. */
export const healedMaxMs = 180_000;
/** The pause between attempts, since a client does not retry immediately after an error. */
const attemptEveryMs = 500;

/** A whole cluster of production components on simulated hosts, disks, clocks and links, all determined by one seed. */
export class SimWorld {
  readonly timeline = new Timeline();
  readonly counts = new Map<string, number>();
  readonly profile: SimProfile;
  readonly oracle: ClusterOracle;
  readonly members: SimMembers;
  readonly agents: SimAgent[] = [];
  readonly faults: ClusterFaults;
  readonly clientClock: HostClock;
  volumes: SimVolumes | undefined;
  readonly #options: WorldOptions;
  readonly #random: Random;
  readonly #network: SimNetwork;
  readonly #violations: string[] = [];

  constructor(options: WorldOptions, chooseProfile: (random: Random) => SimProfile) {
    const { timeline } = this;
    const random = seededRandom(options.seed);
    this.#options = options;
    timeline.onEvent = options.onEvent;
    this.#random = random;
    this.profile = chooseProfile(random);
    this.clientClock = new HostClock(timeline);
    this.#network = new SimNetwork(timeline, random, this.count);
    this.oracle = new ClusterOracle(this.count, this.report);
    this.#network.onSend = (from, message) => this.oracle.sent(from, message);
    const members = new SimMembers({
      timeline,
      random,
      make: (raftId) => this.#makeManager(raftId),
      onGone: (raftId) => {
        this.oracle.detach(raftId);
        this.#network.detach(raftId);
      },
      count: this.count,
    });
    this.members = members;
    this.faults = new ClusterFaults({
      timeline,
      network: this.#network,
      random,
      managers: members.managers,
      agents: this.agents,
      faultEveryMs: this.profile.faultEveryMs,
      count: this.count,
      addManager: () => void members.add(),
      demoteManager: () => members.demote(),
    });
  }

  /** Gives the workers disks for volumes. Call it before `begin`. */
  addVolumes(oracle: DataOracle): SimVolumes {
    this.volumes = new SimVolumes({
      ...this.surroundings(),
      oracle,
      agents: this.agents,
      seed: this.#options.seed,
      mistake: this.#options.mistake,
      leader: () => this.members.leader(),
      startAgain: (manager) => this.faults.startAgain(manager),
    });
    return this.volumes;
  }

  async step(): Promise<void> {
    this.timeline.step();
    await new Promise<void>((resolve) => void setImmediate(resolve));
    this.volumes?.check();
    const [violation] = this.#violations;
    if (violation !== undefined) throw new Error(violation);
  }

  async until(condition: () => boolean, maxMs: number, what: () => string): Promise<void> {
    const untilMs = this.timeline.nowMs + maxMs;
    for (let count = 0; this.timeline.nowMs < untilMs; count += 1) {
      await this.step();
      if (count % 25 === 0 && condition()) return;
    }
    throw new Error(`not within ${maxMs / 1000} s without faults: ${what()}`);
  }

  async begin(): Promise<void> {
    const { managers, workers } = this.profile;
    const first = this.members.first();
    const leads = (): boolean => first.leadership?.isLeading === true;
    await this.until(leads, 20_000, () => "a first leader");
    for (let at = 1; at <= workers; at += 1) {
      const name = `w${at}`;
      await this.settled(first.store?.update((tx) => tx.create("node", workerNode(name))));
      const agent = new SimAgent(name, this.surroundings(), this.volumes?.addNode(name));
      this.agents.push(agent);
      agent.start();
    }
    for (let at = 2; at <= managers; at += 1) await this.settled(this.members.add());
  }

  /** Waits until the cluster is stable, and every task runs. */
  async untilAllRuns(): Promise<void> {
    const why = (): string | undefined => {
      const view = this.members.leader()?.store?.view();
      return this.whyUnsettled() ?? (view && this.volumes?.whyNotRunning(view));
    };
    await this.until(
      () => why() === undefined,
      healedMaxMs,
      () => why() ?? "it did at last",
    );
  }

  async pass(ms: number): Promise<void> {
    const untilMs = this.timeline.nowMs + ms;
    while (this.timeline.nowMs < untilMs) await this.step();
  }

  async mustAnswer(what: string, ask: () => Promise<boolean>): Promise<void> {
    for (let attempt = 0; attempt < 10; attempt += 1) {
      if ((await this.settled(ask())) === true) return;
      await this.pass(attemptEveryMs);
    }
    throw new Error(`no ${what} is answered after the faults ended: ${this.members.describe()}`);
  }

  whyUnsettled(): string | undefined {
    const leader = this.members.leader();
    const store = leader?.store;
    if (leader === undefined || store === undefined) return "no leader";
    const members = leader.raft?.status().members.map(({ raftId }) => raftId) ?? [];
    const ours = fingerprint(store.view());
    for (const raftId of members) {
      const other = this.members.managers.get(raftId);
      const applied = other?.raft?.status().applied;
      if (other?.store === undefined || applied !== leader.raft?.status().applied) {
        return `member ${raftId} has not caught up: ${this.members.describe()}`;
      }
      if (fingerprint(other.store.view()) !== ours) return `the state of ${raftId} differs`;
    }
    const why =
      whyNotConverged(store.view(), this.agents.length) ??
      this.volumes?.oracle.whyUnfinished(store.view());
    return why && `${why}\n${this.agents.map((agent) => agent.describe()).join("\n")}`;
  }

  /** Runs events until the promise settles, and returns undefined if it rejects. */
  async settled<T>(promise: Promise<T> | undefined): Promise<T | undefined> {
    let outcome: { value: T | undefined } | undefined;
    const settle = (value: T | undefined): void => {
      outcome = { value };
    };
    promise?.then(settle, () => settle(undefined));
    if (promise === undefined) return undefined;
    const isSettled = (): boolean => outcome !== undefined;
    await this.until(isSettled, 60_000, () => "an answer");
    return outcome?.value;
  }

  #makeManager(raftId: number): SimManager {
    const { snapshotEntries, keepEntries, wallSkewMs } = this.profile;
    const manager = new SimManager(raftId, {
      ...this.surroundings(),
      oracle: this.oracle,
      mistake: this.#options.mistake,
      networkingOf: this.#options.networkingOf,
      raftOptions: { snapshotEntries: () => snapshotEntries, snapshotBytes: 1e9, keepEntries },
      ended: (manager) => this.faults.startAgain(manager),
    });
    manager.clock.setWallOffset(randomInteger(this.#random, -wallSkewMs, wallSkewMs));
    return manager;
  }

  surroundings() {
    return {
      timeline: this.timeline,
      network: this.#network,
      random: this.#random,
      managers: this.members.managers,
      count: this.count,
      report: this.report,
    };
  }

  readonly count = (event: string): void => {
    this.counts.set(event, (this.counts.get(event) ?? 0) + 1);
  };

  readonly report = (violation: string): void => {
    this.#violations.push(violation);
  };
}
