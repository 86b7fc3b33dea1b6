import type { Task } from "../../../gen/skep/Task.ts";
import type { ControlDeps, ControlMethods } from "../../../manager/control/methods.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { withVolumeNote } from "../data/volumes/task-notes.ts";
import { Holdings } from "../images/holdings.ts";
import { withUnmountedVolumeNote } from "../images/unmounted-volumes.ts";
import { withHeldPortNotes } from "./held-port-notes.ts";

type TaskMethods = Pick<ControlMethods, "getTask" | "listTasks">;

/** Adds to the statuses of tasks what their nodes cannot know. */
export function withTaskNotes(methods: TaskMethods, { store, clock }: ControlDeps): TaskMethods {
  const holdings = new Holdings();
  function withNotes(view: StoreView, tasks: readonly Task[]): Task[] {
    const context = { view, holdings, nowMs: clock.now() };
    const noted = tasks.map((task) => withVolumeNote(view, withTrafficFailure(task)));
    return withHeldPortNotes(noted, view.all("node")).map((task) =>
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

// The node, which writes the status, does not know of this failure.
function withTrafficFailure(task: Task): Task {
  const { status, trafficFailure } = task;
  if (!trafficFailure || status === null || status.err !== "") return task;
  return { ...task, status: { ...status, err: trafficFailure.reason } };
}
