import type { Service } from "../../../gen/skep/Service.ts";
import { isDatabase } from "../../../model/database.ts";
import { writesToMounts } from "../../../model/defaults.ts";
import { withDatabaseImageOf } from "../../../model/specs/database-image.ts";
import { isRolledOut, revisionHistoryOf } from "../../../model/specs/revisions.ts";
import { sameRevision } from "../../../model/specs/same-specs.ts";

/**
 * Whether Skep may start the service's previous spec by itself, after tasks of the unfinished current revision have
 * started. These, or those of any revision in between, may have converted the data. A spec that writes data therefore
 * returns only if a rollback has just replaced it.
 */
export function mayReturnToPrevious(service: Service): boolean {
  const { revisions, previous, isRestart } = revisionHistoryOf(service);
  const [replaced, current] = [revisions.at(-2), revisions.at(-1)];
  if (!service.previousSpec || !replaced || previous === current?.number) return false;
  if (hasHandedOverData(service) || (isRolledOut(service) && !isRollbackPending(service)))
    return false;
  if (revisions.find(({ number }) => number === previous)?.hadBadResponses) return false;
  if (!previousWritesData(service)) return true;
  const replacedSpec =
    replaced.spec ?? (replaced.number === previous ? service.previousSpec : null);
  if (current?.cause === "CAUSE_UPDATE" || !sameRevision(replacedSpec, service.previousSpec))
    return false;
  if (current?.cause !== "CAUSE_ABANDONED_ROLLBACK") return true;
  // After an abandoned rollback, the previous spec is the older one. It is not started again if that would downgrade a
  // database, or once the user has written the service again.
  return (
    !isRestart && withDatabaseImageOf(service.previousSpec, service.spec) === service.previousSpec
  );
}

/**
 * Whether a requested rollback was abandoned, and is tried again if the revision that ran stops working. That is so
 * until the next write, and only without data.
 */
export function isRollbackPending(service: Service): boolean {
  if (!service.updateStatus?.state.startsWith("ROLLBACK")) return false;
  const { revisions, isRestart } = revisionHistoryOf(service);
  const [abandoned, current] = [revisions.at(-2), revisions.at(-1)];
  return (
    current?.cause === "CAUSE_ABANDONED_ROLLBACK" &&
    abandoned?.cause === "CAUSE_ROLLBACK" &&
    !isRestart &&
    !previousWritesData(service) &&
    sameRevision(abandoned.spec, service.previousSpec)
  );
}

/** Whether a task of the previous spec would write to data that a later spec may have converted. */
export function previousWritesData({ previousSpec, kept }: Service): boolean {
  return writesToMounts(previousSpec) || isDatabase(previousSpec) || Boolean(kept?.volumes.length);
}

/** Whether another service has taken over data that an earlier spec may write to. */
export function hasHandedOverData({ handover }: Service): boolean {
  return Boolean(handover?.yielded.length);
}
