import type { ContainerStatus } from "../../gen/skep/ContainerStatus.ts";
import type { PortStatus } from "../../gen/skep/PortStatus.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { isAttachment } from "../../model/networks/attachment.ts";
import type { DiskHealth } from "../pressure/disk-health.ts";
import { prepareAndStart, prepareOrCheck } from "./late-links.ts";
import type { TaskController, TaskExit } from "./task-controller.ts";

/**
 * Selects the controller for each task: for a container, or for the attachment of a standalone container.
 * On a sick disk, no container is created or removed.
 */
export class Controllers implements TaskController {
  readonly #containers: TaskController;
  readonly #attachments: TaskController;
  readonly #disk: DiskHealth;
  /** The preparations that have not ended, by the task's id. One outlasts its step if the disk stalls. */
  readonly #preparing = new Map<string, Promise<void>>();

  constructor(containers: TaskController, attachments: TaskController, disk: DiskHealth) {
    this.#disk = disk;
    this.#containers = containers;
    this.#attachments = attachments;
  }

  prepare(task: Task, signal: AbortSignal): Promise<void> {
    const prepare = () => prepareOrCheck(this.#of(task), task, signal);
    if (isAttachment(task)) return prepare();
    return this.#disk.unlessSick(() => {
      const preparing = prepare().finally(() => this.#preparing.delete(task.id));
      this.#preparing.set(task.id, preparing);
      return preparing;
    });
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

  async shutdown(task: Task): Promise<TaskExit> {
    const stuck = this.#preparing.get(task.id);
    if (stuck === undefined) return await this.#of(task).shutdown(task);
    // Its program has never run, so another node may take over at once. After an error, `remove` cleans up.
    const shutDown = () => this.#containers.shutdown(task);
    stuck.then(shutDown, shutDown).catch(() => {});
    return { exitCode: 0, error: "" };
  }

  async remove(task: Task): Promise<void> {
    const stuck = this.#preparing.get(task.id);
    if (stuck !== undefined || this.#containers.containerStatus(task) !== null)
      this.#disk.throwIfSick();
    await stuck?.catch(() => {});
    await this.#of(task).remove(task);
  }

  containerStatus(task: Task): ContainerStatus | null {
    return this.#of(task).containerStatus(task);
  }

  portStatus(task: Task): PortStatus | null {
    return this.#of(task).portStatus?.(task) ?? null;
  }

  #of(task: Task): TaskController {
    return isAttachment(task) ? this.#attachments : this.#containers;
  }
}
