import { ClusterError, invalidArgument } from "../../../../base/errors.ts";
import { lastOfEach } from "../../../../base/lists.ts";
import { forwardStepMinMs } from "../../../../model/agreed-time.ts";
import { recentBackupsMs } from "../../../../model/backups/retention.ts";
import type { CompleteSnapshots } from "../../restic/listing.ts";
import type { Snapshot } from "../../restic/output.ts";

/** The tag of snapshots of the cluster state. Each contains the single file `clusterFile`. */
export const clusterTag = "skep-cluster";
export const clusterFile = "swarm.backup";

/** A backup of a cluster in the repository. */
export interface ClusterSnapshot {
  readonly id: string;
  readonly timeMs: number;
  /** Distinguishes a cluster from the clusters that were restored from it. */
  readonly host: string;
  readonly clusterId: string;
  /** The hostname of the manager that made it. */
  readonly manager: string;
  /** The store's index, which orders backups independently of the managers' clocks. */
  readonly index: number;
}

const dayMs = 86_400_000;

/** The tags of a new snapshot. */
export function tagsOf(backup: Pick<ClusterSnapshot, "clusterId" | "manager" | "index">): string[] {
  const manager = backup.manager.replaceAll(/[^\w.-]/g, "");
  return [clusterTag, `cluster=${backup.clusterId}`, `manager=${manager}`, `index=${backup.index}`];
}

/** The cluster backups among the snapshots, grouped by host, oldest first. */
export function clusterSnapshots(snapshots: readonly Snapshot[]): ClusterSnapshot[] {
  return snapshots
    .filter(({ tags }) => tags.includes(clusterTag))
    .map(({ id, timeMs, host, tags }) => {
      const tag = (name: string): string =>
        tags.find((text) => text.startsWith(`${name}=`))?.slice(name.length + 1) ?? "";
      const index = Number(tag("index")) || 0;
      return { id, timeMs, host, clusterId: tag("cluster"), manager: tag("manager"), index };
    })
    .sort((a, b) => a.host.localeCompare(b.host) || a.index - b.index || a.timeMs - b.timeMs);
}

/**
 * The ids of the expired backups of `host`. Retains all from the last 48 hours, plus the last backup of each of the
 * `keepDays` most recent days that have any. A gap in the backups or a wrong clock therefore cannot expire them all.
 */
export function expiredSnapshots(
  snapshots: CompleteSnapshots,
  { host, keepDays, nowMs }: { host: string; keepDays: number; nowMs: number },
): string[] {
  const hostSnapshots = clusterSnapshots(snapshots).filter((snapshot) => snapshot.host === host);
  const lastOfDay = new Map<number, string>();
  for (const { id, timeMs } of hostSnapshots.toReversed()) {
    // A date that is not confirmed yet must not use up a day. Such a backup is retained as a recent one.
    if (timeMs > nowMs + forwardStepMinMs) continue;
    const day = Math.floor(timeMs / dayMs);
    if (!lastOfDay.has(day) && lastOfDay.size < keepDays) lastOfDay.set(day, id);
  }
  const retained = new Set(lastOfDay.values());
  return hostSnapshots
    .filter(({ id, timeMs }) => !retained.has(id) && timeMs < nowMs - recentBackupsMs)
    .map(({ id }) => id);
}

/**
 * The backup whose id starts with `prefix`, or the latest if it is "". Throws NOT_FOUND, or INVALID_ARGUMENT if the
 * choice is ambiguous.
 */
export function chooseSnapshot(
  snapshots: readonly ClusterSnapshot[],
  prefix: string,
): ClusterSnapshot {
  const matching = snapshots.filter(({ id }) => id.startsWith(prefix));
  // Without a prefix, each swarm's latest backup is a candidate. With one, every match is.
  const candidates = lastOfEach(matching, ({ host, id }) => (prefix === "" ? host : id));
  const [only] = candidates;
  if (only === undefined) {
    const text =
      prefix === ""
        ? "the repository has no backup of a swarm: check its location"
        : `the repository has no backup ${prefix} of a swarm: --list shows those that it has`;
    throw new ClusterError("NOT_FOUND", text);
  }
  if (candidates.length === 1) return only;
  const choices = candidates
    .sort((a, b) => b.timeMs - a.timeMs)
    .slice(0, 10)
    .map(
      ({ id, timeMs, manager }) =>
        `${id.slice(0, 8)} (${new Date(timeMs).toISOString()}, by ${manager})`,
    );
  const problem =
    prefix === ""
      ? "several swarms have backups in the repository"
      : `several backups begin with ${prefix}`;
  throw invalidArgument(`${problem}: choose with --snapshot among ${choices.join(", ")}`);
}
