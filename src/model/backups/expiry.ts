import type { Snapshot } from "../../base/restic/output.ts";
import { holdsAmong } from "./holds.ts";
import { expired, type Retention } from "./retention.ts";
import { isReceipt, orderOf, pairsOf, tagOf } from "./snapshot-tags.ts";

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
  const own = snapshots.filter((one) => one.host === rules.host && tagOf(one, "pair") !== "");
  const latest = pairsOf(own).findLast(({ data }) => data.id.startsWith(rules.snapshotId));
  if (latest === undefined || rules.snapshotId === "") return [];
  const series = own.filter(
    (one) =>
      tagOf(one, "volume") === tagOf(latest.data, "volume") && orderOf(one) <= orderOf(latest.data),
  );
  const complete = pairsOf(series).map((one) => ({ ...one, timeMs: one.data.timeMs }));
  // A stack that takes a name over must not push out the backups of the stack that had it.
  const stacks = ["", tagOf(latest.receipt, "stack")];
  const ofOwner = complete.filter(({ receipt }) => stacks.includes(tagOf(receipt, "stack")));
  const holds = holdsAmong(own);
  const gone = new Set(
    expired(ofOwner, rules.retention, rules.confirmedMs).filter(
      ({ data }) =>
        data !== latest.data && (holds.get(tagOf(data, "pair")) ?? 0) <= rules.confirmedMs,
    ),
  );
  const kept = new Set(complete.flatMap((one) => (gone.has(one) ? [] : [one.data, one.receipt])));
  return series
    .filter((one) => !kept.has(one))
    .sort((a, b) => Number(isReceipt(b)) - Number(isReceipt(a)))
    .map(({ id }) => id);
}

/** Pure: the ids of this swarm's snapshots of a deleted volume: the chosen backups, and halves of interrupted ones. */
export function snapshotsToForget(
  snapshots: readonly Snapshot[],
  chosen: { readonly host: string; readonly volumeId: string; readonly pairs: ReadonlySet<string> },
): string[] {
  const series = snapshots.filter(
    (one) =>
      one.host === chosen.host &&
      tagOf(one, "volume") === chosen.volumeId &&
      tagOf(one, "pair") !== "",
  );
  const complete = new Set(pairsOf(series).map(({ data }) => tagOf(data, "pair")));
  return series
    .filter((one) => chosen.pairs.has(tagOf(one, "pair")) || !complete.has(tagOf(one, "pair")))
    .map(({ id }) => id);
}
