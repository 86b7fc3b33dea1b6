import { type Clock, sleep } from "../../base/clock.ts";
import { ClusterError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import type { ImageStore } from "../../image/image-store.ts";
import { isKillSignal, signalNumber } from "../../model/containers/signal.ts";
import type { AttachOptions, ContainerData } from "../../rest/backend/containers.ts";
import type { ContainerRuntime } from "../../runtime/container-runtime.ts";
import { connectInput, openAttachOutput } from "../../worker/containers/attach-session.ts";
import type { ContainerNetworks } from "../../worker/containers/container-networks.ts";
import { isStandalone } from "../../worker/containers/plan-launch.ts";
import { ContainerEvents, type OnContainer } from "../../worker/executor/container-events.ts";
import type { Worker } from "../../worker/worker.ts";
import type { LocalEvents } from "../events/local-events.ts";
import type { AttachedOutput, ContainerAdapter } from "./container-adapter.ts";
import { defaultStopMs, type TaskDataSources, taskContainerData } from "./task-data.ts";

export interface TaskAdapterDeps {
  readonly runtime: ContainerRuntime;
  readonly images: ImageStore;
  /** Undefined while the node runs in no swarm. */
  readonly worker: () => Worker | undefined;
  readonly networks: Pick<ContainerNetworks, "inspect">;
  readonly overlay: TaskDataSources["overlay"];
  readonly events: LocalEvents;
  readonly clock: Clock;
  readonly log: Logger;
}

const removalPollMs = 200;

type StopOptions = Parameters<ContainerAdapter["stop"]>[1];
type WaitCondition = Parameters<ContainerAdapter["wait"]>[1];

/** Containers of the swarm's tasks. Only their service can change them; a stopped one is replaced by a new task. */
export class TaskAdapter implements ContainerAdapter {
  readonly #deps: TaskAdapterDeps;
  readonly #events: ContainerEvents;

  constructor(deps: TaskAdapterDeps) {
    this.#deps = deps;
    const onContainer: OnContainer = (...event) => deps.events.emit("container", ...event);
    this.#events = new ContainerEvents({ ...deps, onContainer });
  }

  async list(): Promise<readonly ContainerData[]> {
    const { runtime, worker } = this.#deps;
    return runtime
      .list()
      .filter(({ labels }) => !isStandalone(labels))
      .map((info) =>
        taskContainerData(info, runtime.spec(info.id), { ...this.#deps, worker: worker() }),
      );
  }

  async start(id: string): Promise<void> {
    await this.#deps.runtime.start(id);
    this.#events.emit("start", id);
  }

  async stop(id: string, { signal, graceMs = defaultStopMs }: StopOptions): Promise<void> {
    const onSignal = (sent: number) => this.#events.emit("kill", id, { signal: String(sent) });
    await this.#deps.runtime.stop(id, { ...(signal === "" ? {} : { signal }), graceMs, onSignal });
    this.#events.emit("stop", id);
  }

  /** A task runs only once, so its service gets a new one. */
  async restart(id: string, options: StopOptions): Promise<void> {
    const worker = this.#deps.worker();
    if (!worker?.hasSession) {
      const message = `restart: container ${id} belongs to a task, and this node reaches no manager that could replace it; try again when it does`;
      throw new ClusterError("FAILED_PRECONDITION", message);
    }
    if (options.signal !== "") signalNumber(options.signal); // It throws for an unknown signal.
    if (this.#deps.runtime.find(id)?.state !== "running" || !worker.expectRestart(id)) {
      const message = `restart: container ${id} is not that of a service's running task; use "skep service restart SERVICE"`;
      throw new ClusterError("FAILED_PRECONDITION", message);
    }
    await this.stop(id, options);
  }

  async kill(id: string, signal: string): Promise<void> {
    await this.#deps.runtime.kill(id, signal);
    this.#events.emit("kill", id, { signal: String(signalNumber(signal)) });
    if (isKillSignal(signal)) await this.#deps.runtime.stop(id, { graceMs: 0 });
  }

  async remove(id: string, { force }: { readonly force: boolean }): Promise<void> {
    const attributes = this.#events.attributes(id);
    await this.#deps.runtime.remove(id, { force });
    this.#deps.events.emit("container", "destroy", id, attributes);
  }

  async wait(
    id: string,
    condition: WaitCondition,
    signal: AbortSignal,
  ): Promise<{ exitCode: number; error: string }> {
    const { runtime, clock } = this.#deps;
    const { exitCode, reason } = await runtime.wait(id, signal);
    while (condition === "removed" && runtime.find(id) !== undefined) {
      await sleep(clock, removalPollMs, signal);
    }
    return { exitCode, error: reason ?? "" };
  }

  async pause(id: string): Promise<void> {
    throw refusal("pause", id);
  }

  async unpause(id: string): Promise<void> {
    throw refusal("unpause", id);
  }

  async rename(id: string): Promise<void> {
    throw refusal("rename", id);
  }

  async update(id: string): Promise<string[]> {
    throw refusal("update", id);
  }

  async connect(id: string): Promise<void> {
    throw refusal("network connect", id);
  }

  async disconnect(id: string): Promise<void> {
    throw refusal("network disconnect", id);
  }

  async attach(id: string, options: AttachOptions): Promise<AttachedOutput> {
    const { runtime } = this.#deps;
    // A task's container runs only once, so its output ends when it exits.
    const ended = runtime.wait(id);
    const { stdout, stderr } = await openAttachOutput(id, options, ended, this.#deps);
    const { stdin } = options;
    if (stdin !== undefined && runtime.spec(id).openStdin) {
      connectInput(stdin, () => runtime.attachInput(id));
    }
    return { stdout, stderr, wait: async () => (await ended).exitCode };
  }
}

function refusal(action: string, id: string): ClusterError {
  return new ClusterError(
    "FAILED_PRECONDITION",
    `${action}: container ${id} belongs to a task of the swarm; change its service instead`,
  );
}
