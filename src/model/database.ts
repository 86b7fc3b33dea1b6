import {
  classifyDatabase,
  databaseLabel,
  databaseLabelIn,
  haveSameDatabaseInputs,
  notADatabase,
} from "../api/syntax/database.ts";
import type { DatabaseClassification } from "../api/syntax/database-classification.ts";
import type { ServiceSpec } from "../gen/skep/ServiceSpec.ts";
import { invalid } from "./common-checks.ts";
import { databaseTraitsOf } from "./database-traits.ts";

/** The classification that the spec got when it was accepted. */
export function databaseOf(spec: Pick<ServiceSpec, "task"> | null): DatabaseClassification {
  return spec?.task?.database ?? notADatabase;
}

export function isDatabase(spec: ServiceSpec | null): boolean {
  return databaseOf(spec).isDatabase;
}

/**
 * Records the classification of a requested spec, in place of any that it has. It keeps that of the first of the
 * `accepted` specs with the same inputs, so a version of Skep with other heuristics does not reclassify a service.
 */
export function withDatabaseClassification(
  spec: ServiceSpec,
  ...accepted: readonly (ServiceSpec | null | undefined)[]
): ServiceSpec {
  if (!spec.task) return spec;
  const traits = databaseTraitsOf(spec);
  const same = accepted.find(
    (other) => other && haveSameDatabaseInputs(traits, databaseTraitsOf(other)),
  );
  const database = same ? databaseOf(same) : classifyDatabase(traits);
  return { ...spec, task: { ...spec.task, database, _database: "database" } };
}

/** Throws INVALID_ARGUMENT for a value other than "true" and "false". */
export function checkDatabaseLabel({ annotations, task }: ServiceSpec): void {
  for (const value of [annotations?.labels, task?.container?.labels].map(databaseLabelIn)) {
    if (value !== undefined && value !== "true" && value !== "false")
      throw invalid(`value "${value}" (label ${databaseLabel})`, "use true or false");
  }
}
