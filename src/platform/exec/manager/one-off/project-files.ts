import { sharedFilesLabels } from "../../../../api/syntax/managed-volume.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import { managedVolumesOf } from "../../../../model/managed/managed-volumes.ts";
import { fileVolumesOf } from "../../../../model/mounts/file-volumes.ts";
import { isJob } from "../../../../model/service-mode.ts";
import { taskOfSlot } from "../../../../model/volumes/task-volumes.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { emptyManagedState } from "../../../storage/manager/managed/plan-managed.ts";

/** Gives a one-off task the same project files as the task in its slot of the deployed service. */
export function withFilesOf(view: StoreView, deployed: Service, task: Task): Task {
  const original = taskOfSlot(deployed, task.slot);
  const files = fileVolumesOf(original).filter(({ isShared }) => isShared || !isJob(deployed));
  if (files.length === 0 || !task.spec?.container) return task;
  const keys = files.map(({ path, stack, name }) => [path, name.slice(stack.length + 1)] as const);
  const labels = { ...task.spec.container.labels, ...sharedFilesLabels(new Map(keys)) };
  const volumes = managedVolumesOf(view, deployed, original).filter(({ name }) =>
    files.some((file) => file.name === name),
  );
  return {
    ...task,
    spec: { ...task.spec, container: { ...task.spec.container, labels } },
    ...(volumes.length > 0 && { kept: { ...emptyManagedState, volumes } }),
  };
}
