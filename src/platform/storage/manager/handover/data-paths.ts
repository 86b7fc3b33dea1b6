import { posix } from "node:path";
import { defaultDirectoryOf } from "../../../../api/syntax/database-directory.ts";
import { shortReference } from "../../../../api/syntax/image-reference.ts";
import { isWithin } from "../../../../api/syntax/storage-path.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import { databaseOf, isDatabase } from "../../../../model/database.ts";
import { databaseTraitsOf } from "../../../../model/database-traits.ts";
import type { DataRecord } from "../../../../model/managed/records.ts";
import { managedFilesOf } from "../../../../model/mounts/managed-paths.ts";
import type { SlotEdit } from "./slot-edits.ts";

/** Where a service looks for the same data before and after an edit, as paths in its containers. */
export interface DataPaths {
  readonly before: string;
  /** Undefined if the service may look in any of its mounts. */
  readonly after: string | undefined;
}

/** The one usual mount that is known to be a data directory itself. Others may only contain it. */
const postgresDirectory = "/var/lib/postgresql/data";

/** The data directory, if the service is a database before and after the edit, and `record` backs that directory. */
export function databasePathsOf(
  { old, spec, before }: SlotEdit,
  record: DataRecord,
): DataPaths | undefined {
  if (!isDatabase(old.spec) || !isDatabase(spec)) return undefined;
  const [from, to] = [databaseOf(old.spec), databaseOf(spec)];
  const isImageVolume = from.usesAnonymousVolume && isAnonymous(old.spec, record);
  const isDirectory = from.directory !== "" && recordAt(before, from.directory) === record;
  if (!isDirectory && !isImageVolume) return undefined;
  const directory = isDirectory ? from.directory : record.path;
  if (from.isDirectoryExplicit && to.isDirectoryExplicit)
    return { before: directory, after: isDirectory ? to.directory : directory };
  if (!from.isDirectoryExplicit && !to.isDirectoryExplicit) {
    // A start script usually leaves the server at its image's default.
    const [was, is] = [old.spec, spec].map(
      (version) => version && defaultDirectoryOf(databaseTraitsOf(version), to.engine),
    );
    if (was && is && was !== is && isWithin(was, record.path)) return { before: was, after: is };
    // Only the image decides, and another image may have another directory.
    return { before: directory, after: isSameImage(old.spec, spec) ? directory : undefined };
  }
  // A setting comes or goes, and may only spell out the image's default.
  if (record.path === postgresDirectory)
    return { before: directory, after: to.directory || record.path };
  const leavesMount = to.isDirectoryExplicit && !isWithin(to.directory, record.path);
  return { before: directory, after: leavesMount ? to.directory : undefined };
}

/** The innermost record that contains the path. */
export function recordAt(records: readonly DataRecord[], path: string): DataRecord | undefined {
  return records
    .filter((record) => isWithin(path, record.path))
    .sort((a, b) => b.path.length - a.path.length)[0];
}

/** The part of a record that is at `path` in the container. */
export function narrowedTo(record: DataRecord, path: string): DataRecord {
  const below = (storage: string) => posix.join(storage, posix.relative(record.path, path), ".");
  const { source, location } = record;
  return { ...record, path, source: below(source), ...(location && { location: below(location) }) };
}

/** Whether the record is that of an anonymous volume. No mount names its storage. */
export function isAnonymous(spec: ServiceSpec | null, { path, location }: DataRecord): boolean {
  return location === undefined && !managedFilesOf(spec?.task ?? null).includes(path);
}

/** Whether the images differ at most in their versions. */
function isSameImage(a: ServiceSpec | null, b: ServiceSpec): boolean {
  const [first, second] = [a, b].map((spec) =>
    shortReference(spec?.task?.container?.image ?? "").replace(/(:[^/@]*)?(@.*)?$/, ""),
  );
  return first === second;
}
