import type { ContainerStatus } from "../../gen/skep/ContainerStatus.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { isAttachment } from "../../model/networks/attachment.ts";
import { prepareAndStart, prepareOrCheck } from "./late-links.ts";
import type { TaskController, TaskExit } from "./task-runner.ts";

/** Selects the controller for each task: for a container, or for the attachment of a standalone container. */
export class Controllers implements TaskController {
  readonly #containers: TaskController;
  readonly #attachments: TaskController;

  constructor(containers: TaskController, attachments: TaskController) {
    this.#containers = containers;
    this.#attachments = attachments;
  }

  prepare(task: Task, signal: AbortSignal): Promise<void> {
    return prepareOrCheck(this.#of(task), task, signal);
  }

  start(task: Task, signal: AbortSignal): Promise<void> {
    return isAttachment(task)
      ? this.#attachments.start(task, signal)
      : prepareAndStart(this.#containers, task, signal);
  }

  wait(task: Task, signal: AbortSignal): Promise<TaskExit> {
    return this.#of(task).wait(task, signal);
  }

  async drain(task: Task, signal: AbortSignal): Promise<void> {
    await this.#of(task).drain?.(task, signal);
  }

  shutdown(task: Task): Promise<TaskExit> {
    return this.#of(task).shutdown(task);
  }

  remove(task: Task): Promise<void> {
    return this.#of(task).remove(task);
  }

  containerStatus(task: Task): ContainerStatus | null {
    return this.#of(task).containerStatus(task);
  }

  #of(task: Task): TaskController {
    return isAttachment(task) ? this.#attachments : this.#containers;
  }
}
