import { sleep } from "../../../../base/clock.ts";
import { errorMessage } from "../../../../base/errors.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { heldIn } from "../../../../manager/recovery/hold.ts";
import { confirmedMs } from "../../../../model/agreed-time.ts";
import { isRepositoryUnavailable } from "../../../../model/backups/repository-state.ts";
import { parseRetention } from "../../../../model/backups/retention.ts";
import { timestampMs, toTimestamp } from "../../../../model/time.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import {
  backupsAmong,
  hasOwnBackup,
  isInHistory,
  seriesOf,
  type VolumeBackup,
} from "../../model/backup-series.ts";
import { expiredSnapshotIds } from "../../model/expiry.ts";
import { lateRunsOf } from "../../model/late-backups.ts";
import { failedFor } from "../../restic/failure.ts";
import {
  type CompleteSnapshots,
  completeSnapshots,
  incompleteListingError,
  type SnapshotListing,
} from "../../restic/listing.ts";
import { SnapshotCache } from "../../restic/snapshot-cache.ts";
import { retentionRuleOf } from "../backup-command.ts";
import { backupPolicyOf } from "../backup-policy.ts";
import { reconcileWithListing, withoutBackoff } from "./compare.ts";
import {
  commit,
  type HealthJob,
  repositoryStatusOf,
  requestClusterBackup,
  writeBackups,
  writeStatus,
} from "./health-job.ts";

/** A failure is reported as a problem after this many attempts in a row. */
const attemptsMax = 3;
/** An upload can hold its lock for a long time, so a locked repository is only reported after this long. */
const lockedMsMax = 3_600_000;

type ListedBackups = readonly Pick<VolumeBackup, "id" | "timeMs">[];

/** Compares the store with the snapshots that the repository has, and removes those that have expired. */
export class RepositoryScan {
  #cache = new SnapshotCache();
  #cacheKey = "";
  #failedListings = 0;
  #failedRemovals = 0;

  /** Whether the last listing has failed or was incomplete. */
  get hasFailed(): boolean {
    return this.#failedListings > 0;
  }

  async run(job: HealthJob): Promise<void> {
    // A backup that finishes during the listing may be absent from it, so only check those that finished before.
    const view = job.store.view();
    const clusterSnapshotId = repositoryStatusOf(view)?.snapshotId ?? "";
    const volumes = [...view.all("volume")];
    const lastIds = new Map(volumes.map((volume) => [volume.id, lastIdOf(volume)]));
    const isUnchanged = (volume: Volume) => lastIds.get(volume.id) === lastIdOf(volume);
    const listing = await this.#list(job).catch((error) => this.#recordFailure(job, error));
    if (listing === undefined) return;
    const snapshots = completeSnapshots(listing);
    if (snapshots === undefined) return await this.#recordUnreadable(job, listing);
    this.#failedListings = 0;
    if (heldIn(view)) await recordOriginal(job, snapshots);
    const found = new Map<string, ListedBackups>();
    for (const volume of volumes.filter(({ backups }) => backups?.result)) {
      found.set(volume.id, backupsToCompare(snapshots, volume, job.access));
      await sleep(job.clock, 0, job.signal); // Yield to the event loop.
    }
    await commit(job, (tx) => {
      const { listError, unreadableSnapshots } = repositoryStatusOf(tx) ?? {};
      if (isRepositoryUnavailable(tx.cluster())) writeBackups(tx, withoutBackoff);
      if (listError || unreadableSnapshots)
        writeStatus(tx, { listError: "", isGone: false, unreadableSnapshots: 0 });
      // A running backup may have expired the last one already.
      writeBackups(tx, (backups, volume) =>
        isUnchanged(volume) && backups.run === null
          ? reconcileWithListing(backups, found.get(volume.id) ?? [])
          : backups,
      );
      const isClusterBackupLost =
        clusterSnapshotId !== "" && !snapshots.some(({ id }) => id.startsWith(clusterSnapshotId));
      if (!isClusterBackupLost || repositoryStatusOf(tx)?.snapshotId !== clusterSnapshotId) return;
      // Data may be gone too, so a check is due.
      writeStatus(tx, { backupAt: null, snapshotId: "", checkedAt: null });
      requestClusterBackup(tx);
    });
    await this.#expire(job, snapshots, isUnchanged);
  }

  async #list({ restic, access, store, signal }: HealthJob): Promise<SnapshotListing> {
    // After a loss, all snapshots are read again, since some may no longer be readable.
    const key = `${access.repositoryId} ${repositoryStatusOf(store.view())?.losses}`;
    if (key !== this.#cacheKey) this.#cache = new SnapshotCache();
    this.#cacheKey = key;
    return await this.#cache.list(restic, access, { signal });
  }

  async #recordFailure(job: HealthJob, error: unknown): Promise<undefined> {
    // A password error counts as gone too, because a different repository would not have the nodes' key.
    const isGone = failedFor(error, "missing", "other-repository", "password");
    this.#failedListings += 1;
    if (!isGone && this.#failedListings < attemptsMax) return;
    const listError = errorMessage(error);
    await commit(job, (tx) => writeStatus(tx, { listError, isGone, unreadableSnapshots: 0 }));
  }

  async #recordUnreadable(job: HealthJob, listing: SnapshotListing): Promise<void> {
    this.#failedListings += 1;
    const listError = incompleteListingError(listing).message;
    const unreadableSnapshots = listing.unreadableIds.length;
    await commit(job, (tx) => writeStatus(tx, { listError, isGone: false, unreadableSnapshots }));
  }

  async #expire(
    job: HealthJob,
    snapshots: CompleteSnapshots,
    isUnchanged: (volume: Volume) => boolean,
  ): Promise<void> {
    const { restic, access, store, signal, clock } = job;
    const due = new Map<string, string[]>();
    for (const volume of [...store.view().all("volume")]) {
      if (!volume.backups?.expiry || !isUnchanged(volume)) continue;
      const ids = expiredOf(store.view(), volume, snapshots, access.host);
      if (ids !== undefined) due.set(volume.id, ids);
      await sleep(clock, 0, signal); // Yield, since each volume scans all snapshots.
    }
    const failure = await restic
      .forget(access, [...due.values()].flat(), { signal, lockWaitMs: 0 })
      .catch((error: unknown) => error);
    this.#failedRemovals = failure && !failedFor(failure, "locked") ? this.#failedRemovals + 1 : 0;
    await commit(job, (tx) =>
      writeBackups(tx, (backups, volume) => {
        const { expiry, ...rest } = backups;
        const ids = due.get(volume.id);
        if (!expiry || ids === undefined || !isUnchanged(volume)) return backups;
        if (!failure || ids.length === 0) {
          return { ...rest, result: rest.result && { ...rest.result, warning: "" } };
        }
        const isPersistent =
          this.#failedRemovals >= attemptsMax ||
          job.nowMs() - timestampMs(expiry.since) > lockedMsMax;
        const error = errorMessage(failure);
        return isPersistent && error !== expiry.error
          ? { ...rest, expiry: { ...expiry, error } }
          : backups;
      }),
    );
  }
}

async function recordOriginal(job: HealthJob, snapshots: CompleteSnapshots): Promise<void> {
  const latest = snapshots.findLast(({ host }) => job.access.earlierHosts.includes(host));
  await commit(job, (tx) => {
    if (latest && latest.timeMs !== timestampMs(repositoryStatusOf(tx)?.originalWroteAt))
      writeStatus(tx, { originalWroteAt: toTimestamp(latest.timeMs) });
  });
}

// A volume's older backups only matter if the one recorded in the store is missing.
function backupsToCompare(
  snapshots: CompleteSnapshots,
  volume: Volume,
  access: HealthJob["access"],
): ListedBackups {
  const id = lastIdOf(volume);
  return hasOwnBackup(snapshots, access.host, id)
    ? [{ id, timeMs: timestampMs(volume.backups?.result?.at) }]
    : backupsAmong(seriesOf(snapshots, volume.id), access, () => lateRunsOf(volume)).filter(
        isInHistory,
      );
}

function lastIdOf({ backups }: Volume): string {
  return backups?.result?.snapshotId ?? "";
}

// The ids of the volume's expired snapshots; undefined while expiry is on hold.
function expiredOf(
  view: StoreView,
  volume: Volume,
  snapshots: CompleteSnapshots,
  host: string,
): string[] | undefined {
  const keep = retentionRuleOf(view, volume);
  if (keep === undefined) return undefined;
  const retention = parseRetention(keep);
  const rules = {
    host,
    snapshotId: lastIdOf(volume),
    confirmedMs: confirmedMs(view),
    lateRuns: lateRunsOf(volume),
    isKeepDefault: backupPolicyOf(view, volume).isKeepDefault,
  };
  return retention === undefined ? [] : expiredSnapshotIds(snapshots, { ...rules, retention });
}
