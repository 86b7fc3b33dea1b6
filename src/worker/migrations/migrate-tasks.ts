import type { TaskStatus } from "../../gen/skep/TaskStatus.ts";
import type { AssignmentSet } from "../agent/assignment-set.ts";
import type { WorkerDeps } from "../worker-options.ts";
import { recordImages } from "./container-images.ts";
import { markEnded, recordDisks } from "./unmarked-tasks.ts";

/** Adds what earlier releases did not store about tasks and their containers. Call before resuming them. Idempotent. */
export async function migrateTasks(
  set: AssignmentSet,
  statuses: ReadonlyMap<string, TaskStatus>,
  deps: Pick<WorkerDeps, "runtime" | "volumes" | "images" | "log">,
): Promise<void> {
  void recordDisks(set, deps); // Not awaited: a dead file server must not delay startup.
  await markEnded(set, statuses, deps);
  await recordImages(deps);
}
