import type { Mount } from "../../../gen/skep/Mount.ts";
import type { Volume } from "../../../gen/skep/Volume.ts";
import { databaseOf } from "../../../model/database.ts";
import type { TaskStorageSpec } from "../../../model/handover/storages.ts";
import { hostMountsOf, type SlotStorageSpec } from "../../../model/host-paths/host-mounts.ts";
import { targetOf } from "../../../model/mounts/managed-paths.ts";

/** The existing database services that write to the volume. */
export function databasesOf({ users }: Volume): string[] {
  const writers = users.filter((user) => user.isCurrent && user.isDatabase && !user.isReadOnly);
  return [...new Set(writers.map(({ service }) => service))];
}

/**
 * The mounts in which a database keeps its data. If neither they nor its engine are known, as for a service that is only
 * labelled as a database, all writable mounts count. Empty for any other task.
 */
export function databaseMountsOf({ spec }: TaskStorageSpec): Mount[] {
  const { isDatabase, engine, dataMounts } = databaseOf({ task: spec });
  const mounts = isDatabase ? (spec?.container?.mounts ?? []) : [];
  const isUnknown = engine === "" && dataMounts.length === 0;
  return mounts.filter(
    (mount) => !mount.readOnly && (isUnknown || dataMounts.includes(targetOf(mount))),
  );
}

/** The host paths in which a database keeps its data, whether or not they exist yet. Skep never backs them up. */
export function databaseHostPathsOf(task: SlotStorageSpec): string[] {
  const mounts = databaseMountsOf(task);
  if (mounts.length === 0) return [];
  return hostMountsOf(task, []).flatMap(({ mount, path }) => (mounts.includes(mount) ? path : []));
}
