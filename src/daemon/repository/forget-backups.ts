import { failedPrecondition } from "../../base/errors.ts";
import { repositoryAccess } from "../../platform/backups/manager/repository/access.ts";
import { noRepositoryError } from "../../platform/backups/manager/repository/no-repository.ts";
import type { VolumeBackup } from "../../platform/backups/model/backup-series.ts";
import { snapshotsToForget } from "../../platform/backups/model/expiry.ts";
import { requireComplete } from "../../platform/backups/restic/listing.ts";
import type { Restic } from "../../platform/backups/restic/restic.ts";
import type { SnapshotCache } from "../../platform/backups/restic/snapshot-cache.ts";
import { listVolumes } from "../../platform/storage/manager/volumes/list-volumes.ts";
import type { StoreView } from "../../store/store-view.ts";

interface ForgetDeps {
  readonly view: StoreView;
  readonly restic: Restic;
  readonly snapshotCache: SnapshotCache;
  readonly signal: AbortSignal;
}

/**
 * Deletes this swarm's backups of a removed volume, and returns their count. The leader's daily prune frees the space.
 */
export async function forgetBackups(
  volumeId: string,
  backups: readonly VolumeBackup[],
  { view, restic, snapshotCache, signal }: ForgetDeps,
): Promise<number> {
  const access = repositoryAccess(view);
  if (access === undefined) throw noRepositoryError();
  if (listVolumes(view, volumeId).some(({ state }) => state !== "removing")) {
    const message = `volume ${volumeId} still exists, so its backups stay: delete it first with "skep volume rm --cluster ${volumeId}"`;
    throw failedPrecondition(message);
  }
  const snapshots = requireComplete(await snapshotCache.list(restic, access, { signal }));
  // A backup is two snapshots with the same `pair` ID: its data and its completion marker.
  const pairs = new Set(backups.map(({ pair }) => pair));
  const ids = new Set(snapshotsToForget(snapshots, { host: access.host, volumeId, pairs }));
  await restic.forget(access, [...ids], { signal });
  return backups.filter(({ id }) => ids.has(id)).length;
}
