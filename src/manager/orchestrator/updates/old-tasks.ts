import { defined } from "../../../base/defined.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import type { Action } from "../actions.ts";
import { createTask, type DecisionContext } from "../new-task.ts";
import type { Slot, SlotKey } from "../slots.ts";
import { specVersionOf } from "../task-queries.ts";

// A task of an earlier revision gets all of that revision: its container, and also its service labels and its ports.

/** Creates a task with the revision of `old`, an earlier task of the slot. */
export function createCopy(
  service: Service,
  slot: Slot,
  old: Task,
  context: DecisionContext,
): Action {
  const spec = service.spec && {
    ...service.spec,
    task: old.spec,
    annotations: old.serviceAnnotations,
  };
  const { task } = createTask({ ...service, spec }, slot.key, "RUNNING", context, slot.tasks);
  const { specVersion, logDriver, endpoint, appliedVolumes } = old;
  return asOldTask(service, {
    ...task,
    specVersion,
    logDriver,
    endpoint,
    ...defined({ appliedVolumes }),
  });
}

/** Creates a task with the service's previous spec. `before` are the earlier tasks of its slot. */
export function createPreviousTask(
  service: Service,
  key: SlotKey,
  context: DecisionContext,
  before: readonly Task[] = [],
): Action {
  const { previousSpec: spec, previousSpecVersion: specVersion } = service;
  const { task } = createTask({ ...service, spec, specVersion }, key, "RUNNING", context, before);
  // The allocator fills in the rest of the endpoint.
  const endpoint = { spec: spec?.endpoint ?? null, ports: [], virtualIps: [] };
  return asOldTask(service, { ...task, endpoint });
}

// The task has the old spec version. The action carries the current one, to detect a concurrent update.
function asOldTask(service: Service, task: Task): Action {
  return { kind: "createTask", task, specVersion: specVersionOf(service) };
}
