import { must } from "../../../src/base/assert.ts";
import type { Clock } from "../../../src/base/clock.ts";
import { sleep } from "../../../src/base/clock.ts";
import { defined } from "../../../src/base/defined.ts";
import { ClusterError } from "../../../src/base/errors.ts";
import { silentLogger } from "../../../src/base/log.ts";
import type { AssignmentsMessage } from "../../../src/gen/skep/AssignmentsMessage.ts";
import type { EndpointAssignment } from "../../../src/gen/skep/EndpointAssignment.ts";
import type { NodeDescription } from "../../../src/gen/skep/NodeDescription.ts";
import type { SessionMessage } from "../../../src/gen/skep/SessionMessage.ts";
import { nodeIdOf } from "../../../src/manager/common/caller.ts";
import { notLeader } from "../../../src/manager/common/not-leader.ts";
import { dispatcherHandlers } from "../../../src/manager/dispatcher/dispatcher-server.ts";
import { LeaderUpdates } from "../../../src/manager/dispatcher/leader-updates.ts";
import { moveMember } from "../../../src/manager/membership/move-member.ts";
import { workerImagePort } from "../../../src/model/defaults.ts";
import type { CallContext } from "../../../src/rpc/call.ts";
import { AdoptionChecks } from "../../../src/worker/agent/adoption-checks.ts";
import {
  type AssignmentSet,
  applyAssignments,
  emptyAssignmentSet,
} from "../../../src/worker/agent/assignment-set.ts";
import { DispatcherClient } from "../../../src/worker/agent/dispatcher-client.ts";
import { type HistoryConflict, HistoryGuard } from "../../../src/worker/agent/history-guard.ts";
import type { Refusal } from "../../../src/worker/agent/refusal.ts";
import { Reporter, type SendStatuses } from "../../../src/worker/agent/reporter.ts";
import type { SessionListener } from "../../../src/worker/agent/run-session.ts";
import { type WatchLeaderDeps, watchLeader } from "../../../src/worker/agent/watch-leader.ts";
import { PathWatch } from "../../../src/worker/paths/path-watch.ts";
import { workerNode } from "../cluster/agent.ts";
import type { SimManager } from "../cluster/manager.ts";
import type { SimVolumeNode } from "../cluster/volume-node.ts";
import { HostClock } from "../world/sim-clock.ts";
import type { SimProcess } from "../world/sim-timeline.ts";
import { type ChannelSurroundings, SimChannels, type SimServer } from "./channels.ts";
import type { History, Moment } from "./history.ts";
import type { HostTasks, TaskSurroundings } from "./host-tasks.ts";
import { type MemberHost, type MemberSurroundings, SimMember } from "./member.ts";
import { simProbes } from "./probes.ts";

const probeMs = 300;

export interface DaemonSurroundings
  extends Omit<ChannelSurroundings, "members">,
    TaskSurroundings,
    MemberSurroundings {
  readonly managers: ReadonlyMap<number, SimManager>;
  /** Is called before a host applies the assignments of a leader with this history. */
  onAssignments(host: HostState, history: History): void;
  onRefusedAsCopy(host: HostState, reason: string): void;
}

/** What a daemon finds on its host, and leaves there. */
export interface HostState extends MemberHost {
  readonly volumes: SimVolumeNode | undefined;
  readonly tasks: HostTasks;
  readonly bootId: string;
  /** That of its manager's state. */
  readonly history: History;
  /** When a leader has last told it something. */
  followed: Moment | undefined;
  assignments: AssignmentSet;
  checkpoint: number;
  /** The tasks whose anonymous volumes outlive them. */
  readonly keptData: Set<string>;
  /** The endpoints to which the kernel's rules send requests. */
  backends: readonly EndpointAssignment[];
}

/** One run of a node's daemon. It connects the product's agent with the simulated host, as `Worker` does with a real one. */
export class SimDaemon implements SessionListener {
  readonly process: SimProcess;
  readonly clock: Clock;
  readonly reporter: Reporter;
  readonly channels: SimChannels;
  readonly member: SimMember;
  hasSession = false;
  isRemoved = false;
  readonly #guard: HistoryGuard;
  readonly #checks: AdoptionChecks;
  readonly #paths: PathWatch;
  readonly #host: HostState;
  readonly #world: DaemonSurroundings;
  readonly #deps: WatchLeaderDeps;
  readonly #client: DispatcherClient;
  readonly #description: NodeDescription;
  readonly #news = new LeaderUpdates();
  readonly #server: SimServer | undefined;
  /** That of the leader with the session. */
  #history: History | undefined;
  #leader: string | undefined;
  #leaderWatch = new AbortController();
  #hostState = "";

  constructor(host: HostState, world: DaemonSurroundings) {
    const { name, manager, volumes } = host;
    const { nodeId } = host.memberFile;
    this.#host = host;
    this.#world = world;
    this.process = manager?.process ?? { name, isAlive: true, pausedUntilMs: 0 };
    this.clock = new HostClock(world.timeline).of(this.process);
    this.#description = {
      ...must(workerNode(nodeId).description, "a description"),
      bootId: host.bootId,
      dataPathAddress: world.ground.ipOf(name),
      addresses: { ips: [world.ground.ipOf(name)] },
    };
    const basics = { clock: this.clock, random: world.random, log: silentLogger };
    this.#guard = new HistoryGuard({
      checkpoint: host.checkpoint,
      assigned: () => host.assignments,
      save(checkpoint) {
        host.checkpoint = checkpoint;
      },
      async removeKeepingData(taskIds) {
        for (const id of taskIds) host.keptData.add(id);
      },
    });
    this.member = new SimMember(host, this, world);
    const managers = () => this.member.managers();
    this.channels = new SimChannels(this.process, world, {
      ...basics,
      managers: () => managers().filter((address) => address !== host.memberFile.advertiseAddress),
      workers: () => this.#otherWorkers(),
    });
    const deps = { ...basics, channels: this.channels, managers };
    this.#deps = deps;
    this.#paths = new PathWatch({
      ...basics,
      nodeId,
      probes: simProbes(host, world.ground),
      isApplying: () => false,
      onUsable: (usable) => this.#balance(usable),
      onGone() {},
      onReport: () => this.#client.refreshDescription(),
    });
    this.#checks = new AdoptionChecks({
      clock: this.clock,
      probe: (task) => sleep(this.clock, probeMs).then(() => host.tasks.checkForAdoption(task)),
      onHealthy: (id) => {
        const status = new Map(host.tasks.statuses()).get(id);
        if (status) this.reporter.report(id, status);
      },
    });
    this.reporter = new Reporter({ ...deps, checks: this.#checks });
    this.#client = new DispatcherClient({
      ...deps,
      describe: () => this.#describe(),
      listener: this,
      ...(world.mistake !== "no checkpoints" && { history: this.#guard }),
    });
    this.#server = manager && this.#serverOf(manager);
    this.listen();
    volumes?.daemonStarted(this.clock);
    this.#paths.setAssignments(host.assignments);
    this.member.start();
    this.clock.setTimer(0, () => this.#client.start());
  }

  /** Makes this daemon the one that answers for its machine's name. */
  listen(): void {
    const { name } = this.#host;
    this.#world.members.set(name, this.member);
    if (this.#server) this.#world.servers.set(name, this.#server);
  }

  get historyConflict(): HistoryConflict | undefined {
    return this.#guard.conflict;
  }

  assigned(): AssignmentSet {
    return this.#host.assignments;
  }

  refreshDescription(): void {
    this.#client.refreshDescription();
  }

  /** Does what events of the host set off in a real daemon. */
  step(): void {
    const { tasks, volumes } = this.#host;
    tasks.step(this);
    this.#paths.setDownTasks(tasks.downTasks());
    const hostState = JSON.stringify([volumes?.inventory(), this.#isShuttingDown]);
    if (hostState !== this.#hostState) this.#client.refreshDescription();
    this.#hostState = hostState;
    const leader = this.member.leaderAddress();
    if (leader !== undefined && leader !== this.#leader) {
      this.#news.announce(leader);
      this.#client.followLeader(leader);
    }
    this.#leader = leader;
  }

  connected(address: string, send: SendStatuses): void {
    if (this.channels.detours.relayTo(address)) this.#world.count("session through another node");
    this.hasSession = true;
    this.#history = this.channels.serverAt(address)?.history;
    this.#host.followed = this.#history?.now();
    this.#paths.setLeader(true);
    this.reporter.connected(send, this.#host.tasks.statuses());
    this.#leaderWatch = new AbortController();
    const follow = (next: string) => this.#client.followLeader(next);
    void watchLeader(address, follow, this.#leaderWatch.signal, this.#deps);
  }

  disconnected(): void {
    this.hasSession = false;
    this.#paths.setLeader(false);
    this.reporter.disconnected();
    this.#checks.disconnected();
    this.#leaderWatch.abort();
  }

  refused(refusal: Refusal): void {
    if (refusal.kind === "copy") {
      this.#world.onRefusedAsCopy(this.#host, refusal.reason);
      this.member.refusal.onRefused(refusal);
    } else if (refusal.kind === "removed") {
      this.isRemoved = true;
      this.#world.count("node learnt of its removal");
      this.#take(emptyAssignmentSet);
    }
  }

  stopServing(): void {
    this.#host.tasks.stopAll();
  }

  message(message: SessionMessage): void {
    this.#paths.setMissing(message.missingNodes);
    this.member.discovery.onSession(message);
  }

  async assignments(message: AssignmentsMessage): Promise<void> {
    const history = must(this.#history, "a session");
    this.#world.onAssignments(this.#host, history);
    this.#host.followed = history.now();
    this.#take(applyAssignments(this.#host.assignments, message).set);
  }

  get #isShuttingDown(): boolean {
    return this.#world.ground.shuttingDown.has(this.#host.name);
  }

  #take(set: AssignmentSet): void {
    const host = this.#host;
    host.assignments = set;
    const routes = [...set.endpoint.values()].map(
      (one) => [one.nodeId, one.dataPathAddress] as const,
    );
    this.#world.ground.routes.set(host.name, new Map(routes));
    host.tasks.assign(set.task);
    this.#checks.reconcile(set.task);
    host.volumes?.takeOrders(true, set.volume);
    this.#balance(this.#paths.setAssignments(set));
  }

  #balance({ endpoint }: AssignmentSet): void {
    this.#host.backends = [...endpoint.values()].filter(({ serving }) => serving);
  }

  #otherWorkers(): string[] {
    const { name } = this.#host;
    const { ground, servers } = this.#world;
    return [...(ground.routes.get(name) ?? [])]
      .filter(([other]) => other !== name && !servers.has(other))
      .map(([, ip]) => `${ip}:${workerImagePort}`);
  }

  #describe(): NodeDescription {
    const volumes = this.#host.volumes?.inventory();
    const dataPaths = { ...this.#paths.report(), mtu: 1_500, unprobed: [] };
    return {
      ...this.#description,
      dataPaths,
      shuttingDown: this.#isShuttingDown,
      ...defined({ volumes, movedFrom: this.#host.memberFile.movedFrom }),
    };
  }

  #serverOf(manager: SimManager): SimServer {
    const dispatcher = dispatcherHandlers(
      {
        active: () => manager.leadership?.dispatcher,
        leaderAddress: () => this.member.leaderAddress(),
        recordedAddress: (nodeId) => manager.store?.view().get("node", nodeId)?.status?.addr,
        readBarrier: async () => void (await manager.raft?.readIndex()),
      },
      this.#news,
      async () => await manager.leadership?.started(),
    );
    const move = async ({ address }: { address: string }, context: CallContext) => {
      const { raft } = manager;
      if (!raft?.status().isLeader) throw notLeader(this.member.leaderAddress());
      if (!this.channels.keepLink(address)) throw new ClusterError("UNAVAILABLE", "no way back");
      const raftId = await moveMember({ nodeId: nodeIdOf(context), address }, raft);
      return { raftId, members: raft.status().members };
    };
    const handlers = { ...dispatcher, move };
    return {
      process: this.process,
      history: this.#host.history,
      handlersFor(nodeId) {
        const removed = manager.store?.view().cluster()?.blacklistedCertificates;
        if (!removed?.some((one) => one.nodeId === nodeId)) return handlers;
        const details = { refused: "node", removed: "yes" };
        throw new ClusterError("PERMISSION_DENIED", "the node was removed", { details });
      },
    };
  }
}
