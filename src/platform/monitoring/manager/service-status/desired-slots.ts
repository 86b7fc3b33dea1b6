import type { Node } from "../../../../gen/skep/Node.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import { eligibleNodes } from "../../../../manager/orchestrator/modes/global.ts";
import { splitByIteration } from "../../../../manager/orchestrator/modes/replicated-job.ts";
import { nodesOf } from "../../../../manager/orchestrator/node-list.ts";
import {
  isOccupied,
  isRunning,
  type Slot,
  slotKeysOf,
  slotsOf,
} from "../../../../manager/orchestrator/slots.ts";
import { keepsTasks } from "../../../../manager/orchestrator/task-queries.ts";
import { matchesConstraints, parseConstraint } from "../../../../model/constraint.ts";
import { isRouted } from "../../../../model/routes/service-routes.ts";
import { withSpecOfRun } from "../../../../model/runs/last-run.ts";
import { isGlobal, isGlobalJob, isJob } from "../../../../model/service-mode.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import type { Cause } from "./fault.ts";

export interface DesiredSlots {
  readonly slots: readonly Slot[];
  /** The desired number of slots, including those that have had no task yet. */
  readonly wanted: number;
}

/**
 * The slots that should have a task. Limited to the current run for a job, and to eligible nodes for a global service.
 */
export function desiredSlots(view: StoreView, stored: Service): DesiredSlots {
  const [service, nodes] = [withSpecOfRun(stored), nodesOf(view)];
  const all = view.tasksOfService(service.id);
  const tasks = splitByIteration(service, all).current;
  const slots = slotsOf(service, tasks, nodes, slotKeysOf(service));
  if (!isGlobal(service) && !isGlobalJob(service)) {
    const { replicated, replicatedJob } = service.spec ?? {};
    return { slots, wanted: replicatedJob?.totalCompletions ?? replicated?.replicas ?? 0 };
  }
  const eligible = eligibleNodes(service, nodes);
  const isPausedNode = (id: string) => eligible.get(id)?.spec?.availability === "PAUSE";
  const relevant = slots.filter((slot) => {
    // After an update that excludes all nodes, the slots keep their tasks.
    if (eligible.size === 0) return isOccupied(slot);
    // A paused node gets no new task, so it only counts while it runs an up-to-date one.
    if (isPausedNode(slot.key.nodeId)) return isRunning(slot) && !slot.outdated;
    // A job's task keeps running on a down node as long as the host is still reachable.
    return eligible.has(slot.key.nodeId) || (isJob(service) && isOccupied(slot));
  });
  const active = [...eligible.keys()].filter((id) => !isPausedNode(id));
  const { size } = new Set([...active, ...relevant.map(({ key }) => key.nodeId)]);
  // Jobs and routed services need at least one task, even if no node is eligible.
  return {
    slots: relevant,
    wanted: Math.max(size, isJob(service) || isRouted(service.spec) ? 1 : 0),
  };
}

/** Why a global service has no eligible node, or undefined if it has one. */
export function lackOfNodes(view: StoreView, service: Service): Cause | undefined {
  if (!isGlobal(service) && !isGlobalJob(service)) return undefined;
  const constraints = (service.spec?.task?.placement?.constraints ?? []).map(parseConstraint);
  const matching = [...view.all("node")].filter((node) => matchesConstraints(constraints, node));
  if (matching.length === 0) return { kind: "no-match" };
  const isActive = (node: Node) => keepsTasks(node) && node.spec?.availability !== "PAUSE";
  return matching.some(isActive) ? undefined : { kind: "no-active-node" };
}
