import type { Cluster } from "../../gen/skep/Cluster.ts";
import type { Volume } from "../../gen/skep/Volume.ts";

/**
 * Whether the leader cannot open the repository. That proves nothing about the backups in it, so the store keeps what it
 * knows of them.
 */
export function isRepositoryUnavailable(cluster: Cluster | undefined): boolean {
  const { listError, unreadableSnapshots } = cluster?.repository?.status ?? {};
  return Boolean(listError) && !unreadableSnapshots;
}

/** The clause that must accompany a statement about a volume's backups; "" if the repository has confirmed it. */
export function backupDoubtOf(cluster: Cluster | undefined, { backups }: Volume): string {
  if (isRepositoryUnavailable(cluster)) return "the repository cannot be reached now";
  const awaitsListing = cluster?.repository && backups?.result && !backups.lastAt;
  return awaitsListing ? "the repository has not been read yet" : "";
}
