import type { Service } from "../../../gen/skep/Service.ts";
import { updateReasonOf, updateState, userRequestReason } from "../../../model/reasons.ts";
import { rollbackSettings } from "../../../model/rollback-settings.ts";
import { currentRevisionOf } from "../../../model/specs/revisions.ts";
import { awaitsFallback } from "../../../model/specs/spec-history.ts";
import { toTimestamp } from "../../../model/time.ts";
import type { Action } from "../actions.ts";
import { createContainerMatcher } from "../dirty.ts";
import { isRunning, type Slot } from "../slots.ts";
import { endedByItself, specVersionOf } from "../task-queries.ts";
import { completePausedUpdate, isPausedByFailure, isRollback } from "../update-status.ts";
import { assessSlots } from "./outcome.ts";
import { isRollbackPending, mayReturnToPrevious } from "./return-to-previous.ts";
import { earliestOldProofMs, slotHealthOf } from "./slot-health.ts";

/** Ends a pause after a failure, once the tasks show which of its two revisions can run. */
export function planRecovery(service: Service, slots: readonly Slot[], nowMs: number): Action[] {
  if (!isPausedByFailure(service) || awaitsFallback(service)) return [];
  const { isSettled, isServing, nextProofMs } = assessSlots(service, slots, nowMs);
  if (isSettled && !service.outage) return [completePausedUpdate(service, nowMs)];
  // An update whose old revision serves stays paused: whether to try the new one again is the user's decision.
  const mayBeReplaced = isRollback(service) && !isServing && mayReturnToPrevious(service);
  const isPrevious = createContainerMatcher(service.previousSpec);
  const previousSlots = mayBeReplaced ? slots.filter(({ dirty }) => dirty.some(isPrevious)) : [];
  const previousProofMs = earliestOldProofMs(service, previousSlots, nowMs);
  if (previousProofMs <= nowMs) return [decideRollback(service, nowMs)];
  const atMs = Math.min(nextProofMs, previousProofMs);
  return Number.isFinite(atMs) ? [{ kind: "wakeAt", atMs }] : [];
}

/** Pauses an abandoned rollback again once its service is in a crash loop, so that both revisions get their turns. */
export function planRenewedPause(
  service: Service,
  slots: readonly Slot[],
  nowMs: number,
): Action[] {
  if (service.updateStatus?.state !== "ROLLBACK_COMPLETED" || !isRollbackPending(service))
    return [];
  if (slots.some(isRunning)) return [];
  const healthOf = slotHealthOf(service, nowMs);
  const failing = slots.find((slot) => {
    const { state, failures } = healthOf(slot);
    return state === "failing" && failures > 1;
  });
  const task = failing?.tasks.findLast(endedByItself);
  if (task === undefined) return [];
  const status = {
    ...updateState("ROLLBACK_PAUSED", { kind: "task-failed", taskId: task.id, detail: "" }),
    startedAt: toTimestamp(nowMs),
    completedAt: null,
  };
  return [
    { kind: "setUpdateStatus", serviceId: service.id, specVersion: specVersionOf(service), status },
  ];
}

/**
 * Decides a paused rollback once its previous spec works again, which suggests that the cause of the failures is gone. A
 * requested rollback is retried, and an automatic one is abandoned. If it was abandoned before, the previous spec is its
 * original target, and is restored.
 */
function decideRollback(service: Service, nowMs: number): Action {
  const { cause } = currentRevisionOf(service);
  const taskId = updateReasonOf(service)?.taskId ?? "";
  const isAbandoned = cause === "CAUSE_AUTOMATIC_ROLLBACK";
  const reason = isAbandoned
    ? ({ kind: "rollback-failed", taskId, detail: "" } as const)
    : userRequestReason;
  const isRetried = !isAbandoned && cause !== "CAUSE_ABANDONED_ROLLBACK";
  const rollback = isRetried
    ? service.updateStatus?.rollback
    : rollbackSettings(service.spec, service.previousSpec);
  return {
    kind: isRetried ? "retryRollback" : "rollBack",
    serviceId: service.id,
    specVersion: specVersionOf(service),
    status: {
      ...updateState("ROLLBACK_STARTED", reason),
      startedAt: toTimestamp(nowMs),
      completedAt: null,
      ...(rollback && { rollback }),
    },
  };
}
