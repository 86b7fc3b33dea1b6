import {
  classifyDatabase,
  commandLineOf,
  type DatabaseTraits,
  dataDirectoriesOf,
  disablesPersistence,
} from "../database.ts";
import type { DatabaseClassification } from "../database-classification.ts";
import { isWithin } from "../storage-path.ts";

/**
 * How 0.7.0 treated a spec. Leaders up to that version record no classification, and drop that of a newer leader. The
 * service's next write records this result.
 *
 * This must never change, and a test compares it with the released build. Before you change what `classifyDatabase`
 * recognizes, copy its present rules here.
 */
export function unrecordedDatabaseOf(traits: DatabaseTraits): DatabaseClassification {
  // 0.7.0 took the directory from a variable only if it was on a writable volume or bind mount.
  const database = classifyDatabase({ ...traits, explicitPaths: [] });
  if (!database.isDatabase) return database;
  // To decide about anonymous volumes, it knew fewer options, and trusted PGDATA for every engine.
  const settings = [commandLineOf(traits), ...traits.env].join(" ");
  const path = /(?:--dir|--datadir|--dbpath|PGDATA)[= ](\/\S+)/.exec(settings)?.[1];
  const knownMounts = dataDirectoriesOf(traits);
  const hasExplicitMount = traits.explicitPaths.some(
    (target) => knownMounts.includes(target) || (path !== undefined && isWithin(path, target)),
  );
  return { ...database, usesAnonymousVolume: !hasExplicitMount && !disablesPersistence(traits) };
}
