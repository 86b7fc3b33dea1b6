import type { ServiceJson } from "../../../api/wire/service.ts";
import type { TaskJson } from "../../../api/wire/task.ts";
import type { Cluster } from "./cluster.ts";
import { type Health, taskHealth } from "./health.ts";
import { sortedByName } from "./sort.ts";

/** A task as shown in the overview's placement grid. */
export interface Cell extends Health {
  readonly task: TaskJson;
  readonly service: ServiceJson;
  /** Such as "web.2". */
  readonly name: string;
  /** Why the task cannot start, or why it or its predecessor has failed. */
  readonly reason: string | undefined;
}

/** The current tasks of each slot, without task history, ordered by service and slot. */
export function currentCells({ tasks, services, nodes }: Cluster): Cell[] {
  const byService = Map.groupBy(tasks.values(), (task) => task.ServiceID);
  return sortedByName(services.values(), ({ Spec }) => Spec.Name)
    .flatMap((service) => {
      const serviceTasks = (byService.get(service.ID) ?? [])
        // Of a job, only the current run. For other services both sides are undefined.
        .filter((task) => task.JobIteration?.Index === service.JobStatus?.JobIteration.Index)
        .sort((a, b) => (a.Slot ?? 0) - (b.Slot ?? 0));
      const { Global, GlobalJob } = service.Spec.Mode;
      const slots = Map.groupBy(serviceTasks, (task) =>
        Global || GlobalJob ? task.NodeID : task.Slot,
      );
      return [...slots.values()].flatMap((slot) => cellsOfSlot(service, slot));
    })
    .filter(({ task: { NodeID }, tone }) => {
      // The tone "idle" means that the task is stopping or has stopped.
      if (!NodeID) return tone !== "idle";
      // A node that is down never reports that its tasks have stopped.
      const node = nodes.get(NodeID);
      return node !== undefined && !(tone === "idle" && node.Status.State === "down");
    });
}

/** The running tasks of a slot, plus its newest task if that is starting or has failed. */
function cellsOfSlot(service: ServiceJson, slot: TaskJson[]): Cell[] {
  const [newest, ...older] = slot.sort((a, b) => Date.parse(b.CreatedAt) - Date.parse(a.CreatedAt));
  const running = slot.filter(({ Status }) => Status.State === "running");
  const cells = running.map((task) => cellOf(service, task));
  if (newest === undefined || running.includes(newest)) return cells;
  const cell = cellOf(service, newest);
  const [previous] = older;
  if (cell.tone === "idle" || cell.text === "orphaned") return cells;
  // A failure no longer matters once other slots provide all replicas.
  if (hasFailed(newest) && hasAllReplicas(service)) return cells;
  // A crash-looping slot mostly holds a new task waiting out the restart delay, so show its predecessor's failure.
  if (cell.tone === "busy" && previous !== undefined && hasFailed(previous)) {
    return [...cells, { ...cell, tone: "bad", text: "restarting", reason: previous.Status.Err }];
  }
  return [...cells, cell];
}

function cellOf(service: ServiceJson, task: TaskJson): Cell {
  const name = task.Slot ? `${service.Spec.Name}.${task.Slot}` : service.Spec.Name;
  return { task, service, name, reason: task.Status.Err, ...taskHealth(task) };
}

function hasFailed({ Status }: TaskJson): boolean {
  return Status.State === "failed" || Status.State === "rejected";
}

function hasAllReplicas({ Spec, ServiceStatus }: ServiceJson): boolean {
  const replicas = Spec.Mode.Replicated?.Replicas;
  return replicas !== undefined && (ServiceStatus?.RunningTasks ?? 0) >= replicas;
}
