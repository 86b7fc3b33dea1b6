import { sleep } from "../base/clock.ts";
import { defined } from "../base/defined.ts";
import { ClusterError, isClusterError } from "../base/errors.ts";
import { noMeter, Stopwatch } from "../base/meter.ts";
import { Signer } from "../ca/issuing/signer.ts";
import type { Peer } from "../gen/skep/Peer.ts";
import type { RaftMember } from "../gen/skep/RaftMember.ts";
import type { SubscribeLogsMessage } from "../gen/skep/SubscribeLogsMessage.ts";
import type { SubscribeLogsRequestInput } from "../gen/skep/SubscribeLogsRequest.ts";
import type { NodeRoleName, PeerIdentity } from "../rpc/roles.ts";
import { Store } from "../store/store.ts";
import type { CoreManager, ManagerAdditions } from "./additions.ts";
import { issueForSelf } from "./ca/ca-state.ts";
import { ClusterClock } from "./cluster-clock.ts";
import { type ControlApi, createControlApi } from "./control/control-api.ts";
import { coreMethods, withUnimplementedStubs } from "./control/local-control.ts";
import type { ControlMethods } from "./control/methods.ts";
import { currentUnlockKey } from "./control/unlock-key.ts";
import { LeaderUpdates } from "./dispatcher/leader-updates.ts";
import { Leadership } from "./leadership.ts";
import { subscribeLogs } from "./logs/log-server.ts";
import type { ManagerDeps, ManagerOptions } from "./manager-options.ts";
import { addManagerServices } from "./manager-services.ts";
import { leaveRaft } from "./membership/leave-raft.ts";
import { announceAddress } from "./membership/move-member.ts";
import { leaderAddressOf, type RaftControl } from "./membership/raft-control.ts";
import { joinRaft } from "./membership/raft-membership.ts";
import { effectiveRole, refusalOf, removedRaftIds } from "./membership/removed-members.ts";
import { takeOver } from "./recovery/take-over.ts";
import { meterTasks } from "./task-meter.ts";
import { timedStateMachine } from "./timed-state-machine.ts";

const catchUpMaxMs = 10_000;
const pollMs = 5;

/**
 * The parts that run on every manager: the raft member, the store and the gRPC services. On the leader it also runs all
 * control loops.
 */
export class Manager<Platform extends ManagerAdditions = ManagerAdditions> {
  readonly leaderUpdates = new LeaderUpdates();
  readonly store: Store;
  readonly platform: Platform | undefined;
  /** The control API. It forwards requests to the leader. */
  readonly control: ControlApi;
  readonly #options: ManagerOptions;
  readonly #deps: ManagerDeps;
  readonly #stopping = new AbortController();
  readonly #localControl: ControlMethods;
  readonly #signer: Signer;
  readonly #core: CoreManager;
  #raft: RaftControl | undefined;
  #leadership: Leadership | undefined;
  readonly #stopwatch: Stopwatch;
  #stopTaskMetrics: () => void = () => {};
  #removeServices: () => void = () => {};

  private constructor(
    options: ManagerOptions,
    deps: ManagerDeps,
    createPlatform?: (core: CoreManager) => Platform,
  ) {
    this.#options = options;
    this.#deps = deps;
    this.#stopwatch = new Stopwatch(deps.meter ?? noMeter, deps.clock);
    const { channels, clock, random, log, identity } = deps;
    this.#signer = new Signer({ clock, clientIdentity: identity && (() => identity.current()) });
    const clusterClock = new ClusterClock(clock);
    const store = new Store({
      proposer: { propose: (data) => this.#propose(data) },
      clock: clusterClock,
      // Unlike the cluster clock, this time does not run ahead after a leader with a fast clock.
      trueNow: () => (this.platform ?? clock).now(),
      log,
      stopwatch: this.#stopwatch,
    });
    clusterClock.follow(store);
    this.store = store;
    const core: CoreManager = {
      store,
      clock,
      random,
      clusterClock,
      readBarrier: () => this.#readBarrier(),
      probeCommands: () => this.#leadership?.dispatcher?.probeCommands,
      restartLeaderAround: (work) => this.#leadership?.restartAround(work) ?? work(),
      isLeader: () => this.isLeader(),
      leaderAddress: () => this.leaderAddress(),
      leaderlessMs: () => this.#raft?.status().leaderlessMs ?? 0,
      peers: () => this.peers(),
    };
    this.#core = core;
    this.platform = createPlatform?.(core);
    this.#localControl = this.platform?.controlMethods ?? withUnimplementedStubs(coreMethods(core));
    const control = createControlApi({
      ...core,
      channels,
      local: () => this.#localWhenLeading(),
    });
    this.control = this.platform?.wrapControl(control) ?? control;
  }

  /**
   * Resolves when this manager has joined raft. The first manager of a cluster must also have become the leader. Throws
   * the errors of raft, and PERMISSION_DENIED when the leader refuses this manager.
   */
  static async start<Platform extends ManagerAdditions>(
    options: ManagerOptions,
    deps: ManagerDeps,
    createPlatform?: (core: CoreManager) => Platform,
  ): Promise<Manager<Platform>> {
    const manager = new Manager(options, deps, createPlatform);
    try {
      await manager.#start();
    } catch (error) {
      await manager.stop();
      throw error;
    }
    return manager;
  }

  /** Logs of services and tasks from all nodes. */
  readonly logs = {
    subscribe: (
      request: SubscribeLogsRequestInput,
      signal: AbortSignal,
    ): AsyncIterable<SubscribeLogsMessage> =>
      subscribeLogs(request, AbortSignal.any([signal, this.#stopping.signal]), {
        active: () => this.#leadership?.logBroker,
        leaderAddress: () => this.leaderAddress(),
        channels: this.#deps.channels,
      }),
  };

  /** Whether this manager is the leader and its loops run. */
  isLeader(): boolean {
    return this.#leadership?.isLeading ?? false;
  }

  /** The leader's "host:port", even if it is this manager; undefined without a leader. */
  leaderAddress(): string | undefined {
    return this.#raft === undefined ? undefined : leaderAddressOf(this.#raft);
  }

  /** All managers, including this one. */
  peers(): Peer[] {
    const members = this.#raft?.status().members ?? [];
    return members.map(({ nodeId, address }) => ({ nodeId, address }));
  }

  /** For `refuse` of `RpcServer`: the reason to reject a node although its certificate is valid. */
  refusalOf(peer: PeerIdentity): string | undefined {
    return refusalOf(this.store.view(), peer);
  }

  /** For `roleOf` of `RpcServer`: a demoted manager only has the permissions of a worker. */
  roleOf(peer: PeerIdentity, validFromMs: () => number): NodeRoleName {
    return effectiveRole(this.store.view(), this.#raft?.status().members ?? [], peer, validFromMs);
  }

  /**
   * Issues a certificate for this manager from its own state, for when its certificate has expired and it cannot reach
   * other managers. See `issueForSelf`.
   */
  issueForSelf(csrPem: string): ReturnType<typeof issueForSelf> {
    return issueForSelf(this.store.view(), this.#signer, this.#options.nodeId, csrPem);
  }

  /** The key that unlocks managers; "" when autolock is off. Throws the errors of `currentUnlockKey`. */
  async unlockKey(): Promise<string> {
    const { store, control } = this;
    return await currentUnlockKey({ store, control, clock: this.#deps.clock });
  }

  /**
   * Removes this member from the raft group permanently. It transfers its leadership and asks the next leader for the
   * removal. Does nothing for a single manager.
   */
  async leaveRaft(): Promise<void> {
    await leaveRaft(this.#options.nodeId, this.#requireRaft(), this.#deps);
  }

  /** Makes the other managers reach this one at a new "host:port". It needs a leader. */
  async announceAddress(address: string): Promise<void> {
    const self = { nodeId: this.#options.nodeId, address };
    await announceAddress(self, this.#requireRaft(), this.#deps.channels);
  }

  /** Transfers the leadership if possible, and stops. The daemon's server continues without the manager's services. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    this.leaderUpdates.stop();
    this.#stopTaskMetrics();
    await this.platform?.quiesce();
    if (this.isLeader() && this.peers().length > 1) {
      await this.#raft?.transferLeadership().catch((error: unknown) => {
        this.#deps.log.debug({ err: error }, "leadership not handed over");
      });
    }
    await this.#leadership?.stop();
    await this.platform?.stop();
    this.#removeServices();
    await this.#raft?.stop();
  }

  async #start(): Promise<void> {
    const { raftId, bootstrap, takeOver: takeOverOptions, nodeId, address } = this.#options;
    const { startRaft, onRaftId, stopping } = this.#deps;
    const clock = this.#core.clusterClock;
    this.#addServices();
    let ownId = raftId;
    let peers: readonly RaftMember[] = [];
    const isJoining = raftId === 0; // The leader has not assigned a raft id yet.
    if (isJoining) {
      const joined = await joinRaft(address, this.#deps, stopping);
      ownId = joined.raftId;
      peers = joined.members;
      await onRaftId(ownId);
    }
    const stateMachine = timedStateMachine(this.store.stateMachine, this.#stopwatch);
    const isBootstrap = bootstrap !== undefined;
    const isRemoved = (id: number): boolean => removedRaftIds(this.store.view().cluster()).has(id);
    const spec = () => this.store.view().cluster()?.spec?.raft;
    const raft = await startRaft({
      raftId: ownId,
      isBootstrap,
      peers,
      stateMachine,
      isRemoved,
      node: (id) => this.store.view().get("node", id),
      snapshotEntries: () => spec()?.snapshotInterval ?? 0,
      oldSnapshots: () => spec()?.keepOldSnapshots ?? 0,
    });
    this.#raft = raft;
    this.platform?.start();
    const { promise: ready, resolve: resolveReady } = Promise.withResolvers<void>();
    this.#leadership = new Leadership({
      ...this.#deps,
      nodeId,
      store: this.store,
      raft,
      bootstrap,
      takeOver:
        takeOverOptions &&
        ((tx) => takeOver(tx, { nodeId, raftId: ownId, address, ...takeOverOptions })),
      peers: () => this.peers(),
      lead: (core) => this.platform?.lead(core),
      inheritHistory: async (from) => await this.platform?.inheritHistory(from),
      onLeading: () => {
        this.platform?.onLeading();
        resolveReady();
      },
      clock,
    });
    this.#leadership.start();
    const meter = this.#deps.meter ?? noMeter;
    this.#stopTaskMetrics = meterTasks({ ...this.#core, clock, meter });
    if (isBootstrap || takeOverOptions !== undefined) await ready;
    if (isJoining) await this.#waitUntilCaughtUp();
  }

  /**
   * Waits until a new member has received the state, which it needs to serve requests. On timeout, returns anyway and
   * lets the member catch up in the background.
   */
  async #waitUntilCaughtUp(): Promise<void> {
    const { clock } = this.#deps;
    const untilMs = clock.monotonic() + catchUpMaxMs;
    while (this.store.view().cluster() === undefined && clock.monotonic() < untilMs) {
      await sleep(clock, pollMs, this.#deps.stopping);
    }
  }

  #addServices(): void {
    this.#removeServices = addManagerServices(
      {
        ...this.#core,
        leaderUpdates: this.leaderUpdates,
        platform: this.platform,
        signer: this.#signer,
        raft: () => this.#raft,
        control: () => this.#localWhenLeading(),
        started: async () => await this.#leadership?.started(),
        dispatcher: () => this.#leadership?.dispatcher,
        logBroker: () => this.#leadership?.logBroker,
      },
      this.#deps,
    );
  }

  #localWhenLeading(): ControlMethods | undefined {
    return this.#leadership?.servesState === true ? this.#localControl : undefined;
  }

  async #readBarrier(): Promise<void> {
    try {
      await this.#stopwatch.time("swarm_store_read_tx_latency_seconds", () =>
        this.#requireRaft().readIndex(),
      );
    } catch (error) {
      // Callers expect the leader's address in `leaderAddress`.
      if (isClusterError(error, "NOT_LEADER")) {
        const details = defined({ leaderAddress: this.leaderAddress() });
        throw new ClusterError("NOT_LEADER", error.message, { cause: error, details });
      }
      throw error;
    }
  }

  async #propose(data: Uint8Array): Promise<unknown> {
    return await this.#stopwatch.time("swarm_raft_transaction_latency_seconds", () =>
      this.#requireRaft().propose(data),
    );
  }

  #requireRaft(): RaftControl {
    if (this.#raft === undefined) {
      throw new ClusterError("UNAVAILABLE", "raft is not running on this manager yet", {
        // Nothing was proposed, so the caller can safely retry.
        details: { sent: "no" },
      });
    }
    return this.#raft;
  }
}
