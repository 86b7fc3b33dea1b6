import type { Task } from "../../../../gen/skep/Task.ts";
import type { ControlDeps, ControlMethods } from "../../../../manager/control/methods.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { ClusterImageInventory } from "../../../images/manager/image-inventory.ts";
import { withUnmountedVolumeNote } from "../../../images/manager/unmounted-volumes.ts";
import { withVolumeNote } from "../../../monitoring/manager/service-status/volume-notes.ts";
import { withHeldPortNotes } from "./held-port-notes.ts";

type TaskMethods = Pick<ControlMethods, "getTask" | "listTasks">;

/** Annotates task statuses with cluster-level information that the tasks' nodes do not have. */
export function withTaskNotes(methods: TaskMethods, { store, clock }: ControlDeps): TaskMethods {
  const imageInventory = new ClusterImageInventory();
  function withNotes(view: StoreView, tasks: readonly Task[]): Task[] {
    const context = { view, imageInventory, nowMs: clock.now() };
    const annotated = tasks.map((task) => withVolumeNote(view, withTrafficFailure(task)));
    return withHeldPortNotes(annotated, view.all("node")).map((task) =>
      withUnmountedVolumeNote(context, task),
    );
  }
  return {
    async getTask(request) {
      const { task } = await methods.getTask(request);
      return { task: task && (withNotes(store.view(), [task])[0] ?? null) };
    },
    async listTasks(request) {
      const { tasks } = await methods.listTasks(request);
      return { tasks: withNotes(store.view(), tasks) };
    },
  };
}

// The leader detects traffic failures, so they are missing from the status that the node reports.
function withTrafficFailure(task: Task): Task {
  const { status, trafficFailure } = task;
  if (!trafficFailure || status === null || status.err !== "") return task;
  return { ...task, status: { ...status, err: trafficFailure.reason } };
}
