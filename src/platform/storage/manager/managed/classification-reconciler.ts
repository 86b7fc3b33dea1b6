import { isDeepStrictEqual } from "node:util";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import type { TaskSpec } from "../../../../gen/skep/TaskSpec.ts";
import { hasEnded } from "../../../../manager/orchestrator/task-queries.ts";
import { isDatabase, lacksImageTraits, withImageTraits } from "../../../../model/database.ts";
import { reportedTraitsOf } from "../../../../model/images/held-images.ts";
import { isJob } from "../../../../model/service-mode.ts";
import { sameContainer } from "../../../../model/specs/same-specs.ts";
import type { Decision, Reconciler } from "../../../../store/reconcile-loop.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { classifiedTask } from "../../model/classified-task.ts";

/**
 * Classifies a service and its tasks again once a node reports the image that could not be inspected when the spec was
 * accepted, and the running tasks of a service that a label has made a database. Comparisons of specs ignore the
 * classification, so this replaces no task. The keys are service ids.
 */
export const classificationReconciler: Reconciler = {
  name: "classification",
  *keysOf(event, view) {
    if (event.table === "service" && event.object.spec !== event.previous?.spec)
      yield event.object.id;
    if (event.table !== "node") return;
    const [now, before] = [event.object, event.previous].map((node) => node?.description?.images);
    if (!isDeepStrictEqual(now, before)) for (const { id } of view.all("service")) yield id;
  },
  allKeys: (view) => [...view.all("service")].map(({ id }) => id),
  reconcile(view, id) {
    const service = view.get("service", id);
    return { changes: service && !isJob(service) ? planClassification(view, service) : [] };
  },
};

function planClassification(view: StoreView, service: Service): Decision["changes"] {
  if (!service.spec || service.pendingDelete) return [];
  const nodes = [...view.all("node")];
  const reported = new Map<string, ReturnType<typeof reportedTraitsOf>>();
  const missingTraitsOf = (task: TaskSpec | null) =>
    lacksImageTraits({ task })
      ? reported.getOrInsertComputed(task?.container?.image ?? "", (image) =>
          reportedTraitsOf(nodes, image),
        )
      : undefined;
  const differs = (a: TaskSpec | null, b: TaskSpec | null) =>
    !isDeepStrictEqual(a?.database, b?.database);
  const traits = missingTraitsOf(service.spec.task);
  const spec = traits ? withImageTraits(service.spec, traits) : service.spec;
  const isChanged = differs(spec.task, service.spec.task);
  const tasks = view.tasksOfService(service.id).flatMap((task) => {
    // A task of the current image has nothing to learn unless its service has a record.
    const isSettled =
      !isChanged &&
      !spec.task?.database?.image &&
      task.spec?.container?.image === spec.task?.container?.image;
    const ofTask = hasEnded(task) || isSettled ? undefined : missingTraitsOf(task.spec);
    const classified = withServiceLabel(ofTask ? classifiedTask(task, ofTask) : task, spec);
    return differs(classified.spec, task.spec) ? classified : [];
  });
  return [
    ...(isChanged ? [(tx: Transaction) => tx.update("service", { ...service, spec })] : []),
    ...tasks.map((task) => (tx: Transaction) => tx.update("task", task)),
  ];
}

// A task has the labels that its service had when it was created.
function withServiceLabel(task: Task, spec: ServiceSpec): Task {
  if (!task.spec || task.spec.database?.isDatabase || !isDatabase(spec) || hasEnded(task))
    return task;
  const database = spec.task?.database ?? null;
  return sameContainer(task.spec, spec.task) ? { ...task, spec: { ...task.spec, database } } : task;
}
