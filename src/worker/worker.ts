import { join } from "node:path";
import { errorMessage } from "../base/errors.ts";
import type { AssignmentsMessage } from "../gen/skep/AssignmentsMessage.ts";
import type { SessionMessage } from "../gen/skep/SessionMessage.ts";
import type { Task } from "../gen/skep/Task.ts";
import type { TaskStatus } from "../gen/skep/TaskStatus.ts";
import type { TaskStatusUpdateInput } from "../gen/skep/TaskStatusUpdate.ts";
import { containerIdOf } from "../model/task-name.ts";
import { NodeAdoption } from "../platform/worker/adoption/node-adoption.ts";
import type { NodeAddresses } from "../platform/worker/floating/node-addresses.ts";
import { ImageSharing } from "../platform/worker/images/image-sharing.ts";
import { NodeMeter } from "../platform/worker/measures/node-meter.ts";
import { createTaskStorage } from "../platform/worker/mounts/task-storage.ts";
import type { NodeProxy } from "../platform/worker/proxy/node-proxy.ts";
import { ExecRunner } from "../platform/worker/relay/exec-runner.ts";
import { NodeTraffic } from "../platform/worker/traffic/node-traffic.ts";
import { VolumeAgent } from "../platform/worker/volumes/orders/volume-agent.ts";
import { VolumeSource } from "../platform/worker/volumes/transfer/volume-source.ts";
import { createVolumeParts } from "../platform/worker/volumes/volume-parts.ts";
import { adoptTasks } from "./adopt-tasks.ts";
import {
  type AssignmentSet,
  applyAssignments,
  emptyAssignmentSet,
} from "./agent/assignment-set.ts";
import { AssignmentStore } from "./agent/assignment-store.ts";
import { describeNetworks } from "./agent/describe-networks.ts";
import { DispatcherClient, type SessionListener } from "./agent/dispatcher-client.ts";
import { OrderRunner } from "./agent/order-runner.ts";
import { Prober } from "./agent/prober.ts";
import type { Refusal } from "./agent/refusal.ts";
import { Reporter } from "./agent/reporter.ts";
import { watchLeader } from "./agent/watch-leader.ts";
import { AttachmentTasks, type RequestAttachment } from "./executor/attachment-tasks.ts";
import { ContainerTasks } from "./executor/container-task.ts";
import { Controllers } from "./executor/controllers.ts";
import { downTaskIds } from "./executor/down-tasks.ts";
import { Executor } from "./executor/executor.ts";
import type { HealthView } from "./executor/health-watch.ts";
import { Restarter } from "./executor/restarter.ts";
import { shutDownTasks } from "./executor/shut-down-tasks.ts";
import type { TaskNetworking } from "./executor/task-networking.ts";
import { NodeLogs } from "./logs/node-logs.ts";
import { createNetworkParts } from "./network-parts.ts";
import type { Announcer } from "./paths/announcer.ts";
import type { PathWatch } from "./paths/path-watch.ts";
import type { WorkerDeps, WorkerOptions } from "./worker-options.ts";

/** How long a shutdown waits for the leader to receive the final states of the tasks. */
const finalReportTimeoutMs = 1_000;

/** Receives assignments from the leader, runs the tasks of this node and reports their states. Every node has one. */
export class Worker implements SessionListener {
  /** Attaches standalone containers to networks of the swarm. */
  readonly attachments: AttachmentTasks;
  readonly sharing: ImageSharing;
  readonly volumeSource: VolumeSource;
  readonly proxy: NodeProxy;
  readonly floating: NodeAddresses;
  readonly #deps: WorkerDeps;
  readonly #volumes: VolumeAgent;
  readonly #store: AssignmentStore;
  readonly #networking: TaskNetworking;
  readonly #paths: PathWatch;
  readonly #announcer: Announcer;
  readonly #controller: ContainerTasks;
  readonly #executor: Executor;
  readonly #meter: NodeMeter;
  readonly #reporter: Reporter;
  readonly #execs: ExecRunner;
  readonly #orders: OrderRunner;
  readonly #adoption: NodeAdoption;
  readonly #client: DispatcherClient;
  readonly #logs: NodeLogs;
  readonly #traffic: NodeTraffic;
  #leaderWatch: AbortController | undefined;
  #hasSession = false;
  #isShuttingDown = false;
  #set: AssignmentSet = emptyAssignmentSet;

  private constructor(options: WorkerOptions, deps: WorkerDeps, store: AssignmentStore) {
    const { clock } = deps;
    this.#deps = deps;
    this.#store = store;
    this.sharing = new ImageSharing({
      ...deps,
      volumeSource: () => this.volumeSource,
      executor: {
        tasks: () => this.#executor.states(),
        show: (...wait) => this.#executor.waitsFor(...wait),
      },
    });
    this.#volumes = new VolumeAgent({
      volumes: deps.volumes,
      describeAgain: () => this.describeAgain(),
      clock,
      log: deps.log.child({ module: "volumes" }),
    });
    this.volumeSource = new VolumeSource(this.#volumes, clock);
    const network = createNetworkParts(options, deps, this);
    this.#networking = network.networking;
    this.#paths = network.paths;
    this.#announcer = network.announcer;
    this.proxy = network.proxy;
    this.floating = network.floating;
    this.#controller = new ContainerTasks({
      ...deps,
      keptLogs: { keep: (owner, path) => this.#logs.keep(owner, path) },
      nodeId: options.nodeId,
      taskImages: this.sharing.tasks,
      networking: this.#networking,
      ...createTaskStorage({
        ...deps,
        agent: this.#volumes,
        stateDir: options.stateDir,
        taskImages: this.sharing.tasks,
        assignments: () => this.#set,
        tasks: () => this.#executor.states(),
      }),
      onWait: (...wait) => this.#executor.waitsFor(...wait),
      assignments: () => this.#set,
      log: deps.log.child({ module: "executor" }),
    });
    this.attachments = new AttachmentTasks({
      ...deps,
      networksReady: (task, signal) => this.#networking.networksReady(task, signal),
    });
    this.#execs = new ExecRunner({ ...deps, taskImages: this.sharing.tasks });
    this.#adoption = new NodeAdoption(deps);
    this.#orders = new OrderRunner(
      {
        probes: (order) => new Prober(deps).carryOut(order),
        disk: (order) => deps.carryOutDiskOrder(order),
        host: () => deps.hostFindings(),
        adoption: (order) => this.#adoption.carryOut(order),
        routeTop: (order) => this.#traffic.top(order),
      },
      deps,
    );
    this.#reporter = new Reporter({ clock, log: deps.log.child({ module: "reporter" }) });
    this.#executor = new Executor({
      controller: new Controllers(this.#controller, this.attachments, deps.disk),
      supervisor: new Restarter({ ...deps, containers: this.#controller, leader: this.#reporter }),
      clock,
      log: deps.log.child({ module: "executor" }),
      killsOf: (taskId) => deps.runtime.find(containerIdOf(taskId))?.oomKills ?? 0,
      explainFault: (error) => deps.pressure.explain(error),
      onStatus: (taskId, status) => this.#statusChanged(taskId, status),
      onRemoved: (taskId) => this.#logFailure(store.removeStatus(taskId)),
    });
    this.#meter = new NodeMeter(options, deps, this.#executor, this.#volumes);
    this.#client = new DispatcherClient({
      ...deps,
      describe: () => ({
        ...deps.describe(),
        images: this.sharing.inventory(),
        volumes: this.#volumes.inventory(),
        ...describeNetworks(deps.overlay, this.#paths.report()),
        docker: this.#adoption.facts,
        ...this.proxy.describe(),
        ...this.floating.describe(),
        ...this.#logs.describe(),
        ...this.#meter.describe(),
      }),
      listener: this,
      meter: this.#meter,
      log: deps.log.child({ module: "agent" }),
    });
    this.#traffic = new NodeTraffic({
      ...deps,
      stateDir: options.stateDir,
      proxy: () => this.proxy.running,
      tasks: () => this.#executor.states(),
      hasHealthCheck: (task) => this.#controller.hasHealthCheck(task),
      networkPath: (networkId) => deps.overlay.networkPath(networkId),
      log: deps.log.child({ module: "traffic" }),
    });
    this.#logs = new NodeLogs({
      ...deps,
      ...options,
      failedCheckOf: (id) => this.#controller.failedCheckOf(id),
      accessLogs: this.#traffic.accessLogs,
      tasks: () => this.#executor.tasks(),
      assignments: () => this.#set,
      describeAgain: () => this.describeAgain(),
    });
  }

  /**
   * Takes over the tasks that the node had before, then connects to the leader. Throws DATA_LOSS when the stored state
   * is damaged.
   */
  static async start(options: WorkerOptions, deps: WorkerDeps): Promise<Worker> {
    const store = await AssignmentStore.open(join(options.stateDir, "tasks"));
    const worker = new Worker(options, deps, store);
    try {
      await worker.#logs.start();
      await deps.overlay.findUnderlay();
      await worker.#adopt();
      const { sharing, volumeSource } = worker;
      // The first inventory of volumes needs the listener's address: without one, the leader undoes this node's moves.
      await sharing.start(() => worker.describeAgain());
      const agent = worker.#volumes;
      await agent.start(createVolumeParts({ ...options, ...deps, agent, sharing, volumeSource }));
    } catch (error) {
      // A new worker could not open the store otherwise, and two workers could drive the same tasks.
      worker.#paths.stop();
      await worker.#executor.stop();
      await worker.#logs.stop();
      await worker.#volumes.stop();
      await worker.sharing.stop();
      await store.close();
      throw error;
    }
    await worker.proxy.readVersion();
    await worker.#meter.start(() => worker.describeAgain());
    worker.floating.start();
    worker.#logs.resume();
    worker.#adoption.start(() => worker.describeAgain());
    worker.#client.start();
    return worker;
  }

  /** Moves the session to the leader that a manager has learnt of. */
  followLeader(address: string): void {
    this.#client.followLeader(address);
  }

  /** Sends a changed node description to the leader immediately instead of with the next regular check. */
  describeAgain(): void {
    this.#client.describeAgain();
  }

  /**
   * Stops all tasks because the machine shuts down, which `describe` must report by now. The tasks are first removed
   * from the load balancers of all nodes, and then get their stop signal and grace period. Resolves when they have
   * stopped.
   */
  async shutDown(): Promise<void> {
    const { clock, log, managers } = this.#deps;
    this.#isShuttingDown = true;
    this.#client.describeAgain();
    const node = {
      tasks: () => this.#executor.states(),
      stop: (task: Task) => this.#executor.assign({ ...task, desiredState: "SHUTDOWN" }),
      hasSession: () => this.#hasSession,
      hasManagers: () => managers().length > 0,
    };
    await shutDownTasks(node, { clock, log: log.child({ module: "executor" }) });
    await this.floating.handOver();
    await Promise.all([this.#reporter.flushed(finalReportTimeoutMs), this.proxy.remove()]);
  }

  /** Stops the worker. Its containers keep running. */
  async stop(): Promise<void> {
    this.#execs.stop();
    await this.#stopAgents();
    await Promise.all([this.floating.stop(), this.proxy.stop(), this.#logs.stop()]);
    await this.#executor.stop();
    // Tells the leader not to wait for further heartbeats.
    if (this.#isShuttingDown) await this.#client.leave();
    await this.#store.close();
  }

  /** Stops and removes all tasks because the node leaves the cluster. */
  async leave(): Promise<void> {
    await this.#stopAgents();
    await Promise.all([this.floating.remove(), this.proxy.remove()]);
    await this.#executor.clear();
    await Promise.all([this.#logs.stop(), this.#client.leave()]);
    await this.#store.close();
  }

  healthOf(containerId: string): HealthView | undefined {
    return this.#controller.healthOf(containerId);
  }

  /** See `Executor.expectRestart`. */
  expectRestart(containerId: string): boolean {
    return this.#executor.expectRestart(containerId);
  }

  /** The latest assignments from the leader, in which only the endpoints that this node uses are serving. */
  assigned(): AssignmentSet {
    return this.#paths.usable;
  }

  /** See `AssignmentStore.setBarrier`. */
  setBarrier(isSet: boolean): Promise<void> {
    return this.#store.setBarrier(isSet);
  }

  /** Whether the node is connected to a leader. */
  get hasSession(): boolean {
    return this.#hasSession;
  }

  connected(
    address: string,
    send: (updates: TaskStatusUpdateInput[]) => Promise<void>,
    attach: RequestAttachment,
  ): void {
    this.#hasSession = true;
    this.#paths.setLeader(true);
    this.sharing.useLeader(address);
    this.attachments.connected(attach);
    this.#reporter.connected(send, this.#executor.confirmedStatuses());
    this.#logs.publisher.connected(address);
    this.#traffic.meter.useLeader(address);
    this.#execs.connected(address);
    this.#orders.connected(address);
    this.#leaderWatch = new AbortController();
    const follow = (next: string) => this.followLeader(next);
    void watchLeader(address, follow, this.#leaderWatch.signal, this.#deps);
  }

  disconnected(): void {
    this.#hasSession = false;
    this.#paths.setLeader(false);
    this.#avoidDownTasks();
    this.sharing.useLeader(undefined);
    this.attachments.connected(undefined);
    this.#reporter.disconnected();
    this.#logs.publisher.disconnected();
    this.#traffic.meter.useLeader(undefined);
    this.#leaderWatch?.abort();
  }

  refused(refusal: Refusal): void {
    this.#deps.onRefused(refusal);
    this.floating.follow([]);
  }

  message(message: SessionMessage): void {
    this.sharing.message(message);
    this.#deps.onSession(message);
    this.floating.follow(message.floating?.orders ?? []);
    for (const id of message.execIds) this.#execs.take(id);
    this.#volumes.hostPaths.follow(message.pathQuestion);
    this.#paths.setMissing(message.missingNodes);
    this.#announcer.setAbsent(message.absentNodes);
    this.#orders.follow(message);
    this.#logs.follow(message);
  }

  async assignments(message: AssignmentsMessage): Promise<void> {
    const wasComplete = this.#set.isComplete;
    const { set, deltas } = applyAssignments(this.#set, message);
    this.#set = set;
    const usable = this.#paths.follow(set);
    this.#deps.onAssignments();
    this.#traffic.follow(set);
    if (set.isComplete && (!wasComplete || deltas.some(({ kind }) => kind === "volume"))) {
      this.#volumes.follow([...set.volume.values()]);
    }
    const holders = this.#deps.overlay.portHolders();
    // Networks come first, because a task that starts waits for the networks of the same message.
    const applied = this.#networking.apply(usable);
    for (const { kind, id } of deltas) {
      if (kind !== "task") continue;
      const task = set.task.get(id);
      if (task === undefined) this.#executor.withdraw(id);
      else this.#executor.assign(task);
    }
    this.#logFailure(this.#store.save(deltas, set));
    await Promise.all([applied, this.proxy.follow(usable, applied, this.#leaderWatch?.signal)]);
    if (this.#deps.overlay.portHolders() !== holders) this.describeAgain();
  }

  async #stopAgents(): Promise<void> {
    this.#paths.stop();
    this.#announcer.stop();
    this.#adoption.stop();
    await this.#volumes.stop();
    await this.sharing.stop();
    this.#traffic.stop();
    await Promise.all([this.#client.stop(), this.#meter.stop()]);
  }

  async #adopt(): Promise<void> {
    const { set, statuses } = await this.#store.load();
    this.#set = set;
    await adoptTasks(this.#paths.follow(set), statuses, {
      ...this.#deps,
      networking: this.#networking,
      executor: this.#executor,
    });
    this.#avoidDownTasks();
  }

  #avoidDownTasks(): void {
    this.#paths.setDownTasks(downTaskIds(this.#executor.states(), this.#set, this.#hasSession));
  }

  #statusChanged(taskId: string, status: TaskStatus): void {
    this.#reporter.report(taskId, status, this.#set.task.get(taskId));
    this.#traffic.prober.look();
    this.#avoidDownTasks();
    this.#logFailure(this.#store.saveStatus(taskId, status));
  }

  // A failed write is not fatal, because the managers send the state again after a restart.
  #logFailure(saved: Promise<void>): void {
    saved.catch((error: unknown) => {
      const err = errorMessage(error);
      this.#deps.log.warn({ err }, "could not store the state of the node's tasks");
    });
  }
}
