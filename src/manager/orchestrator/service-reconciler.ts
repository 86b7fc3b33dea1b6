import { isDeepStrictEqual } from "node:util";
import { stopsBlocked } from "../../api/syntax/drain-label.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { hasBinds } from "../../model/host-paths/binds.ts";
import { isHeldByPaths } from "../../model/host-paths/path-limit.ts";
import { isReplicated, isReplicatedJob } from "../../model/service-mode.ts";
import { isWithItsVolume, volumesOfTask } from "../../model/volumes/tracking.ts";
import { releaseTermsOf } from "../../platform/manager/releases/release-terms.ts";
import type { TaskAnswers } from "../../platform/manager/traffic/task-answers.ts";
import type { StoreEvent } from "../../store/objects.ts";
import { type Reconciler, restAfter } from "../../store/reconcile-loop.ts";
import type { StoreView } from "../../store/store-view.ts";
import { type Action, earliestWake } from "./actions.ts";
import { changesOf } from "./apply-action.ts";
import type { NodeList } from "./modes/global.ts";
import { reconcileService } from "./reconcile-service.ts";
import { isDecidedBySlot, reconcileSlot } from "./reconcile-slot.ts";

/**
 * Creates, replaces and removes tasks as the services' specs require. Keys are service ids, or "SERVICE/SLOT" when a
 * change can only affect one slot of a replicated service.
 */
export function serviceReconciler(answers?: TaskAnswers): Reconciler {
  return {
    name: "services",
    keysOf: serviceKeysOf,
    *allKeys(view) {
      for (const service of view.all("service")) yield service.id;
      for (const task of view.all("task")) if (task.serviceId !== "") yield task.serviceId;
    },
    reconcile(view, key, { nowMs, newId }) {
      const logDriver = view.cluster()?.spec?.taskDefaults?.logDriver ?? null;
      const termsOf = (one: Service) => releaseTermsOf(view, one);
      const context = { nowMs, newId, logDriver, answers, termsOf };
      const [serviceId = "", slot] = key.split("/");
      const service = view.get("service", serviceId);
      const nodes = nodesOf(view);
      let actions: Action[] | undefined;
      let restMs = 0;
      if (slot === undefined) {
        const tasks = view.tasksOfService(serviceId);
        actions = reconcileService(service, tasks, nodes, context);
        restMs = restAfter(tasks.length);
      } else {
        const tasks = view.tasksOfSlot(serviceId, Number(slot));
        actions = service && reconcileSlot(service, tasks, nodes, context);
        if (actions === undefined) return { changes: [], alsoDecide: [serviceId] };
      }
      const wakeAtMs = earliestWake(actions);
      return {
        changes: changesOf(actions, nowMs),
        ...(wakeAtMs === undefined ? {} : { wakeAtMs }),
        ...(restMs === 0 ? {} : { restMs }),
      };
    },
  };
}

/** The nodes of a view. */
export function nodesOf(view: StoreView): NodeList {
  return {
    get: (nodeId) => view.get("node", nodeId),
    all: () => view.all("node"),
    hasVolumeOf: (task) => staysWithItsData(view, task),
    hasLostVolume: (task) =>
      volumesOfTask(view, task).some(
        ({ home, transfer }) =>
          (home !== null && home.nodeId !== task.nodeId) || transfer?.stage === "STAGE_FINAL",
      ),
    isLeaderIsolated: () => {
      const all = [...view.all("node")];
      return all.length > 2 && all.filter(({ status }) => status?.state !== "DOWN").length === 1;
    },
  };
}

function staysWithItsData(view: StoreView, task: Task): boolean {
  const hasVolume = isWithItsVolume(view, task);
  if (!stopsBlocked(view.get("node", task.nodeId)?.spec?.annotations?.labels)) {
    return hasVolume || isHeldByPaths(view, task);
  }
  return hasVolume && volumesOfTask(view, task).every(({ obstacle }) => obstacle === "");
}

function* serviceKeysOf(event: StoreEvent, view: StoreView): Iterable<string> {
  switch (event.table) {
    case "service":
      yield event.object.id;
      return;
    case "task":
      if (event.object.serviceId !== "") yield keyOfTask(event.object, view);
      return;
    case "node":
      if (event.kind === "update" && isSameToServices(event.object, event.previous)) return;
      for (const task of view.tasksOfNode(event.object.id)) {
        if (task.serviceId !== "") yield keyOfTask(task, view);
      }
      for (const service of view.all("service")) {
        if (!isReplicated(service) && !isReplicatedJob(service)) yield service.id;
        else if (hasBinds(service.spec?.task) && hasOtherPaths(event.object, event.previous))
          yield service.id;
      }
      return;
    case "volume":
      for (const { service } of event.previous?.users ?? []) {
        const user = view.byName("service", service);
        if (user !== undefined) yield user.id;
      }
      return;
    default:
      return;
  }
}

/** The key to reconcile after a change of the task or its node. */
function keyOfTask(task: Task, view: StoreView): string {
  const service = view.get("service", task.serviceId);
  const isAlone = service !== undefined && isDecidedBySlot(service);
  return isAlone ? `${task.serviceId}/${task.slot}` : task.serviceId;
}

// A task can leave a drained node once another node has its paths.
function hasOtherPaths(node: Node, previous: Node | undefined): boolean {
  const [now, before] = [node, previous].map(
    (one) => one?.description?.volumes?.hostPaths?.answers,
  );
  return !isDeepStrictEqual(now, before);
}

/** Whether a change of the node makes no difference for its tasks and for new ones. */
function isSameToServices(node: Node, previous: Node | undefined): boolean {
  return (
    previous !== undefined &&
    // Nodes in all other states keep their tasks, so changes between those states do not matter.
    (node.status?.state === "DOWN") === (previous.status?.state === "DOWN") &&
    node.status?.hostAnswers === previous.status?.hostAnswers &&
    node.status?.addr === previous.status?.addr &&
    isDeepStrictEqual(node.spec, previous.spec) &&
    isDeepStrictEqual(node.description, previous.description) &&
    node.role === previous.role
  );
}
