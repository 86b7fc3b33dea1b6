import type { Task } from "../../../../gen/skep/Task.ts";
import { databaseFilesOf, pathOfSlot } from "../../../../model/database-files.ts";
import { containerIdOf } from "../../../../model/task-name.ts";
import { isTerminal } from "../../../../model/task-state.ts";
import { hasPluginOrDevice } from "../../../../model/volumes/external-mount.ts";
import type { WorkerCore } from "../../../../worker/worker-platform.ts";

type Deps = Pick<WorkerCore, "tasks" | "fenceTask" | "runtime" | "volumes">;

/** The node's database servers whose files may be on shared storage. The leader decides which of them need a lease. */
export class SharedDatabases {
  readonly #deps: Deps;
  #databases: readonly Task[] = [];

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Must be called when the assigned tasks have changed. Returns whether a database was added. */
  follow(tasks: Iterable<Task>): boolean {
    const known = new Set(this.#databases.map(({ id }) => id));
    this.#databases = [...tasks].filter((task) => !task.jobIteration && databaseFilesOf(task));
    return this.#databases.some(({ id }) => !known.has(id));
  }

  mayExist(): boolean {
    return this.#databases.some((task) => this.#mayBeShared(task) && this.mayRun(task.id));
  }

  mayRun(taskId: string): boolean {
    return this.#deps
      .tasks()
      .some(({ task, status }) => task.id === taskId && !isTerminal(status.state));
  }

  fence(taskId: string, step: "stop" | "kill"): void {
    if (!this.mayRun(taskId)) return;
    this.#deps.fenceTask(
      taskId,
      "stopped by its node, which had lost contact with the managers, because it may be started elsewhere on the same files",
    );
    // It fails if the container has exited, and is repeated otherwise.
    if (step === "kill") this.#deps.runtime.kill(containerIdOf(taskId), "SIGKILL").catch(() => {});
  }

  #mayBeShared(task: Task): boolean {
    const files = databaseFilesOf(task);
    if (files === undefined) return false;
    const { mount } = files;
    const copy = this.#deps.volumes.copies.activeCopy(
      pathOfSlot(files, task.slot).split("/")[0] ?? "",
    );
    return mount.type === "BIND" || hasPluginOrDevice(mount) || copy?.state === "COPY_EXTERNAL";
  }
}
