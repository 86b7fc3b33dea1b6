import { type CompleteSnapshots, requireComplete } from "../../../src/base/restic/listing.ts";
import type { Snapshot } from "../../../src/base/restic/output.ts";

/** The listing of a repository that has exactly these snapshots. */
export function completeListing(readable: readonly Snapshot[]): CompleteSnapshots {
  return requireComplete({ readable, unreadableIds: [] });
}
