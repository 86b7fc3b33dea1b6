import { defined } from "../../../base/defined.ts";
import type { FailureAction } from "../../../gen/skep/FailureAction.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import type { UpdateState } from "../../../gen/skep/UpdateState.ts";
import { rollbackSettings } from "../../../model/rollback-settings.ts";
import { timestampMs, toTimestamp } from "../../../model/time.ts";
import type { Action } from "../actions.ts";
import { specVersionOf } from "../task-facts.ts";

// Changes of the update state. Each new spec clears the state, and a manual rollback sets ROLLBACK_STARTED.
//   none, UPDATE_COMPLETED, ROLLBACK_COMPLETED -> UPDATING    a slot has an outdated task
//   UPDATING -> UPDATE_COMPLETED                   all slots were updated, and nothing failed for a while
//   UPDATING -> UPDATE_PAUSED | ROLLBACK_STARTED   too many tasks failed
//   ROLLBACK_STARTED -> ROLLBACK_COMPLETED | ROLLBACK_PAUSED

/** Whether the update is paused until the spec changes or a user resumes it. */
export function isPaused(service: Service): boolean {
  const state = service.updateStatus?.state;
  return state === "UPDATE_PAUSED" || state === "ROLLBACK_PAUSED";
}

/** Whether the service is being rolled back, so that the rollback settings apply. */
export function isRollback(service: Service): boolean {
  const state = service.updateStatus?.state;
  return state === "ROLLBACK_STARTED" || state === "ROLLBACK_PAUSED";
}

/** When the current update started; 0 when that is unknown. */
export function startedAtMs(service: Service): number {
  const startedAt = service.updateStatus?.startedAt;
  return startedAt ? timestampMs(startedAt) : 0;
}

export function startUpdate(service: Service, nowMs: number): Action {
  return setStatus(service, "UPDATING", "update in progress", { startedAtMs: nowMs });
}

export function completeUpdate(service: Service, nowMs: number): Action {
  const rollback = isRollback(service);
  return setStatus(
    service,
    rollback ? "ROLLBACK_COMPLETED" : "UPDATE_COMPLETED",
    rollback ? "rollback completed" : "update completed",
    { startedAtMs: startedAtMs(service), completedAtMs: nowMs },
  );
}

/**
 * Decides what happens after too many failures. `taskId` is the first task that failed. A failed rollback is only
 * paused.
 */
export function failUpdate(
  service: Service,
  action: FailureAction,
  taskId: string,
  nowMs: number,
): Action {
  const cause = `due to failure or early termination of task ${taskId}`;
  if (isRollback(service)) {
    const message = `rollback paused ${cause}`;
    return setStatus(service, "ROLLBACK_PAUSED", message, { startedAtMs: startedAtMs(service) });
  }
  if (action === "ROLLBACK_UPDATE" && service.previousSpec !== null) {
    return {
      kind: "rollBack",
      serviceId: service.id,
      specVersion: specVersionOf(service),
      status: {
        state: "ROLLBACK_STARTED",
        startedAt: toTimestamp(nowMs),
        completedAt: null,
        message: `update rolled back ${cause}`,
        rollback: rollbackSettings(service.spec, service.previousSpec),
      },
    };
  }
  const message = `update paused ${cause}`;
  return setStatus(service, "UPDATE_PAUSED", message, { startedAtMs: startedAtMs(service) });
}

function setStatus(
  service: Service,
  state: UpdateState,
  message: string,
  times: { readonly startedAtMs: number; readonly completedAtMs?: number },
): Action {
  return {
    kind: "setUpdateStatus",
    serviceId: service.id,
    specVersion: specVersionOf(service),
    status: {
      state,
      startedAt: toTimestamp(times.startedAtMs),
      completedAt: times.completedAtMs === undefined ? null : toTimestamp(times.completedAtMs),
      message,
      ...(state === "ROLLBACK_PAUSED" && defined({ rollback: service.updateStatus?.rollback })),
    },
  };
}
