import { isPull } from "../../api/syntax/reasons/kinds.ts";
import type { ClusterVolumeJson } from "../../api/wire/cluster-volume.ts";
import type { NodeJson } from "../../api/wire/node.ts";
import { taskReason } from "../../api/wire/reasons.ts";
import type { ServiceJson } from "../../api/wire/service.ts";
import type { TaskJson } from "../../api/wire/task.ts";
import type { Cluster } from "./cluster.ts";

/** Each tone has its own colour and shape. */
export type Tone = "good" | "busy" | "bad" | "idle";

export interface Health {
  readonly tone: Tone;
  readonly text: string;
}

export function taskHealth(task: TaskJson): Health {
  const { Status, DesiredState } = task;
  const text = Status.State ?? "new";
  if (["failed", "rejected", "orphaned"].includes(text)) return { tone: "bad", text };
  if (["complete", "shutdown", "remove"].includes(text)) return { tone: "idle", text };
  if (DesiredState === "shutdown" || DesiredState === "remove") {
    return { tone: "idle", text: "stopping" };
  }
  if (text === "running") return { tone: "good", text };
  const reason = taskReason(task);
  return {
    tone: Status.Err && !isPull(reason) && reason !== "volume-transfer" ? "bad" : "busy",
    text,
  };
}

export function nodeHealth({ Status, Spec, ManagerStatus }: NodeJson): Health {
  const text = Status.State ?? "unknown";
  if (text !== "ready") return { tone: text === "unknown" ? "busy" : "bad", text };
  if (ManagerStatus?.Reachability === "unreachable") return { tone: "bad", text: "unreachable" };
  if (Spec.Availability === "drain") return { tone: "idle", text: "drained" };
  if (Spec.Availability === "pause") return { tone: "idle", text: "paused" };
  return { tone: "good", text };
}

export function volumeHealth({ State: text }: ClusterVolumeJson): Health {
  if (["unreachable", "lost", "outdated", "unfinished", "undecided", "blocked"].includes(text))
    return { tone: "bad", text };
  if (["new", "removing"].includes(text)) return { tone: "idle", text };
  return { tone: text === "ready" ? "good" : "busy", text };
}

export function serviceHealth(service: ServiceJson, tasks: Cluster["tasks"]): Health {
  const { Standing, UpdateStatus, JobStatus } = service;
  if (service.Stopped) return { tone: "idle", text: "stopped" };
  // A job that has failed for good counts as a paused update in the API.
  const update = JobStatus === undefined ? UpdateStatus?.State : undefined;
  if (update === "paused") return { tone: "bad", text: "update paused" };
  if (update === "rollback_paused") return { tone: "bad", text: "rollback paused" };
  if (update === "updating") return { tone: "busy", text: "updating" };
  if (update === "rollback_started") return { tone: "busy", text: "rolling back" };
  if (Standing === undefined) return countedHealth(service, tasks);
  const { State: text, Problem } = Standing;
  if (text === "starting" || text === "degraded") return { tone: "busy", text };
  if (Problem !== "") return { tone: "bad", text };
  return { tone: text === "running" ? "good" : "idle", text };
}

// dockerd and older leaders do not judge their services.
function countedHealth(service: ServiceJson, tasks: Cluster["tasks"]): Health {
  const { Spec, ServiceStatus, JobStatus } = service;
  const { RunningTasks = 0, DesiredTasks = 0 } = ServiceStatus ?? {};
  if (JobStatus !== undefined) {
    return RunningTasks > 0 ? { tone: "good", text: "running" } : lastRunHealth(service, tasks);
  }
  // The API does not count the tasks of a global service while they wait for a restart.
  if (DesiredTasks === 0 && Spec.Mode.Global) return { tone: "busy", text: "no running tasks" };
  if (DesiredTasks === 0) return { tone: "idle", text: "stopped" };
  if (RunningTasks >= DesiredTasks) return { tone: "good", text: "running" };
  return RunningTasks === 0 ? { tone: "bad", text: "down" } : { tone: "busy", text: "degraded" };
}

// The counts of a job do not tell a run that has failed from one that has not begun.
function lastRunHealth({ ID, Spec, JobStatus }: ServiceJson, tasks: Cluster["tasks"]): Health {
  const run = [...tasks.values()]
    .filter(
      (task) => task.ServiceID === ID && task.JobIteration?.Index === JobStatus?.JobIteration.Index,
    )
    .sort((a, b) => Date.parse(a.CreatedAt) - Date.parse(b.CreatedAt));
  const newest = new Map(run.map((task) => [Spec.Mode.GlobalJob ? task.NodeID : task.Slot, task]));
  const states = [...newest.values()].map(taskHealth);
  if (states.some(({ tone }) => tone === "busy")) return { tone: "busy", text: "starting" };
  return states.find(({ tone }) => tone === "bad") ?? { tone: "idle", text: "idle" };
}
