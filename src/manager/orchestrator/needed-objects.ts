import type { Service } from "../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import type { TaskSpec } from "../../gen/skep/TaskSpec.ts";
import { isJob } from "../../model/service-mode.ts";
import { currentRevisionOf, revisionHistoryOf } from "../../model/specs/revisions.ts";
import type { StoreView } from "../../store/store-view.ts";
import { isPendingDelete } from "../common/resolve.ts";
import { nodesOf } from "./node-list.ts";
import { slotKeysOf, slotsOf } from "./slots.ts";
import { isPaused, isUpdating } from "./update-status.ts";
import { fallbackOf } from "./updates/stand-in.ts";

/** A service that keeps a secret, config or network from being removed. */
export interface DependentService {
  readonly service: Service;
  /** Appended to the service's name in the error. Empty if the service's current spec references the object. */
  readonly note: string;
}

/**
 * Returns the services that need an object: their current spec references it (`named`), they may roll back to a spec
 * that `uses` it, or an older task still uses it. Tasks that are shutting down do not count.
 */
export function servicesThatNeed(
  view: StoreView,
  named: readonly Service[],
  uses: (spec: TaskSpec) => boolean,
): DependentService[] {
  const dependents = named.map((service) => ({ service, note: "" }));
  const namedIds = new Set(named.map(({ id }) => id));
  const usesObject = (spec: TaskSpec | null | undefined) => Boolean(spec && uses(spec));
  for (const service of view.all("service")) {
    if (namedIds.has(service.id)) continue;
    if (usesObject(specToReturnTo(service)?.task)) {
      const note = " (its update may be rolled back; let it complete, or update the service again)";
      dependents.push({ service, note });
    } else if (hasOlderTask(view, service, usesObject)) {
      dependents.push({ service, note: " (by an older task, which `service ps` shows)" });
    }
  }
  return dependents.filter(({ service }) => !isPendingDelete(service));
}

/** The previous spec, for as long as Skep may start it by itself or the current revision has failed. */
export function specToReturnTo(service: Service): ServiceSpec | null {
  const { outcome } = currentRevisionOf(service);
  if (isJob(service)) return null;
  const isInProgress = isUpdating(service) || isPaused(service);
  const isPlainRestart = outcome === "REVISION_COMPLETED" && revisionHistoryOf(service).isRestart;
  const mayReturn = isInProgress ? !isPlainRestart : outcome === "REVISION_FAILED";
  return mayReturn ? service.previousSpec : null;
}

// A task that has crashed counts if it is going to be restarted with its own spec.
function hasOlderTask(
  view: StoreView,
  service: Service,
  usesObject: (spec: TaskSpec | null | undefined) => boolean,
): boolean {
  const tasks = view.tasksOfService(service.id);
  if (!tasks.some(({ spec }) => usesObject(spec))) return false;
  return slotsOf(service, tasks, nodesOf(view), slotKeysOf(service)).some((slot) => {
    // A slot's live tasks are `clean` (current spec) or `dirty` (due for replacement).
    const liveTasks = [...slot.clean, ...slot.dirty];
    const taskToRestart = slot.clean.length === 0 ? fallbackOf(service, slot) : undefined;
    return [...liveTasks, taskToRestart].some((task) => usesObject(task?.spec));
  });
}
