import type { Service } from "../../../../gen/skep/Service.ts";
import { isLive } from "../../../../manager/orchestrator/task-queries.ts";
import { isFencedByHandover } from "../../../../model/handover/fencing.ts";
import { nameOf } from "../../../../model/object-name.ts";
import { desiredReplicas } from "../../../../model/service-mode.ts";
import { type TaskOfSlot, taskOfSlot } from "../../../../model/volumes/task-volumes.ts";
import { trackedVolumesOf } from "../../../../model/volumes/tracking.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { isPlaced } from "./volume-tasks.ts";

/** A volume that a service needs. */
export interface Need {
  /** 0 unless each slot has its own volume. */
  readonly slot: number;
  /** The nodes of the live tasks that mount the volume. */
  readonly nodeIds: Set<string>;
}

/** The volumes of the live tasks, and of the slots that the service has or would get when it is scaled up from 0. */
export function needsOf(view: StoreView, service: Service): Map<string, Need> {
  const name = nameOf(service);
  const replicas = desiredReplicas(service);
  const knownSlots = view
    .volumesUsedBy(name)
    .flatMap(({ users }) => users.filter((user) => user.service === name))
    .map(({ slot }) => slot)
    .filter((slot) => slot > 0 && (replicas === 0 || slot <= replicas));
  const managedSlots = service.kept?.volumes.map(({ slot }) => slot) ?? [];
  const needs = new Map<string, Need>();
  const add = (task: TaskOfSlot, nodeId?: string): void => {
    if (isFencedByHandover(service, task)) return;
    for (const volume of trackedVolumesOf(view, service, task)) {
      const slot = volume.isPerSlot ? task.slot : 0;
      const need = needs.get(volume.name) ?? { slot, nodeIds: new Set() };
      if (nodeId !== undefined) need.nodeIds.add(nodeId);
      needs.set(volume.name, need);
    }
  };
  for (const task of view.tasksOfService(service.id).filter(isLive)) {
    add(task, isPlaced(task) ? task.nodeId : undefined);
  }
  for (const slot of new Set([1, ...knownSlots, ...managedSlots])) add(taskOfSlot(service, slot));
  return needs;
}
