import { isDeepStrictEqual } from "node:util";
import type { Clock } from "../../../../../base/clock.ts";
import type { Logger } from "../../../../../base/log.ts";
import type { Restic } from "../../../../../base/restic/restic.ts";
import type { RepositoryAccess } from "../../../../../gen/skep/RepositoryAccess.ts";
import type { RepositoryStatus } from "../../../../../gen/skep/RepositoryStatus.ts";
import type { Volume } from "../../../../../gen/skep/Volume.ts";
import type { VolumeBackups } from "../../../../../gen/skep/VolumeBackups.ts";
import type { Store } from "../../../../../store/store.ts";
import type { StoreView, Transaction } from "../../../../../store/store-view.ts";

export interface HealthDeps {
  readonly store: Store;
  readonly restic: Pick<Restic, "snapshots" | "forget" | "maintenance">;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Work on one repository. */
export interface HealthJob extends HealthDeps {
  readonly access: RepositoryAccess;
  /** The time on which the nodes agree. */
  readonly nowMs: () => number;
  /** Aborted when this manager no longer leads, or the setting of the repository changes. */
  readonly signal: AbortSignal;
}

/** Changes the store, unless it has another repository by now. */
export async function commit(job: HealthJob, change: (tx: Transaction) => void): Promise<void> {
  job.signal.throwIfAborted();
  await job.store.update((tx) => {
    if (tx.cluster()?.repository?.id === job.access.repositoryId) change(tx);
  });
}

export function statusOf(view: StoreView): RepositoryStatus | undefined {
  return view.cluster()?.repository?.status ?? undefined;
}

export function writeStatus(tx: Transaction, change: Partial<RepositoryStatus>): void {
  const cluster = tx.cluster();
  if (!cluster?.repository?.status) return;
  const status = { ...cluster.repository.status, ...change };
  if (isDeepStrictEqual(status, { ...cluster.repository.status })) return;
  tx.update("cluster", { ...cluster, repository: { ...cluster.repository, status } });
}

/** `next` returns what it is given for the volumes that stay as they are. */
export function writeBackups(
  tx: Transaction,
  next: (backups: VolumeBackups, volume: Volume) => VolumeBackups,
): void {
  for (const volume of [...tx.all("volume")]) {
    const backups = volume.backups && next(volume.backups, volume);
    if (backups !== volume.backups) tx.update("volume", { ...volume, backups });
  }
}

/** Lets the swarm and its images be saved again at once. */
export function saveSwarmAgain(tx: Transaction): void {
  writeStatus(tx, { losses: (statusOf(tx)?.losses ?? 0) + 1 });
  const cluster = tx.cluster();
  if (!cluster?.repository) return;
  const repository = { ...cluster.repository, requests: cluster.repository.requests + 1 };
  tx.update("cluster", { ...cluster, repository });
}
