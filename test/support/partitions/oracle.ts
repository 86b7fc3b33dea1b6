import type { Request } from "./clients.ts";
import type { Fault, NodeFault, PathFault } from "./faults.ts";
import type { TaskProcess } from "./serving-cluster.ts";

// What a cluster owes under faults. It follows from the faults and the tasks before them, never from what a daemon says.

type Placed = Pick<TaskProcess, "service" | "node">;

const daemonFaults = ["daemon stopped", "daemon killed", "daemon frozen"] as const;
const hostFaults = ["host dead", "link lost"] as const;

/** Whether all tasks and the paths between them are whole. */
export function hitsOnlyControl(faults: readonly Fault[]): boolean {
  return faults.every(({ kind }) => ["control", ...daemonFaults].includes(kind));
}

/** Whether the request must be answered while the faults last, once the nodes have noticed them. */
export function isOwed(
  { entry, way, service }: Pick<Request, "entry" | "way" | "service">,
  faults: readonly Fault[],
  tasks: readonly Placed[],
): boolean {
  if (has(faults, entry, hostFaults)) return false;
  if (way === "host port") return true;
  // No load balancer can know that a task needs another, to which its path is broken.
  if (way === "web") return hitsOnlyControl(faults);
  const backends = tasks.filter((task) => task.service === service);
  const answers = (task: Placed) =>
    !has(faults, task.node, hostFaults) &&
    !(isKilled(task, faults) && has(faults, task.node, daemonFaults)) &&
    !brokenPaths(faults).some((path) => joins(path, entry, task.node));
  // Without its daemon, a host cannot avoid a backend.
  if (has(faults, entry, daemonFaults))
    return backends.every((task) => answers(task) && !isKilled(task, faults));
  return backends.some(answers);
}

/** The tasks that have ended, although no fault has killed them. */
export function needlesslyStopped(
  before: readonly TaskProcess[],
  after: readonly TaskProcess[],
  faults: readonly Fault[],
): TaskProcess[] {
  return before.filter(
    (task) => !isKilled(task, faults) && !after.some(({ pid }) => pid === task.pid),
  );
}

/** The broken data paths of which the first manager must know, because no fault keeps their nodes from reporting. */
export function pathsToName(faults: readonly Fault[], managers: number): PathFault[] {
  const silenced = faults.flatMap((fault) => {
    if ("node" in fault) return fault.kind === "database crashed" ? [] : [fault.node];
    return fault.kind === "control" || fault.kind === "all" ? [fault.from, fault.to] : [];
  });
  return brokenPaths(faults).filter(({ from, to }) =>
    silenced.every((node) => node > managers && node !== from && node !== to),
  );
}

function brokenPaths(faults: readonly Fault[]): PathFault[] {
  return faults.filter((fault): fault is PathFault => "from" in fault && fault.kind !== "control");
}

function joins({ from, to }: PathFault, a: number, b: number): boolean {
  return (from === a && to === b) || (from === b && to === a);
}

function isKilled({ service, node }: Placed, faults: readonly Fault[]): boolean {
  return has(faults, node, service === "db" ? ["host dead", "database crashed"] : ["host dead"]);
}

function has(faults: readonly Fault[], node: number, kinds: readonly NodeFault["kind"][]): boolean {
  return faults.some(
    (fault) => "node" in fault && fault.node === node && kinds.includes(fault.kind),
  );
}
