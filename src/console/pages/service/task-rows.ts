import { isSettled } from "../../../api/wire/reasons.ts";
import { isJob, type ServiceJson } from "../../../api/wire/service.ts";
import { hasEnded, type TaskJson } from "../../../api/wire/task.ts";
import { formatAge } from "../../../client/text/units.ts";
import { type Cluster, nodeName } from "../state/cluster.ts";

export interface TaskRow {
  readonly task: TaskJson;
  /** "web.2", or "agent.HOSTNAME" in a global service. */
  readonly name: string;
  readonly node: string;
  /** Whether the task no longer runs, and another one has taken or kept its place. */
  readonly isEarlier: boolean;
  /** Whether the task's node is down or removed, so that its "running" state is stale. */
  readonly isLost: boolean;
  /** The task's error, or else its predecessor's; "" if there is none. */
  readonly problem: string;
}

/** The tasks of a service by slot, with the newest of each slot first. */
export function taskRows(service: ServiceJson, { tasks, nodes }: Cluster): TaskRow[] {
  const { ID, Spec, ServiceStatus } = service;
  const { RunningTasks = 0, DesiredTasks = 0 } = ServiceStatus ?? {};
  // After an update is undone, its failed task is the newest of a slot in which an older one still runs.
  const isComplete =
    !isJob(Spec) && isSettled(service) && DesiredTasks > 0 && RunningTasks >= DesiredTasks;
  const isGlobal = (Spec.Mode.Global ?? Spec.Mode.GlobalJob) !== undefined;
  const { compare } = new Intl.Collator("en", { numeric: true });
  const rows = [...tasks.values()]
    .filter(({ ServiceID }) => ServiceID === ID)
    .map((task) => {
      const { NodeID = "", Slot = 0 } = task;
      const found = nodes.get(NodeID);
      const node = found ? nodeName(found) : NodeID;
      const isLost = task.Status.State === "running" && (found?.Status.State ?? "down") === "down";
      return { task, node, isLost, name: `${Spec.Name}.${isGlobal ? node : Slot}` };
    })
    .sort(
      (a, b) =>
        compare(a.name, b.name) || Date.parse(b.task.CreatedAt) - Date.parse(a.task.CreatedAt),
    );
  return rows.map((row, index) => {
    const { State, Err } = row.task.Status;
    const isNewest = rows[index - 1]?.name !== row.name;
    const older = rows[index + 1];
    // In a crash loop the newest task is waiting to start, and only its predecessor has the error.
    const inherited = isNewest && older?.name === row.name && older.task.Status.Err;
    const problem = Err || (inherited ? `Previous task: ${inherited.replace(/^task: /, "")}` : "");
    const isEarlier = isNewest
      ? isComplete && hasEnded(row.task)
      : State !== "running" || row.isLost;
    return { ...row, isEarlier, problem };
  });
}

/** The task whose logs to show for `row`: its predecessor if it is still waiting to start, otherwise itself. */
export function lastStarted(rows: readonly TaskRow[], row: TaskRow): TaskRow {
  const older = rows[rows.indexOf(row) + 1];
  return row.task.DesiredState === "ready" && older?.name === row.name ? older : row;
}

/** An RFC 3339 time as "3 minutes ago". */
export function ago(time: string): string {
  return formatAge(Date.now() - Date.parse(time)).toLowerCase();
}
