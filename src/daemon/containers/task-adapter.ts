import { type Clock, sleep } from "../../base/clock.ts";
import { failedPrecondition } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import type { ImageStore } from "../../image/image-store.ts";
import { isKillSignal, signalNumber } from "../../model/containers/signal.ts";
import type { ContainerRuntime } from "../../runtime/container-runtime.ts";
import { connectInput, openAttachOutput } from "../../worker/containers/attach-session.ts";
import type { ContainerNetworks } from "../../worker/containers/container-networks.ts";
import { isStandalone } from "../../worker/containers/plan-launch.ts";
import { ContainerEvents, type OnContainer } from "../../worker/executor/container-events.ts";
import type { Worker } from "../../worker/worker.ts";
import type { LocalEvents } from "../events/local-events.ts";
import type { ContainerAdapter } from "./container-adapter.ts";
import { stopTimeoutMsOf, type TaskDataSources, taskContainerData } from "./task-data.ts";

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

/** Containers of the swarm's tasks. Only their service can change them; a stopped one is replaced by a new task. */
export function taskAdapter(deps: TaskAdapterDeps): ContainerAdapter {
  const { runtime, clock } = deps;
  const onContainer: OnContainer = (...event) => deps.events.emit("container", ...event);
  const events = new ContainerEvents({ ...deps, onContainer });

  const stop: ContainerAdapter["stop"] = async (id, options) => {
    const { signal, graceMs = stopTimeoutMsOf(runtime.spec(id), deps.worker()) } = options;
    const onSignal = (sent: number) => events.emit("kill", id, { signal: String(sent) });
    await runtime.stop(id, { ...(signal === "" ? {} : { signal }), graceMs, onSignal });
    events.emit("stop", id);
  };

  return {
    stop,
    pause: unsupportedForTasks("pause"),
    unpause: unsupportedForTasks("unpause"),
    rename: unsupportedForTasks("rename"),
    update: unsupportedForTasks("update"),
    connect: unsupportedForTasks("network connect"),
    disconnect: unsupportedForTasks("network disconnect"),

    async list() {
      const sources = { ...deps, worker: deps.worker() };
      return runtime
        .list()
        .filter(({ labels }) => !isStandalone(labels))
        .map((info) => taskContainerData(info, runtime.spec(info.id), sources));
    },

    async start(id) {
      await runtime.start(id);
      events.emit("start", id);
    },

    /** A task runs only once, so this stops the container and lets the service create a new task. */
    async restart(id, options) {
      const worker = deps.worker();
      if (!worker?.hasSession) {
        const message = `restart: container ${id} belongs to a task, and this node reaches no manager that could replace it; try again when it does`;
        throw failedPrecondition(message);
      }
      if (options.signal !== "") signalNumber(options.signal); // It throws for an unknown signal.
      if (runtime.find(id)?.state !== "running" || !worker.expectRestart(id)) {
        const message = `restart: container ${id} is not that of a service's running task; use "skep service restart SERVICE"`;
        throw failedPrecondition(message);
      }
      await stop(id, options);
    },

    async kill(id, signal) {
      await runtime.kill(id, signal);
      events.emit("kill", id, { signal: String(signalNumber(signal)) });
      // After SIGKILL, return only once the container has exited.
      if (isKillSignal(signal)) await runtime.stop(id, { graceMs: 0 });
    },

    async remove(id, { force }) {
      const attributes = events.attributes(id);
      await runtime.remove(id, { force });
      deps.events.emit("container", "destroy", id, attributes);
    },

    async wait(id, condition, signal) {
      const { exitCode, reason } = await runtime.wait(id, signal);
      while (condition === "removed" && runtime.find(id) !== undefined) {
        await sleep(clock, removalPollMs, signal);
      }
      return { exitCode, error: reason ?? "" };
    },

    async attach(id, options) {
      // A task's container runs only once, so its output ends when it exits.
      const ended = runtime.wait(id);
      const { stdout, stderr } = await openAttachOutput(id, options, ended, deps);
      const { stdin } = options;
      if (stdin !== undefined && runtime.spec(id).openStdin) {
        connectInput(stdin, () => runtime.attachInput(id));
      }
      return { stdout, stderr, wait: async () => (await ended).exitCode };
    },
  };
}

function unsupportedForTasks(action: string): (id: string) => Promise<never> {
  return async (id) => {
    const message = `${action}: container ${id} belongs to a task of the swarm; change its service instead`;
    throw failedPrecondition(message);
  };
}
