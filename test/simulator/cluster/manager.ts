import type { Clock } from "../../../src/base/clock.ts";
import { ClusterError, isClusterError } from "../../../src/base/errors.ts";
import type { Logger } from "../../../src/base/log.ts";
import type { Random } from "../../../src/base/random.ts";
import { ClusterClock } from "../../../src/manager/cluster-clock.ts";
import type { ControlMethods } from "../../../src/manager/control/methods.ts";
import { Leadership } from "../../../src/manager/leadership.ts";
import { removedRaftIds } from "../../../src/manager/membership/removed-members.ts";
import { featureNames } from "../../../src/model/features/features.ts";
import { createControl } from "../../../src/platform/wiring/manager/control/all-methods.ts";
import type { PlatformLeader } from "../../../src/platform/wiring/manager/platform-leader.ts";
import { platformLeader } from "../../../src/platform/wiring/manager/platform-leader.ts";
import { RaftNode } from "../../../src/raft/node/raft-node.ts";
import type { RaftNodeOptions } from "../../../src/raft/node/raft-node-options.ts";
import type { StateMachine } from "../../../src/raft/node/state-machine.ts";
import type { RaftMember } from "../../../src/raft/storage/snapshot-store.ts";
import type { HostWatches } from "../../../src/rpc/host-watch.ts";
import { Store } from "../../../src/store/store.ts";
import { aCluster, aNode } from "../../support/fakes/builders.ts";
import { watchInvariants } from "../../support/invariants.ts";
import { HostClock } from "../world/sim-clock.ts";
import { SimDisk } from "../world/sim-disk.ts";
import { hostOf, type SimNetwork } from "../world/sim-network.ts";
import type { SimProcess, Timeline } from "../world/sim-timeline.ts";
import { ClusterOracle } from "./oracle.ts";

/** Bugs that a simulated manager can have on purpose. */
export type Mistake =
  /** Writes are acknowledged without a sync. */
  | "unsynced writes"
  /** Reads are answered from the local store without a read barrier. */
  | "stale reads"
  /** A member's state machine sometimes skips an entry. */
  | "skipped entry"
  /** A leader uses its own wall clock instead of the cluster's. */
  | "own time"
  /** The last pass of a move begins while a task still writes to the source. */
  | "early last pass"
  /** The tasks go on writing during the last pass of a backup. */
  | "no pause"
  /** Nodes do not search for managers whose addresses have changed. */
  | "no discovery"
  /** Nodes open their sessions without a check of history. */
  | "no checkpoints";

/** The view that a manager has of a network with addresses. Without one, a host's name is its address. */
export interface ManagerNetworking {
  readonly address: string;
  readonly resolveAddress: (member: RaftMember) => string;
  readonly hosts: HostWatches;
}

export interface ManagerSurroundings {
  readonly timeline: Timeline;
  readonly network: SimNetwork;
  readonly oracle: ClusterOracle;
  readonly random: Random;
  /** A deliberate bug, to check that the simulation finds it. */
  readonly mistake?: Mistake | undefined;
  readonly raftOptions: Pick<RaftNodeOptions, "snapshotEntries" | "snapshotBytes" | "keepEntries">;
  readonly networkingOf?: ((manager: string) => ManagerNetworking) | undefined;
  /** Is called when a manager's process has exited by itself. */
  ended(manager: SimManager): void;
  count(event: string): void;
  report(violation: string): void;
}

/** The parts of one run of a manager's process. */
interface Life {
  readonly process: SimProcess;
  readonly store: Store;
  readonly control: ControlMethods;
  raft: RaftNode | undefined;
  /** Makes this process the one that gets the messages for its Raft id. */
  listen?: () => void;
  leadership: Leadership<PlatformLeader> | undefined;
  /** The voters now, and those before the last membership change. */
  voters: readonly (readonly number[])[];
}

/** A simulated manager host with the daemon's raft node, store and leader components. */
export class SimManager {
  readonly raftId: number;
  /** The name of its machine, which is also its node id unless the machine is a clone. */
  readonly name: string;
  readonly disk: SimDisk;
  readonly clock: HostClock;
  readonly #world: ManagerSurroundings;
  #life: Life | undefined;
  #peers: readonly RaftMember[] = [];
  /** Whether the manager was removed from the group for good. */
  isRemoved = false;
  /** If set, it is called when Raft stops because the log lacks acknowledged entries, and the process runs on. */
  onLostEntries: ((reason: string) => void) | undefined;

  constructor(raftId: number, world: ManagerSurroundings, copyName?: string) {
    this.raftId = raftId;
    this.name = copyName ?? hostOf(raftId);
    this.#world = world;
    const { timeline, random, mistake, count } = world;
    const report = (violation: string): void => world.report(`${this.name}: ${violation}`);
    // Each seed uses both kinds of log: the real one, and one that guarantees only the minimum.
    const kind = raftId % 2 === 0 && copyName === undefined ? "segments" : "writes";
    this.disk = new SimDisk(mistake === "unsynced writes" ? "lies" : kind, {
      ...{ timeline, random, count, report },
    });
    this.clock = new HostClock(timeline);
  }

  /** A manager that has not started, with a copy of this one's disk. */
  copy(name: string, isAlone: boolean): SimManager {
    const world = this.#world;
    // The copies of a sole manager are separate Raft groups.
    const oracle = isAlone ? new ClusterOracle(world.count, world.report) : world.oracle;
    const copy = new SimManager(this.raftId, { ...world, oracle }, name);
    copy.disk.copyFrom(this.disk);
    copy.#peers = this.#peers;
    return copy;
  }

  /** Takes the place of a copy that has run while this process was paused. */
  resume(): void {
    this.#world.oracle.attach(this.raftId, this.disk);
    this.#life?.listen?.();
  }

  get member(): RaftMember {
    const address = this.#world.networkingOf?.(this.name).address ?? `${this.name}:2377`;
    return { raftId: this.raftId, nodeId: hostOf(this.raftId), address };
  }

  get process(): SimProcess | undefined {
    return this.#life?.process;
  }

  get isUp(): boolean {
    return this.#life?.raft !== undefined;
  }

  get raft(): RaftNode | undefined {
    return this.#life?.raft;
  }

  get store(): Store | undefined {
    return this.#life?.store;
  }

  get control(): ControlMethods | undefined {
    return this.#life?.control;
  }

  get leadership(): Leadership<PlatformLeader> | undefined {
    return this.#life?.leadership;
  }

  /** Starts a process. `peers` are the members that a joining manager contacts; the first manager has none. */
  start(peers: readonly RaftMember[] = this.#peers): void {
    if (this.#life !== undefined) return;
    this.#peers = peers;
    const { timeline, network, random } = this.#world;
    const process = { name: this.name, isAlive: true, pausedUntilMs: 0 };
    const clock = this.clock.of(process);
    const clusterClock = new ClusterClock(clock);
    const log = this.#logger(process);
    const life: Life = { process, ...this.#makeStore(process, clusterClock, log) };
    if (this.#world.mistake !== "own time") clusterClock.follow(life.store);
    this.#life = life;
    timeline.note(`start ${this.name}`);
    this.#world.oracle.attach(this.raftId, this.disk);
    const transport = network.transport(this.raftId, process, (raftId) =>
      removedRaftIds(life.store.view().cluster()).has(raftId),
    );
    RaftNode.start(
      {
        ...{ tickMs: 100, electionTicks: 10, heartbeatTicks: 1 },
        ...this.#world.raftOptions,
        ...this.member,
        bootstrap: peers.length === 0,
        peers,
      },
      {
        storage: this.disk.openLog(process),
        snapshots: this.disk.openSnapshots(process),
        transport: {
          ...transport,
          start(handler) {
            life.listen = () => transport.start(handler);
            life.listen();
          },
        },
        stateMachine: this.#observed(life),
        resolveAddress: this.#world.networkingOf?.(this.name).resolveAddress,
        clock,
        random,
        log,
      },
    ).then(
      (raft) => this.#started(life, raft, clusterClock, log),
      (error: unknown) => this.#ended(life, error),
    );
  }

  /** Kills the process. With `power`, the host loses its power too. */
  crash(power: boolean): void {
    const life = this.#life;
    if (life === undefined) return;
    life.process.isAlive = false;
    this.#life = undefined;
    this.#world.timeline.note(`crash ${this.name}`);
    if (power) this.disk.powerLost();
    else this.disk.processEnded();
  }

  #started(life: Life, raft: RaftNode, clock: Clock, log: Logger): void {
    if (this.#life !== life) return;
    const { random, networkingOf } = this.#world;
    life.raft = raft;
    life.voters = [raft.status().voters];
    raft.onMembers(() => {
      life.voters = [raft.status().voters, ...life.voters.slice(0, 1)];
    });
    void raft.failed.then((error) => this.#ended(life, error));
    life.leadership = new Leadership({
      nodeId: hostOf(this.raftId),
      store: life.store,
      raft,
      bootstrap: this.#peers.length > 0 ? undefined : this.#firstObjects(),
      lead: platformLeader,
      takeOver: undefined,
      ...(networkingOf && { hosts: networkingOf(this.name).hosts }),
      peers: () => raft.status().members.map(({ nodeId, address }) => ({ nodeId, address })),
      onLeading: () => this.#world.count("leadership began"),
      clock,
      random,
      log,
    });
    life.leadership.start();
  }

  /** The daemon exits when raft has failed, and is then restarted. */
  #ended(life: Life, error: unknown): void {
    if (this.#life !== life || !life.process.isAlive) return;
    if (this.onLostEntries && isClusterError(error, "DATA_LOSS")) {
      life.raft = undefined;
      life.leadership = undefined;
      this.onLostEntries(error.message);
      return;
    }
    const isDisk = isClusterError(error) && /cannot write: (EIO|ENOSPC)/.test(error.message);
    if (!isDisk) this.#world.report(`${this.name} failed: ${String(error)}`);
    this.#world.count("raft stopped by a disk error");
    this.crash(false);
    this.#world.ended(this);
  }

  #firstObjects(): { cluster: ReturnType<typeof aCluster>; node: ReturnType<typeof aNode> } {
    return { cluster: aCluster({ id: "cluster1" }), node: managerNode(this.name) };
  }

  #makeStore(process: SimProcess, clock: Clock, log: Logger): Omit<Life, "process"> {
    const raft = (): RaftNode => {
      const found = this.#life?.process === process ? this.#life.raft : undefined;
      if (found !== undefined) return found;
      throw new ClusterError("UNAVAILABLE", "not started yet", { details: { sent: "no" } });
    };
    const store = new Store({
      proposer: { propose: async (data) => await raft().propose(data) },
      clock,
      log,
    });
    watchInvariants(store, (err) => log.error({ err }, "an invariant is violated"));
    const readBarrier = async (): Promise<void> => {
      if (this.#world.mistake !== "stale reads") await raft().readIndex();
    };
    const control = createControl({ store, readBarrier, clock, random: this.#world.random });
    return { store, control, raft: undefined, leadership: undefined, voters: [] };
  }

  /** Wraps the store's state machine so that the oracle checks every entry. */
  #observed({ store, process }: Life): StateMachine {
    const { oracle, count } = this.#world;
    const { stateMachine } = store;
    const voters = (): readonly (readonly number[])[] => this.#life?.voters ?? [];
    return {
      apply: (entry) => {
        if (!process.isAlive) return undefined;
        if (this.#life?.raft !== undefined) oracle.applying(this.raftId, entry, voters);
        let outcome = "done";
        try {
          if (this.#skips(entry.index)) return undefined;
          return stateMachine.apply(entry);
        } catch (error) {
          outcome = isClusterError(error) ? error.code : String(error);
          count("conflict in apply");
          throw error;
        } finally {
          oracle.applied(this.raftId, entry.index, outcome, stateMachine.view());
        }
      },
      snapshot: () => {
        count("snapshot made");
        oracle.compare(this.raftId, stateMachine.index, stateMachine.view());
        return stateMachine.snapshot();
      },
      restore: async (chunks) => {
        await stateMachine.restore(chunks);
        count("snapshot restored");
        oracle.compare(this.raftId, stateMachine.index, stateMachine.view());
      },
    };
  }

  #skips(index: number): boolean {
    return this.#world.mistake === "skipped entry" && this.raftId === 2 && index % 50 === 0;
  }

  /** Reports an error that would need an operator, unless the simulation damaged the disk itself. */
  #logger(process: SimProcess): Logger {
    const log: Logger = {
      error: (fields, message) => {
        if (
          !process.isAlive ||
          /disk with the raft log does not respond|raft has stopped/.test(message)
        )
          return;
        const err = "err" in fields ? fields.err : undefined;
        if (isClusterError(err) && /cannot write: E/.test(String(err.message))) return;
        this.#world.report(`${this.name} logged an error: ${message} ${describe(fields)}`);
      },
      warn: () => {},
      info: () => {},
      debug: () => {},
      child: () => log,
    };
    return log;
  }
}

/** Builds the node object of a manager, which runs no tasks. */
export function managerNode(id: string): ReturnType<typeof aNode> {
  return aNode({
    id,
    spec: { annotations: {}, desiredRole: "MANAGER", availability: "DRAIN" },
    role: "MANAGER",
    description: { hostname: id, features: [...featureNames], volumes: {} },
    status: { state: "UNKNOWN" },
  });
}

function describe(fields: object): string {
  const err = "err" in fields ? fields.err : undefined;
  return err instanceof Error ? (err.stack ?? err.message) : JSON.stringify(fields);
}
