import { portsOverlap } from "../../api/syntax/port-addresses/port-uses.ts";
import { isPull } from "../../api/syntax/reasons/kinds.ts";
import type { PortConfig } from "../../gen/skep/PortConfig.ts";
import type { Task } from "../../gen/skep/Task.ts";
import type { TaskStatus } from "../../gen/skep/TaskStatus.ts";
import { claimMessage, hasClaim } from "../../model/claim.ts";
import { portUseOf } from "../../model/networks/service-ports.ts";
import { reasonOf, withReason } from "../../model/reasons.ts";
import { atLeast } from "../../model/task-state.ts";
import { toTimestamp } from "../../model/time.ts";
import { trialNodeOf } from "../../model/trial.ts";
import { allows } from "../../model/volumes/allowed-nodes.ts";
import type { StoreView } from "../../store/store-view.ts";
import { isLive } from "./assignment-items.ts";

/** The tasks that nodes are trying. The store cannot find them by node, because some have none yet. */
export class Trials {
  /** The ids of tasks, by the id of the node that tries them. */
  readonly #byNode = new Map<string, Set<string>>();

  /** Records a change of a task. `after` is undefined if it was removed. */
  change(before: Task | undefined, after: Task | undefined): void {
    if (before?.trial) {
      const ids = this.#byNode.get(before.trial.nodeId);
      if (ids?.delete(before.id) && ids.size === 0) this.#byNode.delete(before.trial.nodeId);
    }
    const nodeId = after === undefined ? "" : trialNodeOf(after);
    if (after === undefined || nodeId === "") return;
    this.#byNode.set(nodeId, (this.#byNode.get(nodeId) ?? new Set<string>()).add(after.id));
  }

  /** The copies that the node shall prepare. To the node they are tasks that are never allowed to run. */
  copiesFor(nodeId: string, view: StoreView): Task[] {
    return [...(this.#byNode.get(nodeId) ?? [])].flatMap((id) => {
      const task = view.get("task", id);
      return task === undefined || trialNodeOf(task) !== nodeId ? [] : [copyOf(task, view)];
    });
  }
}

/**
 * Pure: the task after a node has reported on the copy `trialId`, or undefined if that changes nothing. The task is
 * rejected if the copy was. Its message shows how far the copy's image is.
 */
export function afterTrial(
  task: Task,
  { trialId, nodeId, status }: { trialId: string; nodeId: string; status: TaskStatus },
  { managerId, nowMs }: { readonly managerId: string; readonly nowMs: number },
): Task | undefined {
  if (task.trial?.id !== trialId || trialNodeOf(task) !== nodeId) return undefined;
  const reason = reasonOf({ status });
  const pull = status.state === "PREPARING" && isPull(reason?.kind) ? reason : undefined;
  const isNoted = pull !== undefined || Boolean(task.trial.pull);
  const trial = isNoted ? { ...task.trial, pull: pull?.kind ?? "" } : task.trial;
  const message = pull ? status.err : hasClaim(task) ? claimMessage : "waiting for its place";
  // The task keeps its own reason, on which its claim rests.
  const own = task.status && withReason(task.status, reasonOf(task));
  const noted = isNoted && own ? { ...task, trial, status: { ...own, message } } : task;
  // On a disk that the old task has filled, a trial can get no further.
  if (status.state === "READY" || reason?.kind === "needs-disk")
    return { ...noted, trial: { ...trial, passed: true } };
  if (!atLeast(status.state, "READY")) return isNoted ? noted : undefined;
  // A node that shuts down stops its copies. The orchestrator then asks for another trial.
  if (status.state === "SHUTDOWN") return { ...noted, trial: { ...trial, nodeId: "" } };
  const applied = { appliedBy: managerId, appliedAt: toTimestamp(nowMs), runningAt: null };
  return { ...task, nodeId, status: { ...status, ...applied, state: "REJECTED", container: null } };
}

// The copy has no addresses, and only those host-mode ports that no task of the node holds.
function copyOf(task: Task, view: StoreView): Task {
  const { id = "", nodeId = "" } = task.trial ?? {};
  const held = view
    .tasksOfNode(nodeId)
    .filter(isLive)
    .flatMap(({ endpoint }) => endpoint?.ports ?? []);
  const isFree = (port: PortConfig) =>
    port.publishMode === "HOST" &&
    !held.some((other) => portsOverlap(portUseOf(other), portUseOf(port)));
  return {
    ...task,
    id,
    nodeId,
    spec: specOn(nodeId, task, view),
    desiredState: "READY",
    status: task.status && {
      ...withReason(task.status, undefined),
      state: "ASSIGNED",
      message: "",
      err: "",
    },
    networks: [],
    endpoint: task.endpoint && { ...task.endpoint, ports: task.endpoint.ports.filter(isFree) },
  };
}

// A task without an address is tried before it has a node. If it cannot run on this one, its mounts need not exist here.
function specOn(nodeId: string, { spec }: Task, view: StoreView): Task["spec"] {
  if (!spec?.container || allows(spec, view.get("node", nodeId))) return spec;
  return { ...spec, container: { ...spec.container, mounts: [] } };
}
