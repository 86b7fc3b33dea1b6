import { createHash } from "node:crypto";
import type { Repository } from "../../../../gen/skep/Repository.ts";
import { timestampMs } from "../../../../model/time.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { savedImagesOf } from "../../../images/manager/saved/saved-images.ts";
import { swarmIntervalMs } from "../../model/swarm-interval.ts";

/** The leader's in-memory scheduling state, which is lost on a leader change. */
export interface RepositoryScheduleState {
  /** Since when the cluster has differed from its last backup; undefined while it does not. */
  readonly changedAtMs: number | undefined;
  /** A volume has a backup that is newer than the cluster's, and may be useless without its service. */
  readonly hasNewerVolumeBackup: boolean;
  /** When this leader's last backup and last prune ended, successfully or not. */
  readonly triedBackupAtMs: number | undefined;
  readonly triedPruneAtMs: number | undefined;
}

/** The delay between a change and its backup, so that one backup captures all changes of a deploy. */
export const settleMs = 10_000;
/** The minimum interval between automatic backups. */
const backupGapMs = 60_000;
const pruneEveryMs = 86_400_000;
const pruneGapMs = 600_000;
/** A repository that is always locked gets a warning after this time. */
export const pruneOverdueMs = 3 * pruneEveryMs;

/** The job that the leader should run now, if any. */
export function nextJob(
  { spec, status, requests }: Repository,
  state: RepositoryScheduleState,
  nowMs: number,
): "backup" | "prune" | undefined {
  // A time in the future comes from a wrong clock, and must not delay anything for long.
  const hasPassed = (sinceMs: number | undefined, ms: number): boolean =>
    sinceMs === undefined || Math.abs(nowMs - sinceMs) >= ms;
  const hasOpenRequest = requests > (status?.answeredRequests ?? 0);
  if (hasOpenRequest) return "backup";
  const isChanged = state.changedAtMs !== undefined;
  if (isChanged && state.hasNewerVolumeBackup && !status?.backupError) return "backup";
  const isDue =
    Boolean(status?.backupError) ||
    hasPassed(timestampMs(status?.backupAt), swarmIntervalMs(spec)) ||
    (isChanged && hasPassed(state.changedAtMs, settleMs));
  if (isDue && hasPassed(state.triedBackupAtMs, backupGapMs)) return "backup";
  const isSound = !status?.backupError && !status?.damage && !status?.unreadableSnapshots;
  const mayPrune = isSound && hasPassed(state.triedPruneAtMs, pruneGapMs);
  return mayPrune && hasPassed(timestampMs(status?.prunedAt), pruneEveryMs) ? "prune" : undefined;
}

/** A hash of all state that is worth a new backup when it changes. Excludes tasks and node status. */
export function clusterStateDigest(view: StoreView): string {
  const cluster = view.cluster();
  const lines = [`${cluster?.specVersion?.index} ${JSON.stringify(cluster?.repository?.spec)}`];
  for (const table of ["service", "node"] as const) {
    for (const { id, specVersion } of view.all(table)) lines.push(`${id} ${specVersion?.index}`);
  }
  for (const table of ["secret", "config"] as const) {
    for (const { id, superseded } of view.all(table)) if (!superseded) lines.push(id);
  }
  for (const { id, meta } of view.all("variables")) lines.push(`${id} ${meta?.version?.index}`);
  for (const { id } of view.all("network")) lines.push(id);
  for (const { id, lifetimeMs } of view.all("expiry")) lines.push(`${id} ${lifetimeMs}`);
  for (const { id, home } of view.all("volume"))
    lines.push(`${id} ${home?.nodeId} ${home?.copyId}`);
  for (const { reference, id } of savedImagesOf(view)) lines.push(`${reference} ${id}`);
  if (cluster?.acme) lines.push(`${cluster.acme.thumbprint} ${JSON.stringify(cluster.acme.spec)}`);
  for (const { ip, hook } of cluster?.floating?.addresses ?? []) lines.push(`${ip} ${hook}`);
  if (cluster?.users) lines.push(cluster.users.changeId);
  if (cluster?.siteCa) lines.push(cluster.siteCa.certificate);
  for (const { id, acme } of view.all("certificate")) {
    if (acme?.issued) lines.push(`${id} ${timestampMs(acme.issued.validFrom)}`);
  }
  return createHash("sha256")
    .update(lines.sort((a, b) => (a < b ? -1 : 1)).join("\n"))
    .digest("hex")
    .slice(0, 32);
}

/** Whether a volume was backed up after the cluster. */
export function hasNewerVolumeBackup(view: StoreView): boolean {
  const savedMs = timestampMs(view.cluster()?.repository?.status?.backupAt);
  return [...view.all("volume")].some(({ backups }) => timestampMs(backups?.lastAt) > savedMs);
}
