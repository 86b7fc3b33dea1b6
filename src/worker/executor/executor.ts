import type { TaskReasonInfo } from "../../api/syntax/reasons/kinds.ts";
import type { Task } from "../../gen/skep/Task.ts";
import type { TaskStatus } from "../../gen/skep/TaskStatus.ts";
import { isAttachment } from "../../model/networks/attachment.ts";
import { containerIdOf } from "../../model/task-name.ts";
import type { Resumption } from "./resume-task.ts";
import { TaskRunner, type TaskRunnerDeps } from "./task-runner.ts";

export interface ExecutorDeps extends TaskRunnerDeps {
  /** Called when a task and everything that belongs to it have been removed. */
  readonly onRemoved: (taskId: string) => void;
}

/** Runs all tasks of this node, each with its own runner. */
export class Executor {
  readonly #deps: ExecutorDeps;
  readonly #runners = new Map<string, TaskRunner>();

  constructor(deps: ExecutorDeps) {
    this.#deps = deps;
  }

  /** Starts or updates a task. `resumption` is set for a task that predates a daemon restart. */
  assign(task: Task, resumption?: Resumption): void {
    const existing = this.#runners.get(task.id);
    if (existing !== undefined) {
      existing.update(task);
      return;
    }
    const initialStatus = resumption?.status ?? task.status;
    if (initialStatus === null) return;
    const runner = new TaskRunner(task, initialStatus, this.#deps, resumption?.isUnconfirmed);
    this.#runners.set(task.id, runner);
    runner.start();
  }

  /** Stops and removes a task. */
  async withdraw(taskId: string): Promise<void> {
    const runner = this.#runners.get(taskId);
    if (runner === undefined) return;
    await runner.remove();
    this.#runners.delete(taskId);
    this.#deps.onRemoved(taskId);
  }

  /** Shows in the task's status what it is waiting for. An empty note clears that. */
  setWaitReason(taskId: string, note: string, reason?: TaskReasonInfo): void {
    this.#runners.get(taskId)?.setWaitReason(note, reason);
  }

  /**
   * Announces that a user is restarting the container. Returns false unless it belongs to a service task that should
   * run.
   */
  expectRestart(containerId: string): boolean {
    const runner = [...this.#runners.values()].find(
      ({ task }) => containerIdOf(task.id) === containerId,
    );
    if (runner === undefined || runner.task.spec?.oneOff || runner.isStopping) return false;
    runner.expectRestart();
    return true;
  }

  /** Stops a task at once, without a request from the leader, which will replace it. `why` becomes its error. */
  fence(taskId: string, why: string): void {
    this.#runners.get(taskId)?.fence(why);
  }

  /** Reports new OOM kills of all tasks. */
  reportKills(): void {
    for (const runner of this.#runners.values()) runner.reportKills();
  }

  tasks(): readonly Task[] {
    return [...this.#runners.values()].map(({ task }) => task);
  }

  /** All tasks with their current status. */
  states(): readonly Pick<TaskRunner, "task" | "status" | "isStopping">[] {
    return [...this.#runners.values()];
  }

  /**
   * All statuses, except a stale RUNNING for a container that has exited. The leader would put such a task back in
   * service.
   */
  confirmedStatuses(): readonly (readonly [string, TaskStatus])[] {
    const isAlive = (task: Task) =>
      isAttachment(task) || this.#deps.controller.containerStatus(task)?.pid;
    return this.states()
      .filter(({ task, status }) => status.state !== "RUNNING" || isAlive(task))
      .map(({ task, status }) => [task.id, status] as const);
  }

  /** Stops and removes all tasks. */
  async clear(): Promise<void> {
    const runners = [...this.#runners];
    await Promise.all(runners.map(([, runner]) => runner.remove()));
    for (const [id] of runners) {
      this.#runners.delete(id);
      this.#deps.onRemoved(id);
    }
  }

  /** Stops all runners. The containers keep running. */
  async stop(): Promise<void> {
    await Promise.all([...this.#runners.values()].map((runner) => runner.stop()));
  }
}
