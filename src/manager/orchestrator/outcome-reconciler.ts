import type { Service } from "../../gen/skep/Service.ts";
import { isRolledOut, revisionHistoryOf } from "../../model/specs/revisions.ts";
import { type Reconciler, restAfter } from "../../store/reconcile-loop.ts";
import { withOutcomes } from "./revisions/record-outcome.ts";
import { rolloutStateOf } from "./rollout-state.ts";
import { isUpdating } from "./update-status.ts";

/**
 * Records the outcomes of rollouts that are no rolling update: a creation, a scaling, a change that replaces no task,
 * and the run of a job. The updater records its own outcome. Keys are service ids.
 */
export const outcomeReconciler: Reconciler = {
  name: "rollout-outcomes",
  keysOf(event, view) {
    if (event.table === "service") return keyOf(event.object);
    return event.table === "task" ? keyOf(view.get("service", event.object.serviceId)) : [];
  },
  allKeys: (view) => [...view.all("service")].flatMap(keyOf),
  reconcile(view, key, { nowMs }) {
    const service = view.get("service", key);
    if (!service || !awaitsOutcome(service)) return { changes: [] };
    const state = rolloutStateOf(view, service, nowMs);
    const recorded = withOutcomes(service, state);
    if (recorded !== service) return { changes: [(tx) => tx.update("service", recorded)] };
    return {
      changes: [],
      ...(Number.isFinite(state.nextProofMs) && { wakeAtMs: state.nextProofMs }),
      // `restMs` rate-limits the reconciles of a service with many tasks.
      restMs: restAfter(view.tasksOfService(key).length),
    };
  },
};

function keyOf(service: Service | undefined): string[] {
  return service && awaitsOutcome(service) ? [service.id] : [];
}

function awaitsOutcome(service: Service): boolean {
  // A rollback leaves its status in a job, although jobs have no rolling update.
  if (service.pendingDelete || (isUpdating(service) && !service.jobStatus)) return false;
  const { lastScaling, revisions } = revisionHistoryOf(service);
  const isScaling =
    lastScaling?.outcome === "REVISION_OPEN" && lastScaling.revision === revisions.at(-1)?.number;
  return isScaling || !isRolledOut(service);
}
