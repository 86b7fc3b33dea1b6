import { isDiskFault } from "../../../api/syntax/disk-faults.ts";
import { pressureTitle } from "../../../api/syntax/node-pressure.ts";
import { isPull } from "../../../api/syntax/reasons/kinds.ts";
import type { ClusterVolumeJson } from "../../../api/wire/cluster-volume.ts";
import type { NodeJson } from "../../../api/wire/node.ts";
import { isUpdatePaused, taskReason } from "../../../api/wire/reasons.ts";
import type { ServiceJson } from "../../../api/wire/service.ts";
import type { TaskJson } from "../../../api/wire/task.ts";
import { mayRun } from "../../../api/wire/task.ts";
import type { Cluster } from "./cluster.ts";

/** The display category of a status, each with its own colour and icon. "busy" also covers warnings. */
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
  // `Status.Err` also describes normal waits, for an image pull or a volume transfer.
  const isNormalWait = isPull(reason) || reason === "volume-transfer";
  return { tone: Status.Err && !isNormalWait ? "bad" : "busy", text };
}

export function nodeHealth(node: NodeJson, tasks: Cluster["tasks"]): Health {
  const { ID, Status, Spec, ManagerStatus, Description } = node;
  const text = Status.State ?? "unknown";
  if (text !== "ready") return { tone: text === "unknown" ? "busy" : "bad", text };
  if (ManagerStatus?.Reachability === "unreachable") return { tone: "bad", text: "unreachable" };
  if (Spec.Availability === "drain") {
    // A task whose data must move first, or cannot move, keeps running.
    const left = [...tasks.values()].filter((task) => task.NodeID === ID && mayRun(task)).length;
    if (left === 0) return { tone: "idle", text: "drained" };
    return { tone: "busy", text: `draining, ${left} ${left === 1 ? "task" : "tasks"} left` };
  }
  if (Spec.Availability === "pause") return { tone: "idle", text: "paused" };
  // `Strains` are conditions such as high load. `Pressure` lists scarce resources and disk faults.
  const conditions = [
    ...(Description.Strains ?? []).map(({ Kind }) => pressureTitle(Kind)),
    ...(Description.Pressure ?? []).map(({ Resource, UsedUp }) =>
      isDiskFault(Resource) ? Resource : `${UsedUp ? "out of" : "low"} ${Resource}`,
    ),
  ];
  return { tone: conditions.length > 0 ? "busy" : "good", text: [text, ...conditions].join(", ") };
}

export function volumeHealth({ State: text }: ClusterVolumeJson): Health {
  if (["unreachable", "lost", "outdated", "unfinished", "undecided", "blocked"].includes(text))
    return { tone: "bad", text };
  if (["new", "removing"].includes(text)) return { tone: "idle", text };
  return { tone: text === "ready" ? "good" : "busy", text };
}

export function serviceHealth(service: ServiceJson): Health {
  const { UpdateStatus, JobStatus, Standing } = service;
  if (service.Stopped) return { tone: "idle", text: "stopped" };
  // The API reports a permanently failed job as a paused update, so ignore the update status of jobs.
  const update = JobStatus === undefined ? UpdateStatus?.State : undefined;
  if (update === "paused") return { tone: "bad", text: "update paused" };
  if (update === "rollback_paused" && isUpdatePaused(service))
    return { tone: "bad", text: "rollback paused" };
  if (update === "updating") return { tone: "busy", text: "updating" };
  if (update === "rollback_started") return { tone: "busy", text: "rolling back" };
  const text = Standing?.State ?? "unknown";
  if (["starting", "degraded"].includes(text)) return { tone: "busy", text };
  if (Standing?.Problem) return { tone: "bad", text };
  return { tone: text === "running" ? "good" : "idle", text };
}
