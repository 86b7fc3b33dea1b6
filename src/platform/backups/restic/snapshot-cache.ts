import { setImmediate } from "node:timers/promises";
import type { ResticAccess } from "./access.ts";
import type { SnapshotListing } from "./listing.ts";
import { byTime, type Snapshot } from "./output.ts";
import type { Restic } from "./restic.ts";
import type { CallOptions } from "./runner.ts";

/** restic scans all ids for each id it is given, so above this many new snapshots, a full listing is used instead. */
const readByIdMax = 200;
/** Snapshots that are still unread after this many attempts count as unreadable. */
const readsMax = 3;
/** Yield to the event loop after this many ids. */
const batchSize = 5_000;

export type SnapshotLister = Pick<Restic, "snapshots" | "maintenance">;

/**
 * Lists the snapshots of a repository, and reads only those that are new since the last call. An entry cannot become
 * stale, because its id is the hash of its content.
 */
export class SnapshotCache {
  #snapshots: readonly Snapshot[] = [];

  /**
   * Accounts for each id of `restic list snapshots`, which fails rather than omit a file. A snapshot that restic then
   * skips is either unreadable or was forgotten meanwhile, so the ids are listed again to tell which.
   */
  async list(
    restic: SnapshotLister,
    access: ResticAccess,
    call: CallOptions,
  ): Promise<SnapshotListing> {
    let listing: SnapshotListing = { readable: this.#snapshots, unreadableIds: [] };
    for (let reads = 0; reads < readsMax; reads += 1) {
      const ids = await restic.maintenance.snapshotIds(access, call);
      const skipped = new Set(listing.unreadableIds);
      listing = await matchIds(ids, listing.readable);
      const unread = listing.unreadableIds;
      if (unread.length === 0) break;
      const byId = listing.readable.length > 0 && unread.length <= readByIdMax;
      const read = await restic.snapshots(access, [], call, byId ? unread : []);
      listing = await matchIds(ids, listing.readable.concat(read).sort(byTime));
      if (listing.unreadableIds.length === 0) break;
      await restic.maintenance.evictSnapshots(listing.unreadableIds);
      // Give up on snapshots that have been skipped twice.
      if (listing.unreadableIds.every((id) => skipped.has(id))) break;
    }
    this.#snapshots = listing.readable;
    return listing;
  }
}

/** Lists the snapshots once, for callers that list too rarely to keep them in memory. */
export function listSnapshots(
  restic: SnapshotLister,
  access: ResticAccess,
  call: CallOptions,
): Promise<SnapshotListing> {
  return new SnapshotCache().list(restic, access, call);
}

// Drops duplicates, and snapshots that are not among `ids`, so that the listing shows the repository at one time.
async function matchIds(
  ids: readonly string[],
  snapshots: readonly Snapshot[],
): Promise<SnapshotListing> {
  const unread = new Set<string>();
  const readable: Snapshot[] = [];
  await forEachInBatches(ids, (id) => unread.add(id));
  await forEachInBatches(snapshots, (snapshot) => {
    if (unread.delete(snapshot.id)) readable.push(snapshot);
  });
  return { readable, unreadableIds: [...unread] };
}

async function forEachInBatches<T>(items: readonly T[], visit: (item: T) => void): Promise<void> {
  for (let start = 0; start < items.length; start += batchSize) {
    if (start > 0) await setImmediate();
    for (const item of items.slice(start, start + batchSize)) visit(item);
  }
}
