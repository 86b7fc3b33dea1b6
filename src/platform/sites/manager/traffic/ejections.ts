import type { EjectionPolicy } from "../../../../gen/skep/EjectionPolicy.ts";
import type { EjectionReason } from "../../../../gen/skep/EjectionReason.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import { createDirtyCheck } from "../../../../manager/orchestrator/dirty.ts";
import {
  hasEnded,
  type NodeLookup,
  shouldRun,
} from "../../../../manager/orchestrator/task-queries.ts";
import { hostnameOf } from "../../../../model/volumes/copies.ts";
import type { StoreView } from "../../../../store/store-view.ts";

/** A task that some proxies have taken out of rotation. */
export interface Ejection {
  readonly task: Task;
  readonly reason: EjectionReason;
  /** The hostnames of the nodes whose proxies have ejected the task. */
  readonly proxies: string[];
}

/** During an update only old tasks may be ejected, because the new tasks' errors are needed to trigger a rollback. */
export function ejectionPolicy(
  service: Service,
  tasks: readonly Task[],
  nodes: NodeLookup,
): EjectionPolicy {
  if (service.updateStatus?.state !== "UPDATING") return { isUpdating: false, oldTaskIds: [] };
  const isOld = createDirtyCheck(service, nodes);
  const old = tasks.filter((task) => !hasEnded(task) && isOld(task));
  return {
    isUpdating: true,
    oldTaskIds: old.map(({ id }) => id).sort((a, b) => a.localeCompare(b)),
  };
}

/** The live tasks that ready nodes report as ejected, by task id. */
export function currentEjections(view: StoreView): Map<string, Ejection> {
  const ejections = new Map<string, Ejection>();
  for (const node of view.all("node")) {
    if (node.status?.state !== "READY_NODE") continue;
    for (const { taskId, reason } of node.description?.ejections?.tasks ?? []) {
      const task = view.get("task", taskId);
      if (task === undefined || !shouldRun(task) || hasEnded(task)) continue;
      const ejection = ejections.get(taskId) ?? { task, reason, proxies: [] };
      ejection.proxies.push(hostnameOf(node));
      ejections.set(taskId, ejection);
    }
  }
  return ejections;
}
