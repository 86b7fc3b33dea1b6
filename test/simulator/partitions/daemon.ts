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
import { type ChannelSurroundings, SimChannels } from "./channels.ts";
import type { HostTasks, TaskSurroundings } from "./host-tasks.ts";
import { type MemberHost, type MemberSurroundings, SimMember } from "./member.ts";
import { simProbes } from "./probes.ts";

const probeMs = 300;

export interface DaemonSurroundings
  extends Omit<ChannelSurroundings, "members">,
    TaskSurroundings,
    MemberSurroundings {
  readonly managers: ReadonlyMap<number, SimManager>;
}

/** What a daemon finds on its host, and leaves there. */
export interface HostState extends MemberHost {
  readonly volumes: SimVolumeNode | undefined;
  readonly tasks: HostTasks;
  readonly boots: number;
  assignments: AssignmentSet;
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
  readonly #checks: AdoptionChecks;
  readonly #paths: PathWatch;
  readonly #host: HostState;
  readonly #world: DaemonSurroundings;
  readonly #deps: WatchLeaderDeps;
  readonly #client: DispatcherClient;
  readonly #description: NodeDescription;
  readonly #news = new LeaderUpdates();
  #leader: string | undefined;
  #leaderWatch = new AbortController();
  #hostState = "";

  constructor(host: HostState, world: DaemonSurroundings) {
    const { name, manager, volumes } = host;
    this.#host = host;
    this.#world = world;
    this.process = manager?.process ?? { name, isAlive: true, pausedUntilMs: 0 };
    this.clock = new HostClock(world.timeline).of(this.process);
    this.#description = {
      ...must(workerNode(name).description, "a description"),
      bootId: `boot ${host.boots}`,
      dataPathAddress: world.ground.ipOf(name),
      addresses: { ips: [world.ground.ipOf(name)] },
    };
    const basics = { clock: this.clock, random: world.random, log: silentLogger };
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
      nodeId: name,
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
    });
    if (manager) this.#serve(manager);
    volumes?.daemonStarted(this.clock);
    this.#paths.setAssignments(host.assignments);
    this.member.start();
    this.clock.setTimer(0, () => this.#client.start());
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

  refused({ kind, reason }: Refusal): void {
    if (kind === "other") return;
    if (kind === "copy") this.#world.report(`${this.#host.name} is refused as a clone: ${reason}`);
    this.isRemoved = true;
    this.#world.count("node learnt of its removal");
    this.#take(emptyAssignmentSet);
  }

  message(message: SessionMessage): void {
    this.#paths.setMissing(message.missingNodes);
    this.member.discovery.onSession(message);
  }

  async assignments(message: AssignmentsMessage): Promise<void> {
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

  #serve(manager: SimManager): void {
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
    this.#world.servers.set(manager.name, {
      process: this.process,
      handlersFor(nodeId) {
        const removed = manager.store?.view().cluster()?.blacklistedCertificates;
        if (!removed?.some((one) => one.nodeId === nodeId)) return handlers;
        const details = { refused: "node", removed: "yes" };
        throw new ClusterError("PERMISSION_DENIED", "the node was removed", { details });
      },
    });
  }
}
