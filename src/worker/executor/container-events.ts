import type { ContainerRuntime } from "../../runtime/container-runtime.ts";
import type { ExitStatus } from "../../runtime/container-spec.ts";
import type { HealthStatus } from "./health-check.ts";

/** The container events of the Docker API. */
export type ContainerAction =
  | "create"
  | "start"
  | "oom"
  | "die"
  | "destroy"
  | `health_status: ${HealthStatus}`;

/** Receives the events of tasks' containers. `attributes` has the container's labels and, for some events, more. */
export type OnContainer = (
  action: ContainerAction,
  containerId: string,
  attributes: Readonly<Record<string, string>>,
) => void;

export interface ContainerEventsDeps {
  readonly runtime: ContainerRuntime;
  readonly onContainer: OnContainer;
}

/** Emits the events of tasks' containers. */
export class ContainerEvents {
  readonly #deps: ContainerEventsDeps;

  constructor(deps: ContainerEventsDeps) {
    this.#deps = deps;
  }

  emit(action: ContainerAction, id: string, more: Readonly<Record<string, string>> = {}): void {
    this.#deps.onContainer(action, id, { ...this.attributes(id), ...more });
  }

  watchOom(id: string): void {
    this.#deps.runtime.onOom(id, () => this.emit("oom", id));
  }

  emitExit(id: string, { exitCode }: ExitStatus): void {
    this.watchOom(id); // A task that is stopped right after a restart of the daemon has had no listener.
    this.emit("die", id, { exitCode: String(exitCode) });
  }

  attributes(id: string): Record<string, string> {
    const { runtime } = this.#deps;
    if (runtime.find(id) === undefined) return { name: "" };
    const { labels, name, log } = runtime.spec(id);
    return { ...labels, name, image: log?.image ?? "" };
  }
}
