import type { Node } from "../../../gen/skep/Node.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import { eligibleNodes } from "../../../manager/orchestrator/modes/global.ts";
import { ofIteration } from "../../../manager/orchestrator/modes/replicated-job.ts";
import { nodesOf } from "../../../manager/orchestrator/node-list.ts";
import {
  isOccupied,
  isRunning,
  type Slot,
  slotKeysOf,
  slotsOf,
} from "../../../manager/orchestrator/slots.ts";
import { keepsTasks } from "../../../manager/orchestrator/task-facts.ts";
import { matchesConstraints, parseConstraint } from "../../../model/constraint.ts";
import { isRouted } from "../../../model/routes/service-routes.ts";
import { isGlobal, isGlobalJob, isJob } from "../../../model/service-mode.ts";
import type { StoreView } from "../../../store/store-view.ts";
import type { Cause } from "./fault.ts";

export interface WantedSlots {
  readonly slots: readonly Slot[];
  readonly wanted: number;
}

/** Pure: the slots that should have a task: those of a job's current run, or of a global service's nodes. */
export function wantedSlots(view: StoreView, service: Service): WantedSlots {
  const nodes = nodesOf(view);
  const all = view.tasksOfService(service.id);
  const tasks = ofIteration(service, all).current;
  const slots = slotsOf(service, tasks, nodes, slotKeysOf(service));
  if (!isGlobal(service) && !isGlobalJob(service)) {
    const { replicated, replicatedJob } = service.spec ?? {};
    return { slots, wanted: replicatedJob?.totalCompletions ?? replicated?.replicas ?? 0 };
  }
  const eligible = eligibleNodes(service, nodes);
  const isPausedNode = (id: string) => eligible.get(id)?.spec?.availability === "PAUSE";
  const kept = slots.filter((slot) => {
    // After an update that excludes all nodes, the slots keep their tasks.
    if (eligible.size === 0) return isOccupied(slot);
    // A paused node gets no task, so it counts only while it has the right one.
    if (isPausedNode(slot.key.nodeId)) return isRunning(slot) && !slot.outdated;
    // A job goes on while the host of a node that is down answers.
    return eligible.has(slot.key.nodeId) || (isJob(service) && isOccupied(slot));
  });
  const active = [...eligible.keys()].filter((id) => !isPausedNode(id));
  const { size } = new Set([...active, ...kept.map(({ key }) => key.nodeId)]);
  // A job that no node can run has not done its work, and a route needs a task.
  return { slots: kept, wanted: Math.max(size, isJob(service) || isRouted(service.spec) ? 1 : 0) };
}

/** Pure: why a global service has no node at all; undefined if it has one. */
export function lackOfNodes(view: StoreView, service: Service): Cause | undefined {
  if (!isGlobal(service) && !isGlobalJob(service)) return undefined;
  const constraints = (service.spec?.task?.placement?.constraints ?? []).map(parseConstraint);
  const matching = [...view.all("node")].filter((node) => matchesConstraints(constraints, node));
  if (matching.length === 0) return { kind: "no-match" };
  const isActive = (node: Node) => keepsTasks(node) && node.spec?.availability !== "PAUSE";
  return matching.some(isActive) ? undefined : { kind: "no-active-node" };
}
