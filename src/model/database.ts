import {
  classifyDatabase,
  databaseLabel,
  databaseLabelIn,
  haveSameDatabaseInputs,
  notADatabase,
} from "../api/syntax/database.ts";
import { programOf } from "../api/syntax/image-program.ts";
import type { ImageTraits } from "../api/syntax/image-traits.ts";
import type { ClassifiedImage } from "../gen/skep/ClassifiedImage.ts";
import type { DatabaseClassification } from "../gen/skep/DatabaseClassification.ts";
import type { ServiceSpec } from "../gen/skep/ServiceSpec.ts";
import { invalid } from "./common-checks.ts";
import { type ClassifiableSpec, databaseTraitsOf } from "./database-traits.ts";
import { persistentPathsOf } from "./mounts/persistent-paths.ts";

const unknownImage = {
  traits: null,
  isInspected: false,
  isBuilt: false,
  assumedVolumes: [],
  persistentPaths: [],
};

/** The classification that the spec got when it was accepted, or when its image became known. */
export function databaseOf(spec: Pick<ServiceSpec, "task"> | null): DatabaseClassification {
  return spec?.task?.database ?? notADatabase;
}

export function isDatabase(spec: ServiceSpec | null): boolean {
  return databaseOf(spec).isDatabase;
}

/** Whether the spec's classification has yet to take its image's configuration into account. */
export function lacksImageTraits({ task }: Pick<ServiceSpec, "task">): boolean {
  return (
    Boolean(task?.container) && imageRecordOf({ task }, imageOf({ task }))?.isInspected !== true
  );
}

/** Adds facts about the spec's image to its record, for the next `withDatabaseClassification`. */
export function withImageFacts<S extends ClassifiableSpec>(
  spec: S,
  facts: Partial<Pick<ClassifiedImage, "isBuilt" | "assumedVolumes" | "traits" | "isInspected">>,
): S {
  const reference = imageOf(spec);
  const image = { ...unknownImage, reference, ...imageRecordOf(spec, reference), ...facts };
  return withRecord(spec, databaseOf(spec), image);
}

/** Classifies the spec again, now that its image's configuration is known. */
export function withImageTraits<S extends ClassifiableSpec>(spec: S, traits: ImageTraits): S {
  return withDatabaseClassification(withImageFacts(spec, { traits, isInspected: true }));
}

/**
 * Records the classification of a requested spec, in place of any that it has. It keeps that of the first of the
 * `accepted` specs with the same inputs, so a version of Skep with other heuristics does not reclassify a service.
 * Facts about the image come from the spec's own record, and from the accepted specs with that image.
 */
export function withDatabaseClassification<S extends ClassifiableSpec>(
  spec: S,
  ...accepted: readonly (ClassifiableSpec | null | undefined)[]
): S {
  const records = [spec, ...accepted].flatMap((one) => imageRecordOf(one, imageOf(spec)) ?? []);
  const best = records.find(({ isInspected }) => isInspected) ?? records[0];
  const traitsOfImage = best?.traits ?? traitsOfOtherVersion(spec, accepted);
  const image = (best ?? traitsOfImage) && {
    ...unknownImage,
    ...best,
    reference: imageOf(spec),
    traits: traitsOfImage ?? null,
    isBuilt: records.some(({ isBuilt }) => isBuilt),
    assumedVolumes: [...new Set(records.flatMap(({ assumedVolumes }) => assumedVolumes))],
  };
  const traits = databaseTraitsOf(withRecord(spec, notADatabase, image));
  const same = accepted.find(
    (other) => other && haveSameDatabaseInputs(traits, databaseTraitsOf(other)),
  );
  const database = same ? databaseOf(same) : classifyDatabase(traits);
  const persistentPaths = image ? persistentPathsOf(spec.task, traits, database, image) : [];
  // Most images have no bearing on data, and their tasks are stored without a record. After one that had, the record
  // proves that a VOLUME is gone.
  const isRelevant =
    database.isDatabase ||
    persistentPaths.length > 0 ||
    image?.isBuilt ||
    [image, ...accepted.map((other) => databaseOf(other ?? null).image)].some(
      (record) => record?.traits?.volumes.length || record?.persistentPaths.length,
    );
  return withRecord(
    spec,
    database,
    image && isRelevant ? { ...image, persistentPaths } : undefined,
  );
}

/** Throws INVALID_ARGUMENT for a value other than "true" and "false". */
export function checkDatabaseLabel({ annotations, task }: ServiceSpec): void {
  for (const value of [annotations?.labels, task?.container?.labels].map(databaseLabelIn)) {
    if (value !== undefined && value !== "true" && value !== "false")
      throw invalid(`value "${value}" (label ${databaseLabel})`, "use true or false");
  }
}

function imageOf({ task }: Pick<ServiceSpec, "task">): string {
  return task?.container?.image ?? "";
}

function imageRecordOf(
  spec: Pick<ServiceSpec, "task"> | null | undefined,
  reference: string,
): ClassifiedImage | undefined {
  const record = spec?.task?.database?.image;
  return record?.reference === reference ? record : undefined;
}

// Until an image can be inspected, another version of it is the best evidence.
function traitsOfOtherVersion(
  spec: ClassifiableSpec,
  accepted: readonly (ClassifiableSpec | null | undefined)[],
): ImageTraits | undefined {
  const name = programOf(imageOf(spec), "");
  return accepted.flatMap((other) =>
    other && programOf(imageOf(other), "") === name ? (databaseOf(other).image?.traits ?? []) : [],
  )[0];
}

function withRecord<S extends ClassifiableSpec>(
  spec: S,
  classification: DatabaseClassification,
  image: ClassifiedImage | undefined,
): S {
  if (!spec.task) return spec;
  const { image: _previous, _image, ...fields } = classification;
  const database = image ? { ...fields, image, _image: "image" as const } : fields;
  return { ...spec, task: { ...spec.task, database, _database: "database" } };
}

/** The value of the label that declares whether the service is a database. The service's wins over the container's. */
export function databaseLabelOf(spec: ServiceSpec | null | undefined): string | undefined {
  return databaseLabelIn({ ...spec?.task?.container?.labels, ...spec?.annotations?.labels });
}
