import { ClusterError } from "../../../base/errors.ts";
import type { Snapshot } from "./output.ts";

declare const isProven: unique symbol;

/**
 * Every snapshot of a repository, oldest first. A function that concludes something from the absence of a snapshot
 * takes this type, which only `completeSnapshots` returns. Filtering loses the type.
 */
export type CompleteSnapshots = readonly Snapshot[] & { readonly [isProven]: true };

/** The snapshot files of a repository. restic skips those that it cannot load, and still exits with 0. */
export interface SnapshotListing {
  /** Oldest first. */
  readonly readable: readonly Snapshot[];
  readonly unreadableIds: readonly string[];
}

/** The snapshots, or undefined if any of them could not be read. */
export function completeSnapshots(listing: SnapshotListing): CompleteSnapshots | undefined {
  return listing.unreadableIds.length === 0 ? (listing.readable as CompleteSnapshots) : undefined;
}

/** Like `completeSnapshots`, but throws `incompleteListingError`. */
export function requireComplete(listing: SnapshotListing, advice = ""): CompleteSnapshots {
  const snapshots = completeSnapshots(listing);
  if (snapshots === undefined) throw incompleteListingError(listing, advice);
  return snapshots;
}

/** Names the unreadable files. `advice` says how the caller can go on without them. */
export function incompleteListingError(
  { unreadableIds }: SnapshotListing,
  advice = "",
): ClusterError {
  const more = unreadableIds.length > 1 ? ` and ${unreadableIds.length - 1} more` : "";
  const clauses = [
    `the list of backups is incomplete, because restic cannot read snapshots/${unreadableIds[0]}${more}`,
    advice,
    "if this lasts, put an intact copy of the file into the repository, or move the file out of it",
  ];
  return new ClusterError("DATA_LOSS", clauses.filter(Boolean).join("; "), {
    details: { reason: "incomplete-listing" },
  });
}
