import type { Service } from "../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import type { TaskSpec } from "../../gen/skep/TaskSpec.ts";
import { isJob } from "../../model/service-mode.ts";
import type { StoreView } from "../../store/store-view.ts";
import { isPendingDelete } from "../common/resolve.ts";
import { nodesOf } from "./node-list.ts";
import { slotKeysOf, slotsOf } from "./slots.ts";
import { isPaused, isUpdating } from "./update-status.ts";
import { fallbackOf } from "./updates/stand-in.ts";

/** A service that keeps a secret, config or network from being removed. */
export interface User {
  readonly service: Service;
  /** Follows the service's name in the error. It is empty if the service's spec names the object. */
  readonly note: string;
}

/**
 * The services that need an object: those whose spec names it (`named`), those whose update may return to a spec that
 * `uses` it, and those with such an older task. Tasks that were asked to stop have all that they need.
 */
export function servicesThatNeed(
  view: StoreView,
  named: readonly Service[],
  uses: (spec: TaskSpec) => boolean,
): User[] {
  const users = named.map((service) => ({ service, note: "" }));
  const namedIds = new Set(named.map(({ id }) => id));
  const isUser = (spec: TaskSpec | null | undefined) => Boolean(spec && uses(spec));
  for (const service of view.all("service")) {
    if (namedIds.has(service.id)) continue;
    if (isUser(specToReturnTo(service)?.task)) {
      const note = " (its update may be rolled back; let it complete, or update the service again)";
      users.push({ service, note });
    } else if (hasOlderTask(view, service, isUser)) {
      users.push({ service, note: " (by an older task, which `service ps` shows)" });
    }
  }
  return users.filter(({ service }) => !isPendingDelete(service));
}

/** The previous spec, as long as an update or a rollback runs or is paused, and after one that has failed. */
export function specToReturnTo(service: Service): ServiceSpec | null {
  const isOpen = !isJob(service) && (isUpdating(service) || isPaused(service));
  return isOpen || service.specHistory?.outcome === "SPEC_FAILED" ? service.previousSpec : null;
}

// A task that has crashed counts if it is going to be restarted with its own spec.
function hasOlderTask(
  view: StoreView,
  service: Service,
  isUser: (spec: TaskSpec | null | undefined) => boolean,
): boolean {
  const tasks = view.tasksOfService(service.id);
  if (!tasks.some(({ spec }) => isUser(spec))) return false;
  return slotsOf(service, tasks, nodesOf(view), slotKeysOf(service)).some((slot) => {
    const old = slot.clean.length === 0 ? fallbackOf(service, slot) : undefined;
    return [...slot.clean, ...slot.dirty, old].some((task) => isUser(task?.spec));
  });
}
