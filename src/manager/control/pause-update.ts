import { failedPrecondition } from "../../base/errors.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { UpdateStatus } from "../../gen/skep/UpdateStatus.ts";
import { updateReasonOf, updateState, userRequestReason } from "../../model/reasons.ts";
import { currentRevisionOf } from "../../model/specs/revisions.ts";
import { specHistoryOf } from "../../model/specs/spec-history.ts";
import { toTimestamp } from "../../model/time.ts";
import { resolve } from "../common/resolve.ts";
import { hasHealed, isPaused, isRollback, isUpdating } from "../orchestrator/update-status.ts";
import type { ControlDeps, ControlMethods } from "./methods.ts";

/** The control method that pauses and resumes updates and rollbacks. */
export function pauseUpdateMethods({ store, clock }: ControlDeps) {
  return {
    async setUpdatePaused({ ref, paused }) {
      await store.update((tx) => {
        const service = resolve(tx, "service", ref);
        const updateStatus = nextUpdateStatus(service, paused, clock.now());
        if (updateStatus !== service.updateStatus)
          tx.update("service", { ...service, ...fieldsForRetry(service), updateStatus });
      });
      return {};
    },
  } satisfies Partial<ControlMethods>;
}

/** The status after a request to pause or resume. Throws FAILED_PRECONDITION without an unfinished update. */
export function nextUpdateStatus(service: Service, paused: boolean, nowMs: number): UpdateStatus {
  const status = paused ? service.updateStatus : withoutCanary(service.updateStatus);
  if (status === null || !(isUpdating(service) || isPaused(service))) {
    const name = service.spec?.annotations?.name ?? service.id;
    const kind = paused ? undefined : updateReasonOf(service)?.kind;
    if (kind === "rollback-failed")
      throw failedPrecondition(
        `the rollback of service ${name} was abandoned; to try it again, run \`skep service rollback ${name} --if-revision ${currentRevisionOf(service).number}\``,
      );
    // The pause has healed, which a script that resumes it cannot foresee.
    if (service.updateStatus && hasHealed(service)) return service.updateStatus;
    const missing = paused ? "update in progress to pause" : "paused update to resume";
    throw failedPrecondition(`service ${name} has no ${missing}`);
  }
  if (isPaused(service) === paused) return status;
  const [pausedState, activeState] = isRollback(service)
    ? (["ROLLBACK_PAUSED", "ROLLBACK_STARTED"] as const)
    : (["UPDATE_PAUSED", "UPDATING"] as const);
  if (paused) return { ...status, ...updateState(pausedState, userRequestReason) };
  // Failures are counted from `startedAt`. Reset it, or the failures that paused the update would pause it again.
  const wasPausedByUser = updateReasonOf(service)?.kind === "on-request";
  const startedAt = wasPausedByUser ? status.startedAt : toTimestamp(nowMs);
  // `_reason` is protobuf's presence marker for the optional field `reason`.
  const { reason: _previousReason, _reason, ...rest } = status;
  return { ...rest, ...updateState(activeState), startedAt };
}

/** Resuming an update also ends its canary phase. */
function withoutCanary(status: UpdateStatus | null): UpdateStatus | null {
  if (!status?.traffic || status.traffic.canaryEnded) return status;
  return { ...status, traffic: { ...status.traffic, canaryEnded: true } };
}

/**
 * When resuming after a task failure, bumps the spec version, so that the failed slots are retried as part of the
 * resumed update. The store replaces a null `specVersion` with the version of the write.
 */
function fieldsForRetry(service: Service): Partial<Service> {
  if (!isPaused(service) || updateReasonOf(service)?.kind !== "task-failed") return {};
  return { specVersion: null, specHistory: { ...specHistoryOf(service), followsFailure: true } };
}
