import type { Service } from "../../../gen/skep/Service.ts";
import { updateReasonOf, updateState } from "../../../model/reasons.ts";
import { rollbackSettings } from "../../../model/rollback-settings.ts";
import { specHistoryOf } from "../../../model/specs/spec-history.ts";
import { atLeast } from "../../../model/task-state.ts";
import { toTimestamp } from "../../../model/time.ts";
import type { Action } from "../actions.ts";
import type { Slot } from "../slots.ts";
import { observedAtMs, observedState, specVersionOf } from "../task-queries.ts";
import { earliestProofMs, slotHealthOf } from "./slot-health.ts";

/** Minimum time in the paused state. Docker's client only detects a failed rollback by polling for that state. */
const pauseMs = 2_000;
/** How long to wait for a second attempt to start. The first may have failed because a dependency was restarting. */
const retryWaitMs = 15_000;

/** Undoes a paused rollback whose spec cannot start, returning to the fallback: the spec that ran before it. */
export function planFallback(service: Service, slots: readonly Slot[], nowMs: number): Action[] {
  const target = { serviceId: service.id, specVersion: specVersionOf(service) };
  const healthOf = slotHealthOf(service, nowMs);
  // Once a task of the restored spec has run long enough to be proven, the fallback is no longer needed.
  const provenAtMs = earliestProofMs(service, slots, nowMs);
  if (provenAtMs <= nowMs) {
    const specHistory = { ...specHistoryOf(service), fallback: null };
    return [{ kind: "setSpecHistory", ...target, specHistory }];
  }
  const taskId = updateReasonOf(service)?.taskId ?? "";
  const slot = slots.find(({ tasks }) => tasks.some(({ id }) => id === taskId));
  const failed = slot?.tasks.find(({ id }) => id === taskId);
  // After its first failure, the slot gets a second attempt: its live task of the current spec (`clean`).
  const retry = slot && healthOf(slot).failures < 2 ? slot.clean[0] : undefined;
  const isRetrying = retry !== undefined && atLeast(observedState(retry), "STARTING");
  const timeoutMs = retry ? retryWaitMs : pauseMs;
  // An attempt that has started is awaited until it fails or is proven.
  const waitMs = isRetrying ? Number.POSITIVE_INFINITY : timeoutMs;
  const giveUpAtMs = failed ? observedAtMs(failed) + waitMs : 0;
  const atMs = Math.min(provenAtMs, giveUpAtMs);
  if (atMs > nowMs) return Number.isFinite(atMs) ? [{ kind: "wakeAt", atMs }] : [];
  const status = {
    ...updateState("ROLLBACK_STARTED", { kind: "rollback-failed", taskId, detail: "" }),
    startedAt: toTimestamp(nowMs),
    completedAt: null,
    rollback: rollbackSettings(service.spec, specHistoryOf(service).fallback),
  };
  return [{ kind: "rollBack", ...target, status }];
}
