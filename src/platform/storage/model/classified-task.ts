import type { ImageTraits } from "../../../api/syntax/image-traits.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { withImageTraits } from "../../../model/database.ts";

/** The task of a replicated or global service, classified again now that its image's configuration is known. */
export function classifiedTask(task: Task, traits: ImageTraits): Task {
  const spec = { task: task.spec, annotations: task.serviceAnnotations };
  return { ...task, spec: withImageTraits(spec, traits).task };
}
