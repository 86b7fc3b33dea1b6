import type { Service } from "../../../gen/skep/Service.ts";
import { updateReasonOf, updateState } from "../../../model/reasons.ts";
import { rollbackSettings } from "../../../model/rollback-settings.ts";
import { awaitsFallback, specHistoryOf } from "../../../model/specs/spec-history.ts";
import { atLeast } from "../../../model/task-state.ts";
import { toTimestamp } from "../../../model/time.ts";
import type { Action } from "../actions.ts";
import type { Slot } from "../slots.ts";
import { observedAtMs, observedState, specVersionOf } from "../task-facts.ts";
import { earliestProofMs, slotHealthOf } from "./slot-health.ts";

/** Docker's client learns of a failed rollback only by polling for its pause, which therefore lasts at least this long. */
const pauseMs = 2_000;
/** A second attempt is awaited, because a dependency may be restarting. This limits the wait for its start. */
const retryWaitMs = 15_000;

/** Pure: undoes a paused rollback whose spec cannot start, so that the version that ran serves again. */
export function planFallback(service: Service, slots: readonly Slot[], nowMs: number): Action[] {
  if (!awaitsFallback(service)) return [];
  const about = { serviceId: service.id, specVersion: specVersionOf(service) };
  const healthOf = slotHealthOf(service, nowMs);
  const provenAtMs = earliestProofMs(service, slots, nowMs);
  if (provenAtMs <= nowMs) {
    const specHistory = { ...specHistoryOf(service), fallback: null };
    return [{ kind: "setSpecHistory", ...about, fields: { specHistory } }];
  }
  const taskId = updateReasonOf(service)?.taskId ?? "";
  const slot = slots.find(({ tasks }) => tasks.some(({ id }) => id === taskId));
  const failed = slot?.tasks.find(({ id }) => id === taskId);
  const retry = slot && healthOf(slot).failures < 2 ? slot.clean[0] : undefined;
  const isRetrying = retry !== undefined && atLeast(observedState(retry), "STARTING");
  const waitMs = isRetrying ? Number.POSITIVE_INFINITY : retry ? retryWaitMs : pauseMs;
  const atMs = Math.min(provenAtMs, failed ? observedAtMs(failed) + waitMs : 0);
  if (atMs > nowMs) return Number.isFinite(atMs) ? [{ kind: "wakeAt", atMs }] : [];
  const status = {
    ...updateState("ROLLBACK_STARTED", { kind: "rollback-failed", taskId, detail: "" }),
    startedAt: toTimestamp(nowMs),
    completedAt: null,
    rollback: rollbackSettings(service.spec, specHistoryOf(service).fallback),
  };
  return [{ kind: "rollBack", ...about, status }];
}
