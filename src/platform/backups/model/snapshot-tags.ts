import type { Snapshot } from "../restic/output.ts";

/** The two snapshots of a complete backup: the data, and a "receipt" that is written afterwards as a commit marker. */
export interface SnapshotPair {
  readonly data: Snapshot;
  readonly receipt: Snapshot;
}

export const receiptTag = "receipt";

/** Marks the receipt of a backup that the default schedule has made. */
export const defaultScheduleTag = "schedule=default";

/** Marks a temporary snapshot that only serves as restic's parent for a running backup. It is never a backup itself. */
export const stagingTag = "skep-staging";

/** Pairs snapshots into complete backups. Each volume's backups are sorted oldest first. */
export function pairsOf(snapshots: readonly Snapshot[]): SnapshotPair[] {
  const keyOf = (snapshot: Snapshot) => `${tagOf(snapshot, "pair")} ${tagOf(snapshot, "volume")}`;
  const receipts = new Map(snapshots.filter(isReceipt).map((receipt) => [keyOf(receipt), receipt]));
  const pairs = [];
  for (const data of snapshots) {
    const receipt = isReceipt(data) ? undefined : receipts.get(keyOf(data));
    if (receipt !== undefined) pairs.push({ data, receipt, order: orderOf(data) });
  }
  return pairs.sort((a, b) => a.order - b.order);
}

/** The sort key of a snapshot within its volume. Snapshots from older nodes lack the tag, and sort by time. */
export function orderOf(snapshot: Snapshot): number {
  return Number(tagOf(snapshot, "order")) || snapshot.timeMs;
}

/** The tag that sorts a new backup after all others of its volume, regardless of clock skew. */
export function orderTag(snapshots: readonly Snapshot[], volumeId: string, timeMs: number): string {
  const order = snapshots
    .filter((snapshot) => tagOf(snapshot, "volume") === volumeId)
    .reduce((highest, snapshot) => Math.max(highest, orderOf(snapshot) + 1), timeMs);
  return `order=${order}`;
}

export function isReceipt({ tags }: Snapshot): boolean {
  return tags.includes(receiptTag);
}

/** The value of the tag "KEY=VALUE", or "". */
export function tagOf({ tags }: Snapshot, key: string): string {
  return tags.find((tag) => hasKey(tag, key))?.slice(key.length + 1) ?? "";
}

/** The values of all tags "KEY=VALUE". */
export function tagsOf({ tags }: Snapshot, key: string): string[] {
  return tags.filter((tag) => hasKey(tag, key)).map((tag) => tag.slice(key.length + 1));
}

// Avoids allocations, because a long history needs millions of these comparisons.
function hasKey(tag: string, key: string): boolean {
  return tag[key.length] === "=" && tag.startsWith(key);
}
