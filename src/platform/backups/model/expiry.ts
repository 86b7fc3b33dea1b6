import type { AbandonedBackup } from "../../../gen/skep/AbandonedBackup.ts";
import { expiredBackups, type Retention } from "../../../model/backups/retention.ts";
import type { CompleteSnapshots } from "../restic/listing.ts";
import type { Snapshot } from "../restic/output.ts";
import { hasUnknownPredecessor, holdsAmong } from "./holds.ts";
import { isLateAmong } from "./late-backups.ts";
import {
  defaultScheduleTag,
  isReceipt,
  orderOf,
  pairsOf,
  type SnapshotPair,
  stagingTag,
  tagOf,
} from "./snapshot-tags.ts";

/** A backup is a pair of restic snapshots: the data, and a "receipt" that marks it as complete. */
export interface ExpiryRules {
  /** This swarm's restic host name. Snapshots of other swarms are never removed. */
  readonly host: string;
  /** The snapshot id, or id prefix, of the latest successful backup. */
  readonly snapshotId: string;
  readonly retention: Retention;
  /** Only backups of the default schedule are counted and removed. */
  readonly isKeepDefault?: boolean;
  /** A time that has certainly passed, according to most nodes' clocks. */
  readonly confirmedMs: number;
  /** Their backups are retained, and do not count for the retention rules. */
  readonly lateRuns?: readonly AbandonedBackup[];
}

/**
 * The ids of the snapshots to remove after a successful backup: expired backups of the same volume, and unpaired
 * snapshots of interrupted backups. Receipts are listed first.
 */
export function expiredSnapshotIds(snapshots: CompleteSnapshots, rules: ExpiryRules): string[] {
  const ownSnapshots = snapshots.filter(({ host }) => host === rules.host);
  const series = seriesUpTo(ownSnapshots, rules.snapshotId);
  const complete = pairsOf(series).map(({ data, receipt }) => ({
    data,
    receipt,
    timeMs: data.timeMs,
  }));
  const latest = complete.findLast(({ data }) => data.id.startsWith(rules.snapshotId));
  if (latest === undefined || hasUnknownPredecessor(latest.receipt)) return [];
  // A stack that reuses a volume name must not expire the backups of the previous owner. "" is a backup without a
  // recorded owner.
  const stacks = ["", tagOf(latest.receipt, "stack")];
  const ownerBackups = complete.filter(
    ({ receipt, timeMs }) =>
      stacks.includes(tagOf(receipt, "stack")) &&
      (!rules.isKeepDefault || receipt.tags.includes(defaultScheduleTag)) &&
      !isLateAmong(rules.lateRuns ?? [], { dataId: tagOf(receipt, "data"), timeMs }),
  );
  const candidates = expiredBackups(ownerBackups, rules.retention, rules.confirmedMs).filter(
    (backup) => backup !== latest,
  );
  const holds = holdsAmong(companionSnapshots(ownSnapshots, candidates));
  const hasNoActiveHold = ({ data }: SnapshotPair) =>
    (holds.get(tagOf(data, "pair")) ?? 0) <= rules.confirmedMs;
  const removed = new Set(candidates.filter(hasNoActiveHold));
  const retained = new Set<Snapshot>();
  for (const backup of complete)
    if (!removed.has(backup)) retained.add(backup.data).add(backup.receipt);
  return series
    .filter((snapshot) => !retained.has(snapshot))
    .sort((a, b) => Number(isReceipt(b)) - Number(isReceipt(a)))
    .map(({ id }) => id);
}

/** The ids of this swarm's snapshots to remove for a deleted volume: the chosen backups, and all unpaired snapshots. */
export function snapshotsToForget(
  snapshots: CompleteSnapshots,
  chosen: { readonly host: string; readonly volumeId: string; readonly pairs: ReadonlySet<string> },
): string[] {
  const series = snapshots.filter(
    (snapshot) =>
      snapshot.host === chosen.host &&
      tagOf(snapshot, "volume") === chosen.volumeId &&
      tagOf(snapshot, "pair") !== "",
  );
  const complete = new Set(pairsOf(series).map(({ data }) => tagOf(data, "pair")));
  return series
    .filter(
      (snapshot) =>
        chosen.pairs.has(tagOf(snapshot, "pair")) || !complete.has(tagOf(snapshot, "pair")),
    )
    .map(({ id }) => id);
}

/** The ids of the staging snapshots of `host` that no running backup may use. */
export function unusedStagingIds(
  snapshots: readonly Snapshot[],
  host: string,
  isBackupRunning: (volumeId: string) => boolean,
): string[] {
  return snapshots
    .filter((snapshot) => snapshot.host === host && snapshot.tags.includes(stagingTag))
    .filter((snapshot) => !isBackupRunning(tagOf(snapshot, "volume")))
    .map(({ id }) => id);
}

// The snapshots of a backup's volume, without those that came after it.
function seriesUpTo(snapshots: readonly Snapshot[], snapshotId: string): Snapshot[] {
  const last = snapshots.findLast(
    (snapshot) => snapshot.id.startsWith(snapshotId) && !isReceipt(snapshot),
  );
  if (last === undefined || snapshotId === "") return [];
  const [volumeId, lastOrder] = [tagOf(last, "volume"), orderOf(last)];
  return snapshots.filter(
    (snapshot) =>
      tagOf(snapshot, "volume") === volumeId &&
      tagOf(snapshot, "pair") !== "" &&
      orderOf(snapshot) <= lastOrder,
  );
}

// All snapshots of the volumes that were saved together with these backups. Only such snapshots can carry a retention
// hold for the backups.
function companionSnapshots(
  snapshots: readonly Snapshot[],
  backups: readonly SnapshotPair[],
): Snapshot[] {
  if (backups.length === 0) return [];
  const pairs = new Set(backups.map(({ data }) => tagOf(data, "pair")));
  const simultaneous = snapshots.filter((snapshot) => pairs.has(tagOf(snapshot, "pair")));
  const volumeIds = new Set(simultaneous.map((snapshot) => tagOf(snapshot, "volume")));
  return snapshots.filter((snapshot) => volumeIds.has(tagOf(snapshot, "volume")));
}
