import { must } from "../../../base/assert.ts";
import type { Revision } from "../../../gen/skep/Revision.ts";
import type { RevisionHistory } from "../../../gen/skep/RevisionHistory.ts";
import type { Scaling } from "../../../gen/skep/Scaling.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import { isJob } from "../../../model/service-mode.ts";
import { sameRevision } from "../../../model/specs/same-specs.ts";
import { specHistoryOf } from "../../../model/specs/spec-history.ts";

/** How many revisions a service retains, the current one included. */
const revisionsMax = 10;

/**
 * Stores `history` in the service, chooses the rollback target from it, and sets `previousSpec` accordingly. This is the
 * only place where the target is chosen. All earlier revisions in `history` must have their specs.
 */
export function withHistory(service: Service, history: RevisionHistory): Service {
  const spec = must(service.spec, "the service's spec");
  const current = must(history.revisions.at(-1), "the current revision");
  const scaling = scalingToUndo(history);
  const target = scaling ? current : chooseTarget(spec, history);
  const isOtherSpec = target && target !== current && !sameRevision(target.spec, spec);
  const previous =
    scaling || isOtherSpec ? (target ?? current) : (history.revisions.at(-2) ?? current);
  const revisionHistory = {
    ...history,
    revisions: withoutOldest(history.revisions, target),
    target: target?.number ?? 0,
    previous: previous.number,
  };
  const replicas = scaling ? scaling.from : replicasScaledSince(previous, history);
  // With only one revision, the previous spec is the one that the last write has replaced.
  const isOnly = previous === current && !scaling;
  const previousSpec = previous.spec ?? (isOnly ? service.previousSpec : null) ?? spec;
  return {
    ...service,
    previousSpec:
      replicas === undefined ? previousSpec : { ...previousSpec, replicated: { replicas } },
    previousSpecVersion: previous === current ? service.previousSpecVersion : previous.specVersion,
    revisionHistory,
    specHistory: specHistoryOf(service),
  };
}

/** The scaling that a rollback undoes instead of a revision: the last change, if it has worked or is the only one. */
function scalingToUndo({ revisions, lastScaling }: RevisionHistory): Scaling | undefined {
  const current = revisions.at(-1);
  if (!lastScaling || lastScaling.revision !== current?.number) return undefined;
  const hasWorked =
    current.outcome === "REVISION_COMPLETED" && lastScaling.outcome !== "REVISION_FAILED";
  return hasWorked || revisions.length === 1 ? lastScaling : undefined;
}

/** The revision that a rollback restores. It is the current one if there is nothing to undo. */
function chooseTarget(spec: ServiceSpec, { revisions }: RevisionHistory): Revision | undefined {
  const current = must(revisions.at(-1), "the current revision");
  // After an abandoned rollback, the next rollback tries the same target again.
  const isAbandoned = current.cause === "CAUSE_ABANDONED_ROLLBACK";
  // A revision that was left failing is excluded only until the next update, so a second rollback cannot bring it back.
  const lastUpdate = revisions.findLast(({ cause }) => cause === "CAUSE_UPDATE")?.number ?? 0;
  const isExcluded = (other: Revision) =>
    (other.leftFailing && other.number >= lastUpdate) ||
    (isAbandoned && sameRevision(other.spec, spec));
  const candidates = revisions
    .slice(0, -1)
    // A rollback that was superseded before it could finish stands for the revision that it was restoring.
    .map((other) => (other.outcome === "REVISION_OPEN" && restoredBy(other, revisions)) || other)
    .filter((other) => !isExcluded(other));
  const isUndoOfRelease = current.release > 0 && current.release === revisions.at(-2)?.release;
  const earlier =
    candidates.findLast(({ outcome }) => outcome === "REVISION_COMPLETED") ??
    candidates.findLast(({ outcome }) => outcome === "REVISION_OPEN") ??
    // Running a job again is useful even if it has never succeeded.
    (isJob({ spec }) && !isUndoOfRelease ? revisions.at(-2) : undefined);
  const hasNothingToUndo = revisions.length === 1 || current.cause !== "CAUSE_UPDATE";
  return earlier ?? (hasNothingToUndo ? current : undefined);
}

function restoredBy({ restores }: Revision, revisions: readonly Revision[]): Revision | undefined {
  return revisions.find(({ number }) => number === restores);
}

// A rollback keeps the count of a scaling that came after its target, except a count of 0.
function replicasScaledSince(revision: Revision, { lastScaling }: RevisionHistory) {
  if (!lastScaling || lastScaling.revision <= revision.number) return undefined;
  return lastScaling.to || lastScaling.from;
}

// The target is retained however many revisions have failed since. So is the newest completed revision, which an
// abandoned rollback keeps from being the target for a while.
function withoutOldest(revisions: Revision[], target: Revision | undefined): Revision[] {
  const completed = revisions.findLast(({ outcome }) => outcome === "REVISION_COMPLETED");
  const surplus = revisions
    .filter((revision) => revision !== target && revision !== completed)
    .slice(0, Math.max(0, revisions.length - revisionsMax));
  return revisions.filter((revision) => !surplus.includes(revision));
}
