import type { ConcurrentOutages } from "../../../gen/skep/ConcurrentOutages.ts";
import type { Node } from "../../../gen/skep/Node.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { restartPolicyOfTask } from "../../../model/job-schedule.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { isAttempt } from "../restart-policy.ts";
import { hasEnded, isShuttingDown, observedAtMs, runningAtMs, shouldRun } from "../task-facts.ts";

/** A program may fail this long before the leader notices the outage that is the cause. */
const detectionMs = 45_000;
/** A program without a health check may run this long before it answers. */
const warmUpMs = 60_000;
const idsMax = 100;
const restartPrefix = "restart/";

/** Whether the failure counts against its slot's limit of restarts, and an outage may yet excuse it. */
export function isOpenFailure(task: Task, nowMs: number): boolean {
  if (!isAttempt(task) || task.jobIteration || restartPolicyOfTask(task).maxAttempts === 0)
    return false;
  const { outages } = task;
  return outages
    ? !outages.isComplete || outages.ids.length > 0
    : nowMs - observedAtMs(task) < detectionMs;
}

/**
 * Pure: the ids of what faults of hosts and links keep out of service now. Skep does not know which services need each
 * other, so all count. A failure of a program is no outage, or two failing services would excuse each other forever.
 */
export function currentOutages(view: StoreView, nowMs: number): Set<string> {
  const ids = new Set([...view.all("node")].flatMap((node) => outagesOfNode(view, node, nowMs)));
  for (const task of view.all("task")) {
    const id = outageOfTask(task, view.get("node", task.nodeId), nowMs);
    if (id !== undefined) ids.add(id);
  }
  return ids;
}

/** Pure: the next record of an open failure. While `hasUnknownNodes`, a new leader may not have noticed all outages. */
export function nextOutages(
  task: Task,
  current: ReadonlySet<string>,
  { nowMs, hasUnknownNodes }: { readonly nowMs: number; readonly hasUnknownNodes: boolean },
): ConcurrentOutages {
  const record = task.outages ?? {
    ids: [],
    isComplete: false,
    hasEnded: false,
    restartingUntilMs: 0,
  };
  const ended = record.ids.filter((id) => !current.has(id));
  if (ended.length > 0) {
    // Restarts that only follow other restarts excuse nothing, so that the chain ends.
    const isPrimary = ended.some((id) => !id.startsWith(restartPrefix));
    return {
      ids: [],
      isComplete: true,
      hasEnded: true,
      restartingUntilMs: isPrimary ? nowMs + warmUpMs : 0,
    };
  }
  if (record.isComplete) return record;
  const ids = [...new Set([...record.ids, ...current])].filter(
    (id) => id !== restartPrefix + task.serviceId,
  );
  const isComplete = !hasUnknownNodes && nowMs - observedAtMs(task) >= detectionMs;
  return { ...record, ids: ids.slice(0, idsMax), isComplete };
}

function outagesOfNode(
  view: StoreView,
  { id, status, description, restartedAtMs }: Node,
  nowMs: number,
): string[] {
  if (status?.state === "DOWN") return [];
  const paths = (description?.dataPaths?.broken ?? [])
    .filter(({ nodeId }) => view.get("node", nodeId)?.status?.state !== "DOWN")
    .map(({ nodeId }) => `path/${id}/${nodeId}`);
  return restartedAtMs && nowMs - restartedAtMs < warmUpMs ? [`boot/${id}`, ...paths] : paths;
}

function outageOfTask(task: Task, node: Node | undefined, nowMs: number): string | undefined {
  const { serviceId, origin } = task;
  if (serviceId === "" || task.jobIteration || task.spec?.oneOff) return undefined;
  if (nowMs < (task.outages?.restartingUntilMs ?? 0)) return restartPrefix + serviceId;
  const isLive = shouldRun(task) && !hasEnded(task);
  // A global service's task has no replacement that would stand for it.
  const isMissed = isLive || task.slot === 0 || task.unreachable?.isReplaced === false;
  if (isMissed && (node?.status?.state === "DOWN" || isShuttingDown(node)))
    return `lost/${serviceId}/${task.nodeId}`;
  if (!isLive || (origin?.phase !== "ORIGIN_FAILOVER" && origin?.phase !== "ORIGIN_FAILBACK"))
    return undefined;
  const runningMs = runningAtMs(task);
  if (runningMs === undefined) return `lost/${serviceId}/${origin.nodeId}`;
  return nowMs - runningMs < warmUpMs ? `warm-up/${serviceId}` : undefined;
}
