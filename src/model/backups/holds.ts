import type { Snapshot } from "../../base/restic/output.ts";
import { pairsOf, tagOf, tagsOf } from "./snapshot-tags.ts";

// Backups of an emptied volume must not push out the last good one, so that one is held. Each later receipt repeats the
// hold as the tag "hold=PAIR:UNTIL", because the backup that has noticed the loss may itself expire within the hour.

/** What tells whether a backup has the same data as the one before it. */
export interface Content {
  /** Stays the same when the volume moves, and changes when its data is replaced. "" if it is not known. */
  readonly dataId: string;
  /** The length of all files, without that of folders. */
  readonly fileBytes: number;
}

const heldMs = 30 * 86_400_000;
/** If a volume has more holds, those in the middle are dropped, so that the oldest and the newest stay. */
const holdsMax = 100;

/** Pure: the tags for the receipt of a new backup. `own` are the snapshots of this swarm. */
export function holdTags(
  own: readonly Snapshot[],
  next: Content & { readonly volumeId: string; readonly timeMs: number },
  confirmedMs: number,
): string[] {
  const series = own.filter((snapshot) => tagOf(snapshot, "volume") === next.volumeId);
  const holds = holdsAmong(series);
  const last = pairsOf(series).at(-1)?.receipt;
  const isReplaced = last !== undefined && tagOf(last, "data") !== next.dataId;
  if (last && (isReplaced || hasCollapsed(Number(tagOf(last, "bytes")), next.fileBytes))) {
    holds.set(tagOf(last, "pair"), Math.max(next.timeMs, confirmedMs) + heldMs);
  }
  const lasting = [...holds].filter(([, untilMs]) => untilMs > confirmedMs);
  lasting.splice(holdsMax / 2, lasting.length - holdsMax);
  const tags = lasting.map(([pair, untilMs]) => `hold=${pair}:${untilMs}`);
  return [`data=${next.dataId}`, `bytes=${next.fileBytes}`, ...tags];
}

/** Pure: until when backups are held, by their pair. So the volumes that were saved together are held together. */
export function holdsAmong(own: readonly Snapshot[]): Map<string, number> {
  const holds = new Map<string, number>();
  const lastOf = new Map<string, Snapshot>();
  for (const { receipt } of pairsOf(own)) {
    const last = lastOf.get(tagOf(receipt, "volume"));
    lastOf.set(tagOf(receipt, "volume"), receipt);
    // A receipt without this tag is from an older node, which writes no holds.
    if (last && tagOf(receipt, "bytes") === "") {
      const [before = 0, after = 0] = [last, receipt].map((snapshot) =>
        Number(tagOf(snapshot, "disk")),
      );
      if (hasCollapsed(before, after)) holds.set(tagOf(last, "pair"), receipt.timeMs + heldMs);
    }
    for (const [pair = "", until] of tagsOf(receipt, "hold").map((tag) => tag.split(":"))) {
      holds.set(pair, Number(until) || 0);
    }
  }
  return holds;
}

function hasCollapsed(beforeBytes: number, afterBytes: number): boolean {
  return beforeBytes > 0 && afterBytes <= beforeBytes / 2;
}
