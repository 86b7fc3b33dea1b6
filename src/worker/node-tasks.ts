import { errorMessage } from "../base/errors.ts";
import type { AssignmentsMessage } from "../gen/skep/AssignmentsMessage.ts";
import type { TaskStatus } from "../gen/skep/TaskStatus.ts";
import { containerIdOf } from "../model/task-name.ts";
import { adoptTasks } from "./adopt-tasks.ts";
import { AdoptionChecks } from "./agent/adoption-checks.ts";
import {
  type AssignmentSet,
  applyAssignments,
  emptyAssignmentSet,
} from "./agent/assignment-set.ts";
import type { AssignmentStore } from "./agent/assignment-store.ts";
import { HistoryGuard } from "./agent/history-guard.ts";
import { Reporter } from "./agent/reporter.ts";
import { AttachmentTasks } from "./executor/attachment-tasks.ts";
import { ContainerTasks } from "./executor/container-task.ts";
import { Controllers } from "./executor/controllers.ts";
import { registryImages } from "./executor/create-task-container.ts";
import { Executor } from "./executor/executor.ts";
import { freeDiskSpaceFor } from "./executor/free-disk-space.ts";
import { Restarter } from "./executor/restarter.ts";
import type { TaskHealth } from "./executor/task-health.ts";
import { nodeStorage } from "./executor/task-storage.ts";
import { migrateTasks } from "./migrations/migrate-tasks.ts";
import { NodeNetwork } from "./node-network.ts";
import { UnwrittenVolumes } from "./unwritten-volumes.ts";
import type { Edge, WorkerCore, WorkerPart, WorkerPlatform } from "./worker-platform.ts";

/** Turns this node's assignments into running tasks, and stores both. */
export class NodeTasks {
  readonly network: NodeNetwork;
  readonly unwrittenVolumes: UnwrittenVolumes;
  readonly attachments: AttachmentTasks;
  readonly health: TaskHealth;
  readonly executor: Executor;
  readonly reporter: Reporter;
  readonly adoptionChecks: AdoptionChecks;
  readonly #core: WorkerCore;
  readonly #store: AssignmentStore;
  readonly #edge: Edge | undefined;
  readonly #parts: readonly WorkerPart[];
  #set: AssignmentSet = emptyAssignmentSet;

  constructor(core: WorkerCore, store: AssignmentStore, platform: WorkerPlatform | undefined) {
    const { clock } = core;
    const log = core.log.child({ module: "executor" });
    this.#core = core;
    this.#store = store;
    this.#edge = platform?.edge;
    this.network = new NodeNetwork(core, this.#edge);
    this.unwrittenVolumes = new UnwrittenVolumes(core);
    this.#parts = [...(platform?.parts ?? []), this.network, this.unwrittenVolumes];
    const { networking } = this.network;
    const containers = new ContainerTasks({
      ...core,
      networking,
      taskImages: platform?.taskImages ?? registryImages(core.images),
      storage: platform?.storage ?? nodeStorage(core.volumes),
      async retainLog(owner, path) {
        await Promise.all([platform?.logReader.remember(), core.retainedLogs.retain(owner, path)]);
      },
      log,
    });
    this.health = containers.health;
    this.attachments = new AttachmentTasks({
      ...core,
      networksReady: (task, signal) => networking.networksReady(task, signal),
    });
    this.adoptionChecks = new AdoptionChecks({
      clock,
      probe: (task) => this.health.checkForAdoption(task),
      onHealthy: (id) => this.#reportAgain(id),
    });
    this.reporter = new Reporter({
      clock,
      checks: this.adoptionChecks,
      log: core.log.child({ module: "reporter" }),
    });
    this.executor = new Executor({
      controller: new Controllers(containers, this.attachments, core.disk),
      supervisor: new Restarter({ ...core, containers, leader: this.reporter }),
      clock,
      log,
      killsOf: (taskId) => core.runtime.find(containerIdOf(taskId))?.oomKills ?? 0,
      explainFault: (error) => core.pressure.explain(error),
      freeDiskSpace: (task, signal) => freeDiskSpaceFor(task, core, signal),
      onStatus: (taskId, status) => this.#statusChanged(taskId, status),
      onRemoved: (taskId) => this.#logFailure(store.removeStatus(taskId)),
    });
  }

  get set(): AssignmentSet {
    return this.#set;
  }

  guardHistory(checkpoint: number): HistoryGuard {
    return new HistoryGuard({
      checkpoint,
      assigned: () => this.#set,
      save: (next) => this.#logFailure(this.#store.saveCheckpoint(next)),
      removeKeepingData: async (taskIds) => {
        for (const id of taskIds) await this.#core.volumes.disown(containerIdOf(id));
        await Promise.all(taskIds.map((id) => this.executor.withdraw(id)));
      },
    });
  }

  /** Resumes the tasks that the previous daemon process stored. */
  async adopt(): Promise<void> {
    const { paths, networking } = this.network;
    const { set, statuses } = await this.#store.load();
    this.#set = set;
    // In the usable set, only the endpoints to which this node should send traffic are `serving`.
    const usable = paths.setAssignments(set);
    for (const part of this.#parts) await part.restore?.(usable);
    await migrateTasks(usable, statuses, this.#core);
    await adoptTasks(usable, statuses, { ...this.#core, networking, executor: this.executor });
    this.network.statusChanged();
  }

  /** Applies an assignments message. Resolves when the node's DNS and load balancers are up to date. */
  async assign(message: AssignmentsMessage, session: AbortSignal | undefined): Promise<void> {
    const { overlay, onAssignments, refreshDescription } = this.#core;
    const wasComplete = this.#set.isComplete;
    const { set, deltas } = applyAssignments(this.#set, message);
    this.#set = set;
    const usable = this.network.paths.setAssignments(set);
    onAssignments();
    const hasChanged = (kind: string) =>
      !wasComplete || deltas.some((delta) => delta.kind === kind);
    for (const part of this.#parts) part.assigned?.(set, hasChanged);
    const portHoldersBefore = overlay.portHolders();
    // Networks come first, because a task that starts waits for the networks of the same message.
    const applied = this.network.networking.apply(usable);
    for (const { kind, id } of deltas) {
      if (kind !== "task") continue;
      const task = set.task.get(id);
      if (task === undefined) void this.executor.withdraw(id);
      else this.executor.assign(task);
    }
    if (session?.aborted === false) this.adoptionChecks.reconcile(set.task);
    this.#logFailure(this.#store.save(deltas, set));
    await Promise.all([applied, this.#edge?.follow(usable, applied, session)]);
    if (overlay.portHolders() !== portHoldersBefore) refreshDescription();
  }

  #reportAgain(taskId: string): void {
    const status = new Map(this.executor.confirmedStatuses()).get(taskId);
    if (status !== undefined) this.reporter.report(taskId, status);
  }

  #statusChanged(taskId: string, status: TaskStatus): void {
    this.reporter.report(taskId, status, this.#set.task.get(taskId));
    for (const part of this.#parts) part.statusChanged?.();
    this.#logFailure(this.#store.saveStatus(taskId, status));
  }

  // A failed write is not fatal, because the managers send the state again after a restart.
  #logFailure(saved: Promise<void>): void {
    saved.catch((error: unknown) => {
      const err = errorMessage(error);
      this.#core.log.warn({ err }, "could not store the state of the node's tasks");
    });
  }
}
