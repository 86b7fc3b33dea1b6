import { databaseLabelIn } from "../../api/syntax/database.ts";
import { stackLabel } from "../../api/syntax/stack-label.ts";
import type { Task } from "../../gen/skep/Task.ts";
import type { TaskSpec } from "../../gen/skep/TaskSpec.ts";
import { classifiedTaskSpec, isUnclassified } from "./database-classification.ts";
import { withTaskReason } from "./reasons.ts";

/** Converts tasks. Those that share a spec share the converted one, which is classified only once. */
export class TaskMigrator {
  /** By the stored spec, and then by what the classification reads from the service. */
  readonly #classified = new WeakMap<TaskSpec, Map<string, TaskSpec>>();

  /** Returns `task` itself if there is nothing to convert. */
  migrate(stored: Task): Task {
    const task = withTaskReason(stored);
    return isUnclassified(task.spec) ? { ...task, spec: this.#classify(task.spec, task) } : task;
  }

  #classify(spec: TaskSpec, { serviceAnnotations: annotations, jobIteration }: Task): TaskSpec {
    const [labels, isJob] = [annotations?.labels, jobIteration !== null];
    const key = JSON.stringify([labels?.[stackLabel], databaseLabelIn(labels), isJob]);
    const variants = this.#classified.get(spec) ?? new Map<string, TaskSpec>();
    const classified =
      variants.get(key) ??
      classifiedTaskSpec(spec, { annotations, ...(isJob && { globalJob: {} }) });
    this.#classified.set(spec, variants.set(key, classified));
    return classified;
  }
}
