import type { Proxies } from "../../../base/http/choose-proxy.ts";
import type { Logger } from "../../../base/log.ts";
import type { Problem } from "../../../gen/skep/Problem.ts";
import type { CoreLeader, CoreManager, ManagerAdditions } from "../../../manager/additions.ts";
import { startAll } from "../../../manager/common/loop.ts";
import type { ControlApi } from "../../../manager/control/control-api.ts";
import type { ControlMethods } from "../../../manager/control/methods.ts";
import { clockAheadMs } from "../../../model/agreed-time.ts";
import type { ChannelPool } from "../../../rpc/channel-pool.ts";
import type { RpcServer } from "../../../rpc/server/rpc-server.ts";
import {
  DowntimeRecorder,
  type ManagerMachine,
} from "../../backups/manager/auto-restore/downtime-recorder.ts";
import { LeaseServer, leaseRoles } from "../../backups/manager/auto-restore/lease-server.ts";
import {
  execInTask,
  type RemoteProcess,
  type TaskCommand,
} from "../../exec/manager/exec-client.ts";
import { taskExecHandlers, taskExecRoles } from "../../exec/manager/exec-server.ts";
import { WaitingCallers } from "../../exec/manager/waiting-callers.ts";
import { DelegatedLogins } from "../../images/manager/delegated-logins.ts";
import type { Prefetch } from "../../images/manager/prefetch/plan-prefetches.ts";
import {
  HistoryStore,
  historyRoles,
} from "../../monitoring/manager/history/store/history-store.ts";
import { TimeSeriesRecorder } from "../../monitoring/manager/history/time-series/time-series-recorder.ts";
import type { ClusterMetrics } from "../../monitoring/manager/metrics/cluster-metrics.ts";
import { Notifier } from "../../problems/manager/alerts/notifier.ts";
import { postMessage } from "../../problems/manager/alerts/post-message.ts";
import type { OwnAddresses } from "../../problems/manager/detection/address-changes.ts";
import { listProblems } from "../../problems/manager/detection/find-problems.ts";
import { noLeaderProblem } from "../../problems/manager/detection/node-problems.ts";
import { Journal } from "../../problems/manager/journal/journal.ts";
import { ProblemWatch } from "../../problems/manager/journal/problem-watch.ts";
import { createControl } from "./control/all-methods.ts";
import { withLocalResponses } from "./control/local-responses.ts";
import { type PlatformLeader, platformLeader } from "./platform-leader.ts";

export interface ManagerPlatformDeps extends CoreManager {
  readonly nodeId: string;
  /** Where metric history and the event journal are stored. If unset, only recent entries are retained, in memory. */
  readonly historyFolder?: string;
  readonly channels: ChannelPool;
  readonly machine?: ManagerMachine | undefined;
  /** The IP addresses of this node that its host no longer has. */
  readonly lostAddresses?: () => readonly string[];
  readonly clockRefusal?: () => string | undefined;
  /** Outbound HTTP proxies for webhook and ACME requests. */
  readonly proxies?: Proxies | undefined;
  readonly log: Logger;
}

/** The platform components that run on every manager. Leader-only components are in `platform-leader.ts`. */
export class ManagerPlatform implements ManagerAdditions {
  readonly journal: Journal;
  readonly delegatedLogins: DelegatedLogins;
  readonly controlMethods: ControlMethods;
  readonly callers: WaitingCallers;
  readonly #deps: ManagerPlatformDeps;
  readonly #history: HistoryStore;
  readonly #leases: LeaseServer;
  readonly #downtime: DowntimeRecorder | undefined;
  #currentLeader: PlatformLeader | undefined;
  #watchers: { stop(): Promise<void> } | undefined;

  constructor(deps: ManagerPlatformDeps) {
    const { nodeId, store, clock } = deps;
    this.#deps = deps;
    this.#history = new HistoryStore(deps.historyFolder, {
      ...deps,
      peers: () => deps.peers().flatMap((peer) => (peer.nodeId === nodeId ? [] : peer.address)),
      now: () => clock.now() - clockAheadMs(store.view(), nodeId),
    });
    this.journal = new Journal({ ...deps, tables: this.#history });
    this.callers = new WaitingCallers(deps);
    this.delegatedLogins = new DelegatedLogins(deps);
    this.#downtime =
      deps.machine &&
      new DowntimeRecorder({
        machine: deps.machine,
        hasLeases: () => [...store.view().all("volume")].some(({ home }) => home?.lease),
        hasLeader: () => deps.leaderAddress() !== undefined,
        clock: deps.clusterClock,
        log: deps.log,
      });
    this.#leases = new LeaseServer({
      ...deps,
      leader: () => this.#leader(),
      downtime: () => this.#downtime?.downtime(),
    });
    this.controlMethods = createControl({
      ...deps,
      delegatedLogins: this.delegatedLogins,
      timeSeries: this.#history,
      leader: () => this.#leader(),
    });
  }

  wrapControl(api: ControlApi): ControlApi {
    return withLocalResponses(api, {
      ...this.#deps,
      self: () => this.#self(),
      timeSeries: this.#history,
    });
  }

  now(): number {
    return this.journal.now();
  }

  prepare(addService: RpcServer["add"]): void {
    const exec = taskExecHandlers({ ...this.#deps, active: () => this.#leader() });
    addService("TaskExec", exec, taskExecRoles);
    addService("History", this.#history.handlers(), historyRoles);
    addService("Leases", this.#leases.handlers(), leaseRoles);
    this.journal.start();
  }

  start(): void {
    const { leaderAddress, clusterClock: clock } = this.#deps;
    const deps = { ...this.#deps, clock, hasLeader: () => leaderAddress() !== undefined };
    this.#history.start();
    this.#downtime?.start();
    this.#watchers = startAll([
      new ProblemWatch({ ...deps, journal: this.journal, problems: () => this.problems() }),
      new Notifier({ ...deps, self: () => this.#self(), post: postMessage }),
    ]);
  }

  lead(core: CoreLeader): PlatformLeader {
    const leader = platformLeader({
      ...core,
      hostClock: this.#deps.clock,
      proxies: this.#deps.proxies,
      delegatedLogins: this.delegatedLogins,
      askManagers: (nodeIds) => this.#leases.askManagers(nodeIds),
      timeSeries: new TimeSeriesRecorder({ ...this.#deps, history: this.#history }),
    });
    this.#currentLeader = leader;
    // Registered as a session loop, so that the leader is forgotten when its term ends.
    const forgetLeader = () => {
      this.#currentLeader = undefined;
    };
    return { ...leader, sessionLoops: [...leader.sessionLoops, { stop: forgetLeader }] };
  }

  onLeading(): void {
    this.journal.noteLeading(this.#deps.nodeId);
  }

  async inheritHistory(address: string): Promise<void> {
    await this.#history.inherit(address);
  }

  async quiesce(): Promise<void> {
    await this.#watchers?.stop();
  }

  async stop(): Promise<void> {
    this.journal.stop();
    await this.#downtime?.stop();
    await this.#history.stop();
    this.delegatedLogins.stop();
  }

  /** Runs a command in a task on any node. */
  async exec(command: TaskCommand): Promise<RemoteProcess> {
    const { leaderAddress, channels } = this.#deps;
    const deps = { channels, callers: this.callers, ownAddress: this.#self()?.address };
    return await execInTask(command, leaderAddress(), deps);
  }

  /** The live metrics reported by nodes. Only available on the leader. */
  metrics(): ClusterMetrics | undefined {
    return this.#leader()?.metrics;
  }

  /** The images that the node will need soon. */
  prefetchesOf(nodeId: string): Prefetch[] {
    return this.#leader()?.prefetches.of(nodeId) ?? [];
  }

  /** Whether a debug container on the node is using this image. */
  debugsWith(nodeId: string, image: string): boolean {
    return this.#leader()?.execRelay.debugsWith(nodeId, image) === true;
  }

  /** Computes the cluster's problems from this manager's local store, without contacting the leader. */
  async problems(): Promise<Problem[]> {
    const view = this.#deps.store.view();
    if (this.#deps.leaderAddress() === undefined) return [noLeaderProblem(view, this.#self())];
    return await listProblems(view, this.#deps.clusterClock);
  }

  #self(): OwnAddresses | undefined {
    const self = this.#deps.peers().find(({ nodeId }) => nodeId === this.#deps.nodeId);
    const { lostAddresses, clockRefusal } = this.#deps;
    return self && { ...self, lost: lostAddresses?.(), clockRefusal: clockRefusal?.() };
  }

  #leader(): PlatformLeader | undefined {
    return this.#deps.isLeader() ? this.#currentLeader : undefined;
  }
}
