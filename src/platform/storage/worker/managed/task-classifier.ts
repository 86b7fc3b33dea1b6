import { imageTraitsOf } from "../../../../api/syntax/image-traits.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import type { ImageStore } from "../../../../image/image-store.ts";
import { lacksImageTraits } from "../../../../model/database.ts";
import { classifiedTask } from "../../model/classified-task.ts";

export interface ClassifierDeps {
  readonly images: Pick<ImageStore, "find">;
}

/**
 * Completes the classification of a task whose image the leader could not inspect, so that its first container already
 * has the right volumes. The leader comes to the same result once the node has reported the image.
 */
export function withLocalImage(task: Task, { images }: ClassifierDeps): Task {
  if (task.jobIteration || task.spec?.oneOff || !lacksImageTraits({ task: task.spec })) return task;
  const config = images.find(task.spec?.container?.image ?? "")?.config;
  return config ? classifiedTask(task, imageTraitsOf(config)) : task;
}
