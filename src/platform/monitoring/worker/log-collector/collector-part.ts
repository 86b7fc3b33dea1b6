import { join } from "node:path";
import type { RetainedLogs } from "../../../../worker/logs/retained-logs.ts";
import type { WorkerCore, WorkerPart } from "../../../../worker/worker-platform.ts";
import type { AccessLogFiles } from "../../../sites/worker/traffic/access-log-files.ts";
import { LogCollection } from "./log-collection.ts";
import { NodeLogSources } from "./log-sources.ts";

/** Creates the component that ships task logs and route access logs to the log collector. */
export function openCollection(core: WorkerCore, accessLogs: AccessLogFiles): LogCollection {
  const tasks = () => core.tasks().map(({ task }) => task);
  return new LogCollection(join(core.stateDir, "log-collector.json"), {
    sources: new NodeLogSources({ ...core, accessLogs, tasks }),
    hostname: () => core.describe().hostname,
    onFault: core.refreshDescription,
    clock: core.clock,
    log: core.log.child({ module: "log-collector" }),
  });
}

/** Connects log collection to the worker's lifecycle and to the settings sent by the leader. */
export function collectorPart(collection: LogCollection, retainedLogs: RetainedLogs): WorkerPart {
  return {
    // Not before start: until the node has restored its tasks, their logs would look like logs of removed tasks.
    start: () => collection.resume(retainedLogs.list()),
    describe: () => (collection.fault === "" ? {} : { logCollectorFault: collection.fault }),
    message: ({ logCollector }) => collection.setCollector(logCollector ?? undefined),
  };
}
