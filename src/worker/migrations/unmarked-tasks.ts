import type { TaskStatus } from "../../gen/skep/TaskStatus.ts";
import { containerIdOf } from "../../model/task-name.ts";
import { isTerminal } from "../../model/task-state.ts";
import type { AssignmentSet } from "../agent/assignment-set.ts";
import { hasDockerPathSubstitute } from "../volumes/bind-source.ts";
import type { WorkerDeps } from "../worker-options.ts";

type Deps = Pick<WorkerDeps, "runtime" | "volumes">;

/** Versions before 0.6.0 did not mark the container of a task that has ended. */
export async function markEnded(
  set: AssignmentSet,
  statuses: ReadonlyMap<string, TaskStatus>,
  { runtime, volumes }: Deps,
): Promise<void> {
  for (const task of set.task.values()) {
    const status = statuses.get(task.id) ?? task.status;
    const containerId = containerIdOf(task.id);
    if (!status || !isTerminal(status.state) || !runtime.reusable.canRerun(containerId)) continue;
    await runtime.reusable.finish(containerId);
    await volumes.release(containerId);
  }
}

/** Records the disks that running tasks write to, which those versions did not do either. */
export async function recordDisks(set: AssignmentSet, { runtime, volumes }: Deps): Promise<void> {
  const paths = [...set.task.values()]
    .filter(({ id }) => runtime.find(containerIdOf(id))?.state === "running")
    .flatMap(({ spec }) => spec?.container?.mounts ?? [])
    .filter(({ readOnly }) => !readOnly)
    .map(({ source, volume }) => volume?.driverOptions["device"] ?? source)
    // Absolute host paths only: no "//server/share", templates, or paths that Skep substitutes.
    .filter(
      (path) => /^\/(?!\/)/.test(path) && !path.includes("{{") && !hasDockerPathSubstitute(path),
    );
  for (const path of new Set(paths)) await volumes.disks.record(path);
}
