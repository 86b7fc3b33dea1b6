import { must } from "../../base/assert.ts";
import { ClusterError, failedPrecondition } from "../../base/errors.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import type { UpdateServiceRequest } from "../../gen/skep/UpdateServiceRequest.ts";
import { nameOf } from "../../model/object-name.ts";
import { withDatabaseImageOf } from "../../model/specs/database-image.ts";
import {
  revisionHistoryOf,
  specAfterRollback,
  specOfRevision,
} from "../../model/specs/revisions.ts";
import { sameRevision } from "../../model/specs/same-specs.ts";
import type { AdjustedSpec } from "./admission.ts";

type Request = Pick<UpdateServiceRequest, "rollbackTo" | "authorizedTarget">;

/**
 * The spec that `service rollback` restores, with the number of its revision and warnings. Throws FAILED_PRECONDITION if
 * there is none.
 */
export function rollbackSpecOf(
  service: Service,
  { rollbackTo = 0, authorizedTarget }: Request = {},
  adjust = (spec: ServiceSpec): AdjustedSpec => ({ spec, warnings: [] }),
): AdjustedSpec & { readonly restores: number } {
  const [name, current] = [nameOf(service), must(service.spec, "the service's spec")];
  const restores = rollbackTo || revisionHistoryOf(service).target;
  if (authorizedTarget !== undefined && authorizedTarget !== restores)
    throw new ClusterError("OUT_OF_DATE", "update out of sequence");
  const { spec, warnings } = adjust(
    rollbackTo > 0 ? specOfRevision(service, rollbackTo) : defaultTargetOf(service),
  );
  if (sameRevision(spec, current) && spec.replicated?.replicas === current.replicated?.replicas)
    return {
      spec: current,
      restores,
      warnings:
        warnings.length > 0
          ? [...warnings, `nothing else of service ${name} changes`]
          : [unchangedWarning(service, rollbackTo)],
    };
  // `withDatabaseImageOf` returns a new spec only if going back would downgrade a database's image.
  const isDowngrade = withDatabaseImageOf(spec, current) !== spec;
  const warning = `service ${name} is a database, and the restored image may not read what the present one has written`;
  return { spec, restores, warnings: isDowngrade ? [...warnings, warning] : warnings };
}

function defaultTargetOf(service: Service): ServiceSpec {
  const [name, spec] = [nameOf(service), specAfterRollback(service)];
  if (spec !== null) return spec;
  throw failedPrecondition(
    service.previousSpec === null
      ? `service ${name} does not have a previous spec to roll back to`
      : `service ${name} has no earlier version that worked; ${choiceAdvice(name)}`,
  );
}

function unchangedWarning(service: Service, rollbackTo: number): string {
  const [name, { revisions, target }] = [nameOf(service), revisionHistoryOf(service)];
  const isPaused = service.updateStatus?.state.endsWith("PAUSED");
  const effect = isPaused ? "tries that version again" : "stays at that version";
  if (rollbackTo > 0)
    return `service ${name} already has the spec of revision ${rollbackTo}, and ${effect}`;
  const wasRolledBack = revisions.at(-1)?.cause !== "CAUSE_UPDATE";
  const state = wasRolledBack
    ? "was already rolled back"
    : `already has the spec of revision ${target}`;
  const advice = revisions.length > 1 ? `; ${choiceAdvice(name)}` : "";
  return `service ${name} ${state}, and ${effect}${advice}`;
}

function choiceAdvice(name: string): string {
  return `to choose a revision for --to, run \`skep service history ${name}\``;
}
