import type { Snapshot } from "../../base/restic/output.ts";
import { holdsAmong } from "./holds.ts";
import { expired, type Retention } from "./retention.ts";
import { isReceipt, orderOf, pairsOf, type SnapshotPair, tagOf } from "./snapshot-tags.ts";

export interface ExpiryRules {
  /** This swarm's. The snapshots of others are left alone. */
  readonly host: string;
  /** The backup that has succeeded last: the id of its snapshot, or the beginning of that. */
  readonly snapshotId: string;
  readonly retention: Retention;
  readonly confirmedMs: number;
}

/**
 * Pure: the ids of the snapshots to remove after a backup has succeeded: those of its volume that have expired, and
 * halves of backups that were interrupted. Receipts come first. `snapshots` are those of all volumes.
 */
export function forgettable(snapshots: readonly Snapshot[], rules: ExpiryRules): string[] {
  const own = snapshots.filter(({ host }) => host === rules.host);
  const series = seriesUpTo(own, rules.snapshotId);
  const complete = pairsOf(series).map(({ data, receipt }) => ({
    data,
    receipt,
    timeMs: data.timeMs,
  }));
  const latest = complete.findLast(({ data }) => data.id.startsWith(rules.snapshotId));
  if (latest === undefined) return [];
  // A stack that takes a name over must not push out the backups of the stack that had it.
  const stacks = ["", tagOf(latest.receipt, "stack")];
  const ofOwner = complete.filter(({ receipt }) => stacks.includes(tagOf(receipt, "stack")));
  const candidates = expired(ofOwner, rules.retention, rules.confirmedMs).filter(
    (backup) => backup !== latest,
  );
  const holds = holdsAmong(sharingVolumes(own, candidates));
  const removed = new Set(
    candidates.filter(({ data }) => (holds.get(tagOf(data, "pair")) ?? 0) <= rules.confirmedMs),
  );
  const retained = new Set<Snapshot>();
  for (const backup of complete)
    if (!removed.has(backup)) retained.add(backup.data).add(backup.receipt);
  return series
    .filter((snapshot) => !retained.has(snapshot))
    .sort((a, b) => Number(isReceipt(b)) - Number(isReceipt(a)))
    .map(({ id }) => id);
}

/** Pure: the ids of this swarm's snapshots of a deleted volume: the chosen backups, and halves of interrupted ones. */
export function snapshotsToForget(
  snapshots: readonly Snapshot[],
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

// The snapshots of all volumes that were saved at the instants of these backups. Only they can put a hold on them.
function sharingVolumes(
  snapshots: readonly Snapshot[],
  backups: readonly SnapshotPair[],
): Snapshot[] {
  if (backups.length === 0) return [];
  const pairs = new Set(backups.map(({ data }) => tagOf(data, "pair")));
  const simultaneous = snapshots.filter((snapshot) => pairs.has(tagOf(snapshot, "pair")));
  const volumeIds = new Set(simultaneous.map((snapshot) => tagOf(snapshot, "volume")));
  return snapshots.filter((snapshot) => volumeIds.has(tagOf(snapshot, "volume")));
}
