import type { Task } from "../../gen/skep/Task.ts";
import { isAttachment } from "../../model/networks/attachment.ts";
import { shownTask } from "../../model/unreachable.ts";
import { withHeldPortNotes } from "../../platform/manager/control/held-port-notes.ts";
import { withVolumeNote } from "../../platform/manager/data/volumes/task-notes.ts";
import { Holdings } from "../../platform/manager/images/holdings.ts";
import { withUnmountedVolumeNote } from "../../platform/manager/images/unmounted-volumes.ts";
import type { StoreView } from "../../store/store-view.ts";
import { resolve } from "../common/resolve.ts";
import { matchesTask } from "./filters.ts";
import type { ControlDeps, ControlMethods } from "./methods.ts";

/** Control methods for tasks, which users can only read. */
export function taskMethods({
  store,
  readBarrier,
  clock,
}: ControlDeps): Pick<ControlMethods, "getTask" | "listTasks"> {
  const holdings = new Holdings();
  function withNotes(view: StoreView, tasks: readonly Task[]): Task[] {
    const context = { view, holdings, nowMs: clock.now() };
    const noted = tasks.map((task) =>
      withVolumeNote(view, withTrafficFailure(shownTask(view, task))),
    );
    return withHeldPortNotes(noted, view.all("node")).map((task) =>
      withUnmountedVolumeNote(context, task),
    );
  }
  return {
    async getTask({ ref }) {
      await readBarrier();
      const view = store.view();
      const [task = null] = withNotes(view, [resolve(view, "task", ref)]);
      return { task };
    },
    async listTasks({ filters }) {
      await readBarrier();
      const view = store.view();
      const candidates =
        filters !== null && filters.serviceIds.length > 0
          ? [...new Set(filters.serviceIds)].flatMap((id) => view.tasksOfService(id))
          : [...view.all("task")];
      // Attachments and the tasks of `service run` belong to no service, so only their ids find them.
      const tasks = candidates.filter((task) => !isAttachment(task) && !task.spec?.oneOff);
      const matching = tasks.filter((task) => matchesTask(filters, shownTask(view, task), view));
      return { tasks: withNotes(view, matching) };
    },
  };
}

// The node, which writes the status, does not know of this failure.
function withTrafficFailure(task: Task): Task {
  const { status, trafficFailure } = task;
  if (!trafficFailure || status === null || status.err !== "") return task;
  return { ...task, status: { ...status, err: trafficFailure.reason } };
}
