import { join } from "node:path";
import type { AssignmentsMessage } from "../gen/skep/AssignmentsMessage.ts";
import type { SessionMessage } from "../gen/skep/SessionMessage.ts";
import type { Task } from "../gen/skep/Task.ts";
import type { AssignmentSet } from "./agent/assignment-set.ts";
import { AssignmentStore } from "./agent/assignment-store.ts";
import { NodeCommandRunner } from "./agent/command-runner.ts";
import { DispatcherClient } from "./agent/dispatcher-client.ts";
import type { HistoryConflict, HistoryGuard } from "./agent/history-guard.ts";
import { Prober } from "./agent/prober.ts";
import type { Refusal } from "./agent/refusal.ts";
import type { SendStatuses } from "./agent/reporter.ts";
import type { SessionListener } from "./agent/run-session.ts";
import { watchLeader } from "./agent/watch-leader.ts";
import type { AttachmentTasks, RequestAttachment } from "./executor/attachment-tasks.ts";
import type { HealthView } from "./executor/health-watch.ts";
import { shutDownTasks } from "./executor/shut-down-tasks.ts";
import { LogPublisher } from "./logs/log-publisher.ts";
import { RetainedLogs } from "./logs/retained-logs.ts";
import { NodeTasks } from "./node-tasks.ts";
import { planLastAssignments } from "./stop-serving.ts";
import type { WorkerDeps } from "./worker-options.ts";
import type { WorkerCore, WorkerPart, WorkerPlatform } from "./worker-platform.ts";

/** How long a shutdown waits for the leader to receive the final states of the tasks. */
const finalReportTimeoutMs = 1_000;

/** Receives assignments from the leader, runs the tasks of this node and reports their states. Every node has one. */
export class Worker<Platform extends WorkerPlatform = WorkerPlatform> implements SessionListener {
  readonly platform: Platform | undefined;
  /** Attaches standalone containers to networks of the swarm. */
  readonly attachments: AttachmentTasks;
  readonly #core: WorkerCore;
  readonly #store: AssignmentStore;
  readonly #tasks: NodeTasks;
  readonly #parts: readonly WorkerPart[];
  readonly #history: HistoryGuard;
  readonly #client: DispatcherClient;
  /** Is aborted when the session ends. */
  #session: AbortController | undefined;
  #isShuttingDown = false;

  private constructor(
    deps: WorkerDeps,
    store: AssignmentStore,
    checkpoint: number,
    openPlatform?: (core: WorkerCore) => Platform,
  ) {
    const core: WorkerCore = {
      ...deps,
      retainedLogs: new RetainedLogs(join(deps.stateDir, "logs"), deps),
      assignments: () => this.#tasks.set,
      tasks: () => this.#tasks.executor.states(),
      expectRestart: (containerId) => this.expectRestart(containerId),
      fenceTask: (taskId, why) => this.#tasks.executor.fence(taskId, why),
      onWait: (...wait) => this.#tasks.executor.setWaitReason(...wait),
      reportKills: () => this.#tasks.executor.reportKills(),
      hasHealthCheck: (task) => this.#tasks.health.checkOf(task) !== undefined,
      hasSession: () => this.hasSession,
      refreshDescription: () => this.refreshDescription(),
    };
    const platform = openPlatform?.(core);
    this.platform = platform;
    this.#core = core;
    this.#store = store;
    this.#tasks = new NodeTasks(core, store, platform);
    this.attachments = this.#tasks.attachments;
    const prober = new Prober(deps);
    const commands = new NodeCommandRunner(
      { probes: (command) => prober.execute(command), ...platform?.commandHandlers },
      deps,
    );
    this.#parts = [
      ...(platform?.parts ?? []),
      this.#tasks.network,
      this.#tasks.unwrittenVolumes,
      {
        connected: (leader) => commands.connected(leader),
        message: (message) => commands.handleMessage(message),
      },
      new LogPublisher({
        ...core,
        accessLogs: platform?.accessLogs,
        tasks: () => this.#tasks.executor.tasks(),
        failedCheckOf: (id) => this.#tasks.health.failedCheckOf(id),
        log: deps.log.child({ module: "log-publisher" }),
      }),
    ];
    this.#history = this.#tasks.guardHistory(checkpoint);
    this.#client = new DispatcherClient({
      ...deps,
      describe: () =>
        Object.assign({}, deps.describe(), ...this.#parts.map((part) => part.describe?.())),
      history: this.#history,
      listener: this,
      meter: platform?.meter,
      log: deps.log.child({ module: "agent" }),
    });
  }

  /**
   * Takes over the tasks that the node had before, then connects to the leader. Throws DATA_LOSS when the stored state
   * is damaged.
   */
  static async start<Platform extends WorkerPlatform>(
    deps: WorkerDeps,
    openPlatform?: (core: WorkerCore) => Platform,
  ): Promise<Worker<Platform>> {
    const store = await AssignmentStore.open(join(deps.stateDir, "tasks"));
    const worker = new Worker(deps, store, await store.loadCheckpoint(), openPlatform);
    try {
      worker.#core.retainedLogs.start();
      await worker.platform?.logReader.load();
      await deps.overlay.findUnderlay();
      await worker.#tasks.adopt();
      for (const part of worker.#parts) await part.start?.();
    } catch (error) {
      // Clean up, or else a new worker could not open the store, and two workers could drive the same tasks.
      worker.#tasks.network.stop();
      await worker.#tasks.executor.stop();
      await worker.#stopLogs();
      await worker.#stopParts("stop");
      await store.close();
      throw error;
    }
    worker.#client.start();
    return worker;
  }

  /** Moves the session to a newly elected leader. */
  followLeader(address: string): void {
    this.#client.followLeader(address);
  }

  /** Sends a changed node description to the leader immediately instead of with the next regular check. */
  refreshDescription(): void {
    this.#client.refreshDescription();
  }

  /**
   * Stops all tasks because the machine shuts down or the node leaves. `describe` must report `shuttingDown` by now.
   * The tasks are first removed from the load balancers of all nodes, and then get their stop signal and grace period.
   * Resolves when they have stopped.
   */
  async shutDown(): Promise<void> {
    const { clock, log, managers, tasks, hasSession } = this.#core;
    this.#isShuttingDown = true;
    this.#client.refreshDescription();
    const node = {
      tasks,
      stop: (task: Task) => this.#tasks.executor.assign({ ...task, desiredState: "SHUTDOWN" }),
      hasSession,
      hasManagers: () => managers().length > 0,
    };
    await shutDownTasks(node, { clock, log: log.child({ module: "executor" }) });
    await this.platform?.edge.handOver();
    await Promise.all([
      this.#tasks.reporter.waitUntilFlushed(finalReportTimeoutMs),
      this.platform?.edge.shutDown(),
    ]);
  }

  /** Stops the worker. Its containers keep running. */
  async stop(): Promise<void> {
    await this.#stopParts("stop");
    await Promise.all([this.platform?.edge.stop(), this.#stopLogs()]);
    await this.#tasks.executor.stop();
    // Tells the leader not to wait for further heartbeats.
    if (this.#isShuttingDown) await this.#client.leave();
    await this.#store.close();
  }

  /** Removes all tasks because the node leaves the cluster. Call `shutDown` first, or they lose requests. */
  async leave(): Promise<void> {
    await this.#stopParts("leave");
    await this.platform?.edge.leave();
    await this.#tasks.executor.clear();
    await Promise.all([this.#stopLogs(), this.#client.leave({ leftSwarm: true })]);
    await this.#store.close();
  }

  /** Stops the tasks, ports and routes of a node that its cluster has removed. A later session brings them back. */
  async stopServing(): Promise<void> {
    await Promise.all([
      this.assignments(planLastAssignments(this.assigned())),
      this.platform?.edge.stopServing(),
    ]);
  }

  healthOf(containerId: string): HealthView | undefined {
    return this.#tasks.health.viewOf(containerId);
  }

  /** See `Executor.expectRestart`. */
  expectRestart(containerId: string): boolean {
    return this.#tasks.executor.expectRestart(containerId);
  }

  /** The latest assignments, with `serving` set only on the endpoints to which this node sends traffic. */
  assigned(): AssignmentSet {
    return this.#tasks.network.paths.usable;
  }

  /** Whether the node is connected to a leader. */
  get hasSession(): boolean {
    return this.#session?.signal.aborted === false;
  }

  /** Set while the node has no session because the leader's state is older than one that it has seen. */
  get historyConflict(): HistoryConflict | undefined {
    return this.#history.conflict;
  }

  connected(address: string, send: SendStatuses, attach: RequestAttachment): void {
    this.#session = new AbortController();
    for (const part of this.#parts) part.connected?.(address);
    this.attachments.connected(attach);
    this.#tasks.reporter.connected(send, this.#tasks.executor.confirmedStatuses());
    void watchLeader(address, (next) => this.followLeader(next), this.#session.signal, this.#core);
  }

  disconnected(): void {
    this.#session?.abort();
    for (const part of this.#parts) part.disconnected?.();
    this.attachments.connected(undefined);
    this.#tasks.reporter.disconnected();
    this.#tasks.adoptionChecks.disconnected();
  }

  refused(refusal: Refusal): void {
    this.#core.onRefused(refusal);
    for (const part of this.#parts) part.refused?.();
  }

  message(message: SessionMessage): void {
    this.#core.onSession(message);
    for (const part of this.#parts) part.message?.(message);
  }

  assignments(message: AssignmentsMessage): Promise<void> {
    return this.#tasks.assign(message, this.#session?.signal);
  }

  async #stopParts(reason: "stop" | "leave"): Promise<void> {
    for (const part of this.#parts.toReversed()) await part.stop?.(reason);
    await this.#client.stop();
  }

  async #stopLogs(): Promise<void> {
    await this.platform?.logReader.stop();
    await this.#core.retainedLogs.stop();
  }
}
