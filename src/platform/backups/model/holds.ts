import type { Snapshot } from "../restic/output.ts";
import { pairsOf, tagOf, tagsOf } from "./snapshot-tags.ts";

// Backups of an accidentally emptied volume must not expire the last good backup, so that backup gets a retention hold.
// A backup is a pair of snapshots: the data, and a "receipt" that marks it as complete. Every later receipt repeats the
// hold as the tag "hold=PAIR:UNTIL", because the backup that detected the loss may itself expire within the hour.
//
// A backup that is made while some snapshots are unreadable may miss its predecessor and the holds in it. Its receipt
// is marked, and nothing expires until a later backup has seen the complete list and repeated all holds.

/** Used to detect that a volume's data was replaced or lost since the previous backup. */
export interface ContentFingerprint {
  /** Stays the same when the volume moves, and changes when its data is replaced. "" if it is not known. */
  readonly dataId: string;
  /** The total size of all files, excluding directories. */
  readonly fileBytes: number;
}

export const holdDurationMs = 30 * 86_400_000;
/** If a volume has more holds, those in the middle are dropped, so that the oldest and the newest stay. */
const holdsMax = 100;
const incompleteListingTag = "incomplete-listing";

/** Stands for the unreadable snapshots in the list that `holdTags` gets. It belongs to no volume. */
export function unreadablePlaceholder(host: string): Snapshot {
  return { id: "", timeMs: 0, host, tags: [], paths: [] };
}

/** Whether the receipt was written from an incomplete list, so that its sequence number and holds may be outdated. */
export function hasUnknownPredecessor({ tags }: Snapshot): boolean {
  return tags.includes(incompleteListingTag);
}

/** The hold-related tags for the receipt of a new backup. `ownSnapshots` are the snapshots of this swarm. */
export function holdTags(
  ownSnapshots: readonly Snapshot[],
  next: ContentFingerprint & { readonly volumeId: string; readonly timeMs: number },
  confirmedMs: number,
): string[] {
  const series = ownSnapshots.filter((snapshot) => tagOf(snapshot, "volume") === next.volumeId);
  const holds = holdsAmong(series);
  const last = pairsOf(series).at(-1)?.receipt;
  if (last && hasLostData(last, next)) {
    holds.set(tagOf(last, "pair"), Math.max(next.timeMs, confirmedMs) + holdDurationMs);
  }
  const unexpired = [...holds].filter(([, untilMs]) => untilMs > confirmedMs);
  const excess = unexpired.length - holdsMax;
  if (excess > 0) unexpired.splice(holdsMax / 2, excess);
  const tags = unexpired.map(([pair, untilMs]) => `hold=${pair}:${untilMs}`);
  if (ownSnapshots.some(({ id }) => id === "")) tags.push(incompleteListingTag);
  return [`data=${next.dataId}`, `bytes=${next.fileBytes}`, ...tags];
}

/** Maps pair ids to the end of their hold. Volumes saved together share a pair id, and so are held together. */
export function holdsAmong(ownSnapshots: readonly Snapshot[]): Map<string, number> {
  const holds = new Map<string, number>();
  const previousReceipts = new Map<string, Snapshot>();
  for (const { receipt } of pairsOf(ownSnapshots)) {
    const previous = previousReceipts.get(tagOf(receipt, "volume"));
    previousReceipts.set(tagOf(receipt, "volume"), receipt);
    // A receipt without a "bytes" tag is from an older node, which writes no holds, so derive the hold from disk usage.
    if (previous && tagOf(receipt, "bytes") === "") {
      const [before = 0, after = 0] = [previous, receipt].map((snapshot) =>
        Number(tagOf(snapshot, "disk")),
      );
      if (hasShrunkByHalf(before, after))
        holds.set(tagOf(previous, "pair"), receipt.timeMs + holdDurationMs);
    }
    if (previous && hasUnknownPredecessor(receipt)) {
      const content = {
        dataId: tagOf(receipt, "data"),
        fileBytes: Number(tagOf(receipt, "bytes")),
      };
      if (hasLostData(previous, content))
        holds.set(tagOf(previous, "pair"), receipt.timeMs + holdDurationMs);
    }
    for (const [pair = "", until] of tagsOf(receipt, "hold").map((tag) => tag.split(":"))) {
      holds.set(pair, Number(until) || 0);
    }
  }
  return holds;
}

function hasLostData(receipt: Snapshot, next: ContentFingerprint): boolean {
  const isReplaced = tagOf(receipt, "data") !== next.dataId;
  return isReplaced || hasShrunkByHalf(Number(tagOf(receipt, "bytes")), next.fileBytes);
}

function hasShrunkByHalf(beforeBytes: number, afterBytes: number): boolean {
  return beforeBytes > 0 && afterBytes <= beforeBytes / 2;
}
