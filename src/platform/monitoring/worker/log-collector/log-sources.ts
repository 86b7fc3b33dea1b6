import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { type CollectorAddress, collectLogsIn } from "../../../../api/syntax/log-collector.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import { logOwnerOf } from "../../../../model/log-selector.ts";
import { usesHostNetwork } from "../../../../model/networks/host-network.ts";
import { containerIdOf } from "../../../../model/task-name.ts";
import type { ContainerRuntime } from "../../../../runtime/container-runtime.ts";
import type { FeedSource } from "../../../../runtime/logs/forward/log-feed.ts";
import type { AssignmentSet } from "../../../../worker/agent/assignment-set.ts";
import type { RetainedLogs } from "../../../../worker/logs/retained-logs.ts";
import type { AccessLogFiles } from "../../../sites/worker/traffic/access-log-files.ts";
import { listensOnCollectorPort, publishesCollectorPort } from "./own-output.ts";

/** Identifies the task or service that a log belongs to. Persisted on the node's disk. */
export interface LogOrigin {
  /** The task id, or the service id for an access log. */
  readonly id: string;
  readonly stack: string;
  readonly service: string;
  /** The task name. Like `containerId`, it is "" for an access log. */
  readonly task: string;
  readonly containerId: string;
}

/** The logs of a node. */
export interface LogSources {
  /** The logs of the node's current tasks and routes. */
  present(): readonly LogOrigin[];
  /** Also finds the log of a task that was removed. Undefined if there is none. */
  locate(origin: LogOrigin): FeedSource | undefined;
  isCollector(origin: LogOrigin, address: CollectorAddress): Promise<boolean>;
}

export interface LogSourcesDeps {
  readonly runtime: Pick<ContainerRuntime, "find" | "spec" | "logPath" | "usage">;
  readonly retainedLogs: Pick<RetainedLogs, "pathOf">;
  readonly accessLogs: Pick<AccessLogFiles, "pathOf">;
  readonly tasks: () => readonly Task[];
  readonly assignments: () => AssignmentSet;
}

export class NodeLogSources implements LogSources {
  readonly #deps: LogSourcesDeps;
  readonly #origins = new WeakMap<Task, LogOrigin>();

  constructor(deps: LogSourcesDeps) {
    this.#deps = deps;
  }

  present(): LogOrigin[] {
    const routed = [...this.#deps.assignments().route.values()];
    const tasks = this.#deps.tasks().filter((task) => collectLogsLabelOf(task) !== "false");
    return [
      ...tasks.map((task) => this.#originOf(task)),
      ...routed.map(({ id, stack, serviceName }) => ({
        id,
        stack,
        service: serviceName,
        task: "",
        containerId: "",
      })),
    ];
  }

  locate({ id, containerId }: LogOrigin): FeedSource | undefined {
    const { runtime, retainedLogs, accessLogs } = this.#deps;
    if (containerId === "") {
      const path = accessLogs.pathOf(id);
      return existsSync(dirname(path)) ? { path, hasEnded: false } : undefined;
    }
    const retainedPath = retainedLogs.pathOf(id);
    if (retainedPath !== undefined) return { path: retainedPath, hasEnded: true };
    const info = runtime.find(containerId);
    if (info === undefined || runtime.spec(containerId).log?.driver === "none") return undefined;
    return { path: runtime.logPath(containerId), hasEnded: info.state === "exited" };
  }

  async isCollector({ id, containerId }: LogOrigin, address: CollectorAddress): Promise<boolean> {
    const { tasks, assignments, runtime } = this.#deps;
    const task = tasks().find((candidate) => candidate.id === id);
    if (task === undefined || collectLogsLabelOf(task) === "true") return false;
    if (usesHostNetwork(task.spec)) {
      const processes = await runtime.usage.top(containerId).catch(() => []);
      return await listensOnCollectorPort(
        processes.map(({ pid }) => pid),
        address,
      );
    }
    const { ports = [], boundPorts = [] } = assignments().service.get(task.serviceId) ?? {};
    return publishesCollectorPort(
      [...(task.endpoint?.ports ?? []), ...ports, ...boundPorts],
      address,
    );
  }

  #originOf(task: Task): LogOrigin {
    const known = this.#origins.get(task);
    if (known) return known;
    const { taskId: id, stack, serviceName: service, taskName } = logOwnerOf(task);
    const origin = { id, stack, service, task: taskName, containerId: containerIdOf(id) };
    this.#origins.set(task, origin);
    return origin;
  }
}

function collectLogsLabelOf(task: Task): string | undefined {
  return collectLogsIn(task.spec?.container?.labels);
}
