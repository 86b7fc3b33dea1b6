import type { Snapshot } from "../../base/restic/output.ts";

/** The two snapshots of a complete backup. */
export interface SnapshotPair {
  readonly data: Snapshot;
  readonly receipt: Snapshot;
}

export const receiptTag = "receipt";

/** Pure: the complete backups among snapshots. Those of a volume are in the order in which they were made. */
export function pairsOf(snapshots: readonly Snapshot[]): SnapshotPair[] {
  const keyOf = (one: Snapshot) => `${tagOf(one, "pair")} ${tagOf(one, "volume")}`;
  const receipts = new Map(snapshots.filter(isReceipt).map((one) => [keyOf(one), one]));
  return snapshots
    .flatMap((data) => {
      const receipt = isReceipt(data) ? undefined : receipts.get(keyOf(data));
      return receipt === undefined ? [] : { data, receipt };
    })
    .sort((a, b) => orderOf(a.data) - orderOf(b.data));
}

/** A snapshot's place among those of its volume. Those of older nodes have only their time. */
export function orderOf(snapshot: Snapshot): number {
  return Number(tagOf(snapshot, "order")) || snapshot.timeMs;
}

/** Pure: the tag that puts a new backup after all others of its volume, whatever the clocks have said. */
export function orderTag(snapshots: readonly Snapshot[], volumeId: string, timeMs: number): string {
  const order = snapshots
    .filter((one) => tagOf(one, "volume") === volumeId)
    .reduce((most, one) => Math.max(most, orderOf(one) + 1), timeMs);
  return `order=${order}`;
}

export function isReceipt({ tags }: Snapshot): boolean {
  return tags.includes(receiptTag);
}

/** The value of the tag "KEY=VALUE", or "". */
export function tagOf(snapshot: Snapshot, key: string): string {
  return tagsOf(snapshot, key)[0] ?? "";
}

export function tagsOf({ tags }: Snapshot, key: string): string[] {
  return tags.flatMap((tag) => (tag.startsWith(`${key}=`) ? tag.slice(key.length + 1) : []));
}
