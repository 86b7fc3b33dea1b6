import type { Service } from "../../gen/skep/Service.ts";
import type { SpecHistory } from "../../gen/skep/SpecHistory.ts";
import { updateReasonOf } from "../reasons.ts";
import { toTimestamp } from "../time.ts";

const emptyHistory: SpecHistory = {
  outcome: "SPEC_UNKNOWN",
  previousOutcome: "SPEC_UNKNOWN",
  since: null,
  followsFailure: false,
  fallback: null,
  scaledVersion: 0,
};

export function newSpecHistory(nowMs: number, fields: Partial<SpecHistory>): SpecHistory {
  return { ...emptyHistory, since: toTimestamp(nowMs), ...fields };
}

/** The recorded state of the rollout, or else an empty one. */
export function specHistoryOf({ specHistory, updateStatus, meta }: Service): SpecHistory {
  return (
    specHistory ?? { ...emptyHistory, since: updateStatus?.startedAt ?? meta?.createdAt ?? null }
  );
}

/** Whether a rollback has failed, and is about to be undone unless its tasks recover. */
export function awaitsFallback(service: Service): boolean {
  return (
    service.updateStatus?.state === "ROLLBACK_PAUSED" &&
    Boolean(service.specHistory?.fallback) &&
    updateReasonOf(service)?.kind !== "on-request"
  );
}

/** A version that increases whenever a user writes the spec, including by scaling. */
export function writtenVersionOf({ specVersion, specHistory }: Service): number {
  return Math.max(specVersion?.index ?? 0, specHistory?.scaledVersion ?? 0);
}
