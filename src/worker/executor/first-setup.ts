import { opendir } from "node:fs/promises";
import { posix } from "node:path";
import { composeServiceLabel } from "../../api/syntax/compose-labels.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { patientStartMs } from "../../model/health-time.ts";
import { composeSlotOf, managedFoldersOf } from "../../model/mounts/managed-paths.ts";
import { containerIdOf } from "../../model/task-name.ts";
import type { ContainerRuntime } from "../../runtime/container-runtime.ts";
import { type HealthCheck, withStartPeriod } from "./health-check.ts";

/** A volume with more folders than this is in use. */
const foldersMax = 20;

/**
 * The health check of a task that is about to start. Compose never ends an unhealthy container, so its files seldom give
 * a database the time to set up a new volume. Ending it then would leave that half initialised.
 */
export async function withTimeForSetup(
  check: HealthCheck,
  task: Task,
  runtime: Pick<ContainerRuntime, "list" | "spec">,
): Promise<HealthCheck> {
  const container = task.spec?.container;
  if (container?.labels[composeServiceLabel] === undefined) return check;
  // An update that does not become healthy must fail soon, even if one of its volumes is always empty.
  const hasRunHere = runtime
    .list()
    .some(
      ({ labels, startedAtMs }) =>
        startedAtMs > 0 && labels["com.docker.swarm.service.id"] === task.serviceId,
    );
  if (hasRunHere) return check;
  const lasting = container.mounts
    .filter(({ source, readOnly }) => source !== "" && !readOnly)
    .map(({ target }) => posix.resolve("/", target));
  const { mounts } = runtime.spec(containerIdOf(task.id));
  const ofVolumes = mounts.flatMap(({ volume, target }) => (volume ? target : []));
  if (composeSlotOf(task)) lasting.push(...managedFoldersOf(task.spec, ofVolumes));
  for (const { target, source } of mounts) {
    if (
      !lasting.includes(posix.resolve("/", target)) ||
      !(await hasNoFiles(source).catch(() => false))
    )
      continue;
    return { ...withStartPeriod(check, patientStartMs), isFirstSetup: true };
  }
  return check;
}

// An image may have put empty folders there.
async function hasNoFiles(path: string): Promise<boolean> {
  const folders = [path];
  for (const folder of folders) {
    for await (const entry of await opendir(folder)) {
      if (!entry.isDirectory() || folders.push(`${folder}/${entry.name}`) > foldersMax)
        return false;
    }
  }
  return true;
}
