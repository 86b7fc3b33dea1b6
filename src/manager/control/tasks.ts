import { isAttachment } from "../../model/networks/attachment.ts";
import { withVolumeNote } from "../volumes/task-notes.ts";
import { matchesTask } from "./filters.ts";
import { withHeldPortNotes } from "./held-port-notes.ts";
import type { ControlDeps, ControlMethods } from "./methods.ts";
import { resolve } from "./resolve.ts";

/** Control methods for tasks, which users can only read. */
export function taskMethods({
  store,
  readBarrier,
}: ControlDeps): Pick<ControlMethods, "getTask" | "listTasks"> {
  return {
    async getTask({ ref }) {
      await readBarrier();
      const view = store.view();
      const [task = null] = withHeldPortNotes(
        [withVolumeNote(view, resolve(view, "task", ref))],
        view.all("node"),
      );
      return { task };
    },
    async listTasks({ filters }) {
      await readBarrier();
      const view = store.view();
      const candidates =
        filters !== null && filters.serviceIds.length > 0
          ? [...new Set(filters.serviceIds)].flatMap((id) => view.tasksOfService(id))
          : [...view.all("task")];
      // Attachments are created internally, so they are not listed. They can still be found by id.
      const tasks = candidates.filter((task) => !isAttachment(task));
      const matching = tasks
        .filter((task) => matchesTask(filters, task, view))
        .map((task) => withVolumeNote(view, task));
      return { tasks: withHeldPortNotes(matching, view.all("node")) };
    },
  };
}
