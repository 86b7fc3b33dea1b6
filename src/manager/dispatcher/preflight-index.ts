import { portsOverlap } from "../../api/syntax/port-addresses/port-uses.ts";
import { isPull } from "../../api/syntax/reasons/kinds.ts";
import type { PortConfig } from "../../gen/skep/PortConfig.ts";
import type { Task } from "../../gen/skep/Task.ts";
import type { TaskStatus } from "../../gen/skep/TaskStatus.ts";
import { claimMessage, hasClaim } from "../../model/claim.ts";
import { portUseOf } from "../../model/networks/service-ports.ts";
import { reasonOf, withReason } from "../../model/reasons.ts";
import { preflightNodeOf } from "../../model/task-preflight.ts";
import { atLeast } from "../../model/task-state.ts";
import { toTimestamp } from "../../model/time.ts";
import { constraintsAllow } from "../../model/volumes/allowed-nodes.ts";
import type { StoreView } from "../../store/store-view.ts";
import { isLive } from "./assignment-items.ts";

/**
 * Indexes tasks by the node that runs their preflight (`Task.trial`). In a preflight, a node prepares a copy of a
 * replacement task without starting it, so that errors surface before the old task is stopped. The store's node index
 * cannot be used, because some of these tasks have no node yet.
 */
export class PreflightIndex {
  /** Task ids by the id of the preflight node. */
  readonly #byNode = new Map<string, Set<string>>();

  /** Records a change of a task. `after` is undefined if it was removed. */
  change(before: Task | undefined, after: Task | undefined): void {
    if (before?.trial) {
      const ids = this.#byNode.get(before.trial.nodeId);
      if (ids?.delete(before.id) && ids.size === 0) this.#byNode.delete(before.trial.nodeId);
    }
    const nodeId = after === undefined ? "" : preflightNodeOf(after);
    if (after === undefined || nodeId === "") return;
    this.#byNode.set(nodeId, (this.#byNode.get(nodeId) ?? new Set<string>()).add(after.id));
  }

  /** The task copies that the node should prepare. It sees them as ordinary tasks whose desired state stays READY. */
  copiesFor(nodeId: string, view: StoreView): Task[] {
    return [...(this.#byNode.get(nodeId) ?? [])].flatMap((id) => {
      const task = view.get("task", id);
      return task === undefined || preflightNodeOf(task) !== nodeId
        ? []
        : [preflightCopyOf(task, view)];
    });
  }
}

/**
 * Applies a node's status for the preflight copy `trialId` to the real task; undefined if nothing changes. The task is
 * rejected if the copy failed, and its message shows the copy's image pull progress.
 */
export function applyPreflightStatus(
  task: Task,
  { trialId, nodeId, status }: { trialId: string; nodeId: string; status: TaskStatus },
  { managerId, nowMs }: { readonly managerId: string; readonly nowMs: number },
): Task | undefined {
  if (task.trial?.id !== trialId || preflightNodeOf(task) !== nodeId) return undefined;
  const reason = reasonOf({ status });
  const pull = status.state === "PREPARING" && isPull(reason?.kind) ? reason : undefined;
  // True while the image is being pulled, and for one more report, which clears the progress message.
  const tracksPull = pull !== undefined || Boolean(task.trial.pull);
  const preflight = tracksPull ? { ...task.trial, pull: pull?.kind ?? "" } : task.trial;
  // The task waits for its predecessor's place (its resources and ports), and may have reserved it with a claim.
  const waitingMessage = hasClaim(task) ? claimMessage : "waiting for its place";
  const message = pull ? status.err : waitingMessage;
  // The status keeps its reason, which records the task's claim on its predecessor's place.
  const updated =
    tracksPull && task.status
      ? { ...task, trial: preflight, status: { ...task.status, message } }
      : task;
  // A full disk counts as passed: the old task may have filled it, so the preflight cannot get any further.
  if (status.state === "READY" || reason?.kind === "needs-disk")
    return { ...updated, trial: { ...preflight, passed: true } };
  if (!atLeast(status.state, "READY")) return tracksPull ? updated : undefined;
  // A node that shuts down stops its copies. Clearing `nodeId` makes the orchestrator request another preflight.
  if (status.state === "SHUTDOWN") return { ...updated, trial: { ...preflight, nodeId: "" } };
  // Any other state means that the preflight has failed.
  const applied = { appliedBy: managerId, appliedAt: toTimestamp(nowMs), runningAt: null };
  return { ...task, nodeId, status: { ...status, ...applied, state: "REJECTED", container: null } };
}

// The copy has no addresses, and only those host-mode ports that no task of the node holds.
function preflightCopyOf(task: Task, view: StoreView): Task {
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

// A task that still lacks an address is preflighted before it is scheduled. If its constraints exclude the preflight
// node, drop the mounts, since they need not exist there.
function specOn(nodeId: string, { spec }: Task, view: StoreView): Task["spec"] {
  if (!spec?.container || constraintsAllow(spec, view.get("node", nodeId))) return spec;
  return { ...spec, container: { ...spec.container, mounts: [] } };
}
