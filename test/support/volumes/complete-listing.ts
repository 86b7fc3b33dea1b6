import {
  type CompleteSnapshots,
  requireComplete,
} from "../../../src/platform/backups/restic/listing.ts";
import type { Snapshot } from "../../../src/platform/backups/restic/output.ts";

/** The listing of a repository that has exactly these snapshots. */
export function completeListing(readable: readonly Snapshot[]): CompleteSnapshots {
  return requireComplete({ readable, unreadableIds: [] });
}
