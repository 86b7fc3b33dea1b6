import type { Service } from "../gen/skep/Service.ts";
import { isDatabase } from "./database.ts";
import { allowsSecondWriter, exclusiveFilesOf } from "./database-files.ts";
import { writerOf } from "./handover/storages.ts";
import { destinationMountAt } from "./mounts/managed-paths.ts";

/**
 * Pure: whether kept data forbids a task to start beside its predecessor. The user may ask for two writers, except
 * for a database, and while a new mount takes the data over.
 */
export function mustStopFirst({ spec, kept }: Pick<Service, "spec" | "kept">): boolean {
  if (exclusiveFilesOf(spec) !== undefined) return true;
  if (kept?.volumes.length && isDatabase(spec) && !allowsSecondWriter(spec)) return true;
  const isAsked = spec?.update?.order === "START_FIRST";
  return (
    kept?.volumes.some(
      ({ path }) => !isAsked || destinationMountAt({ ...writerOf(spec), slot: 1 }, path),
    ) ?? false
  );
}
