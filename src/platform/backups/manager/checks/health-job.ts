import { isDeepStrictEqual } from "node:util";
import type { Clock } from "../../../../base/clock.ts";
import type { Logger } from "../../../../base/log.ts";
import type { RepositoryAccess } from "../../../../gen/skep/RepositoryAccess.ts";
import type { RepositoryStatus } from "../../../../gen/skep/RepositoryStatus.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import type { VolumeBackups } from "../../../../gen/skep/VolumeBackups.ts";
import type { Store } from "../../../../store/store.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import type { Restic } from "../../restic/restic.ts";

export interface HealthDeps {
  readonly store: Store;
  readonly restic: Pick<Restic, "snapshots" | "forget" | "maintenance">;
  readonly clock: Clock;
  readonly log: Logger;
}

/** The context of one scan or check of the backup repository. */
export interface HealthJob extends HealthDeps {
  readonly access: RepositoryAccess;
  /** The current time, corrected for this node's clock skew. */
  readonly nowMs: () => number;
  /** Aborted when this manager loses leadership, or the repository settings change. */
  readonly signal: AbortSignal;
}

/** Updates the store, unless the cluster has switched to a different repository in the meantime. */
export async function commit(job: HealthJob, change: (tx: Transaction) => void): Promise<void> {
  job.signal.throwIfAborted();
  await job.store.update((tx) => {
    if (tx.cluster()?.repository?.id === job.access.repositoryId) change(tx);
  });
}

export function repositoryStatusOf(view: StoreView): RepositoryStatus | undefined {
  return view.cluster()?.repository?.status ?? undefined;
}

export function writeStatus(tx: Transaction, change: Partial<RepositoryStatus>): void {
  const cluster = tx.cluster();
  if (!cluster?.repository?.status) return;
  const status = { ...cluster.repository.status, ...change };
  if (isDeepStrictEqual(status, { ...cluster.repository.status })) return;
  tx.update("cluster", { ...cluster, repository: { ...cluster.repository, status } });
}

/** Updates the backup state of all volumes. `next` returns its first argument to leave a volume unchanged. */
export function writeBackups(
  tx: Transaction,
  next: (backups: VolumeBackups, volume: Volume) => VolumeBackups,
): void {
  for (const volume of [...tx.all("volume")]) {
    const backups = volume.backups && next(volume.backups, volume);
    if (backups !== volume.backups) tx.update("volume", { ...volume, backups });
  }
}

/** Records a data loss, and requests an immediate backup of the cluster state and its images. */
export function requestClusterBackup(tx: Transaction): void {
  writeStatus(tx, { losses: (repositoryStatusOf(tx)?.losses ?? 0) + 1 });
  const cluster = tx.cluster();
  if (!cluster?.repository) return;
  const repository = { ...cluster.repository, requests: cluster.repository.requests + 1 };
  tx.update("cluster", { ...cluster, repository });
}
