import { must } from "../../base/assert.ts";
import { failedPrecondition } from "../../base/errors.ts";
import type { Revision } from "../../gen/skep/Revision.ts";
import type { RevisionHistory } from "../../gen/skep/RevisionHistory.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import { nameOf } from "../object-name.ts";
import { sameRevision, sameRuntimeSpec } from "./same-specs.ts";

export function revisionHistoryOf(service: Service): RevisionHistory {
  return must(service.revisionHistory, "the service's revisions");
}

export function currentRevisionOf(service: Service): Revision {
  return must(revisionHistoryOf(service).revisions.at(-1), "the current revision");
}

/** Whether the rollout of the service's current revision has completed. */
export function isRolledOut(service: Service): boolean {
  return currentRevisionOf(service).outcome === "REVISION_COMPLETED";
}

/**
 * The revisions with their specs, oldest first. The previous revision may have its spec only in `previousSpec`. Any other
 * revision without a spec is omitted.
 */
export function revisionsWithSpecs(service: Service): Revision[] {
  const { revisions, previous } = revisionHistoryOf(service);
  return revisions.flatMap((revision) => {
    const asPrevious = revision.number === previous ? service.previousSpec : null;
    const spec = revision === revisions.at(-1) ? service.spec : (revision.spec ?? asPrevious);
    return spec ? { ...revision, spec } : [];
  });
}

/** The service without the specs of its earlier revisions, which most responses do not need. */
export function withoutRevisionSpecs(service: Service): Service {
  const history = revisionHistoryOf(service);
  const revisions = history.revisions.map((revision) => ({ ...revision, spec: null }));
  return { ...service, revisionHistory: { ...history, revisions } };
}

/** The spec that a rollback restores. Null if there is none, or if an earlier rollback has restored it already. */
export function rollbackTargetOf(service: Service): ServiceSpec | null {
  const { target, previous } = revisionHistoryOf(service);
  return target === previous ? service.previousSpec : null;
}

/** The spec that a rollback results in, which may be the current one. Null if a rollback is refused. */
export function specAfterRollback(service: Service): ServiceSpec | null {
  return rollbackTargetOf(service) ?? (revisionHistoryOf(service).target > 0 ? service.spec : null);
}

/** The spec to rely on: the rollback target while an update has not completed, and otherwise the current spec. */
export function stableSpecOf(service: Service): ServiceSpec | null {
  const { number, cause, outcome } = currentRevisionOf(service);
  const isOwnTarget = revisionHistoryOf(service).target === number;
  const isRestored = cause !== "CAUSE_UPDATE" || service.updateStatus?.state.startsWith("ROLLBACK");
  const isStable = isRestored || isOwnTarget || outcome === "REVISION_COMPLETED";
  return isStable ? service.spec : specAfterRollback(service);
}

/** The spec of a revision, with the present replica count. Throws FAILED_PRECONDITION if it is not retained. */
export function specOfRevision(service: Service, number: number): ServiceSpec {
  const revisions = revisionsWithSpecs(service);
  const spec = revisions.find((revision) => revision.number === number)?.spec;
  if (spec) return { ...spec, replicated: service.spec?.replicated ?? null };
  const numbers = revisions.map((revision) => revision.number).join(", ");
  throw failedPrecondition(
    `service ${nameOf(service)} has no revision ${number}; choose one of ${numbers}`,
  );
}

/** The service as the orchestrator would see it with `spec`, to predict which tasks stay. It must not be stored. */
export function withPreviewedSpec(service: Service, spec: ServiceSpec): Service {
  const revisionHistory = {
    ...revisionHistoryOf(service),
    isRestart: sameRevision(service.spec, spec),
    changedContainer: !sameRuntimeSpec(service.spec?.task, spec.task),
  };
  // No task has this spec version, which forces a comparison by spec content.
  const specVersion = { index: Number.MAX_SAFE_INTEGER };
  return {
    ...service,
    spec,
    specVersion,
    previousSpec: service.spec,
    revisionHistory,
    lastRun: null,
  };
}
