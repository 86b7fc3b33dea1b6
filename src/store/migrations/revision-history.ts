import type { Revision } from "../../gen/skep/Revision.ts";
import type { RevisionCause } from "../../gen/skep/RevisionCause.ts";
import type { RevisionHistory } from "../../gen/skep/RevisionHistory.ts";
import type { RevisionOutcome } from "../../gen/skep/RevisionOutcome.ts";
import type { Service } from "../../gen/skep/Service.ts";
import { updateReasonOf } from "../../model/reasons.ts";
import { newRevision } from "../../model/specs/new-revision.ts";
import { sameRevision, sameRuntimeSpec } from "../../model/specs/same-specs.ts";

// Versions up to 0.7.0 stored no revisions, only the current and the previous spec. Version 0.7.0 also stored whether
// these two have worked, in `specHistory`.

/** A history of one or two revisions, for a service that was stored without one. */
export function historyFromSpecs(service: Service): RevisionHistory {
  const { spec, previousSpec, meta } = service;
  const current = currentFromStatus(service);
  const changedContainer = !sameRuntimeSpec(previousSpec?.task, spec?.task);
  const history = { lastScaling: null, isRestart: false, changedContainer };
  const isRestored = current.cause !== "CAUSE_UPDATE";
  if (previousSpec === null)
    return { ...history, revisions: [current], target: isRestored ? 1 : 0, previous: 0 };
  const [outcome, isUsable] = [previousOutcomeOf(service), isPreviousSpecUsable(service)];
  if (sameRevision(previousSpec, spec)) {
    const only = outcome === "REVISION_COMPLETED" ? { ...current, outcome } : current;
    const [from, to] = [previousSpec.replicated?.replicas ?? 0, spec?.replicated?.replicas ?? 0];
    const lastScaling = from === to ? null : { revision: 1, from, to, outcome: only.outcome };
    const isRestart = !isRestored;
    const previous = isUsable ? 1 : 0;
    return { ...history, revisions: [only], lastScaling, target: 1, previous, isRestart };
  }
  // The revision's spec stays in `previousSpec` alone. Entries omit the specs that the leader's revisions have
  // (`revision-specs.ts`), so a manager of 0.8.0, which holds the service unconverted, would never get this one.
  const earlier = newRevision(1, {
    specVersion: service.previousSpecVersion,
    // The revision may be younger than the service, but its own time was not stored.
    createdAt: meta?.createdAt ?? null,
    outcome,
    leftFailing: !isUsable && outcome !== "REVISION_FAILED",
  });
  const targetWithout = isRestored ? 2 : 0;
  return {
    ...history,
    revisions: [earlier, { ...current, number: 2 }],
    target: isUsable ? 1 : targetWithout,
    previous: 1,
  };
}

/** False if the previous spec has failed, or was rolled back before its update had finished. */
function isPreviousSpecUsable({ specHistory }: Service): boolean {
  const outcome = specHistory?.previousOutcome;
  return outcome !== "SPEC_FAILED" && outcome !== "SPEC_UNFINISHED";
}

function currentFromStatus(service: Service): Revision {
  const { specHistory, updateStatus, meta } = service;
  return newRevision(1, {
    createdAt: specHistory?.since ?? updateStatus?.startedAt ?? meta?.createdAt ?? null,
    cause: causeOf(service),
    outcome: currentOutcomeOf(service),
  });
}

function causeOf(service: Service): RevisionCause {
  if (!service.updateStatus?.state.startsWith("ROLLBACK")) return "CAUSE_UPDATE";
  if (updateReasonOf(service)?.kind === "rollback-failed") return "CAUSE_ABANDONED_ROLLBACK";
  // An automatic rollback discarded the spec that it undid.
  return service.previousSpec === null ? "CAUSE_AUTOMATIC_ROLLBACK" : "CAUSE_ROLLBACK";
}

function currentOutcomeOf(service: Service): RevisionOutcome {
  const state = service.updateStatus?.state ?? "";
  const recorded = service.specHistory?.outcome;
  // A rollback's spec was recorded as stable before it had run.
  const isRollingBack = state === "ROLLBACK_STARTED" || state === "ROLLBACK_PAUSED";
  const isStable = recorded ? recorded === "SPEC_STABLE" : state.endsWith("COMPLETED");
  if (isStable && !isRollingBack) return "REVISION_COMPLETED";
  const isPausedByFailure =
    state.endsWith("PAUSED") && updateReasonOf(service)?.kind !== "on-request";
  return isPausedByFailure || recorded === "SPEC_FAILED" ? "REVISION_FAILED" : "REVISION_OPEN";
}

function previousOutcomeOf({ specHistory }: Service): RevisionOutcome {
  if (specHistory?.previousOutcome === "SPEC_STABLE") return "REVISION_COMPLETED";
  return specHistory?.previousOutcome === "SPEC_FAILED" ? "REVISION_FAILED" : "REVISION_OPEN";
}
