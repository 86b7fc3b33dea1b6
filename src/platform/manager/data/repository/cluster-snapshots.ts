import { ClusterError, invalidArgument } from "../../../../base/errors.ts";
import { lastOfEach } from "../../../../base/lists.ts";
import type { Snapshot } from "../../../../base/restic/output.ts";
import { recentBackupsMs } from "../../../../model/backups/retention.ts";

/** The tag of the cluster's snapshots. Each has one file. */
export const clusterTag = "skep-cluster";
export const clusterFile = "swarm.backup";

/** A backup of a cluster in the repository. */
export interface ClusterSnapshot {
  readonly id: string;
  readonly timeMs: number;
  /** Tells a cluster from those that were restored from it. */
  readonly host: string;
  readonly clusterId: string;
  /** The hostname of the manager that made it. */
  readonly manager: string;
  /** Of the store. Unlike the time, it does not depend on the clocks of the managers. */
  readonly index: number;
}

const dayMs = 86_400_000;

/** Pure: the tags of a new snapshot. */
export function tagsOf(backup: Pick<ClusterSnapshot, "clusterId" | "manager" | "index">): string[] {
  const manager = backup.manager.replaceAll(/[^\w.-]/g, "");
  return [clusterTag, `cluster=${backup.clusterId}`, `manager=${manager}`, `index=${backup.index}`];
}

/** Pure: the backups of clusters among the snapshots. Those of one host are together, oldest first. */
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
 * Pure: the ids of the backups of `host` that have expired. Those of the last 48 hours stay, and the last one of each
 * of the `keepDays` latest days that have one. So a pause in the backups, or a wrong clock, cannot remove them all.
 */
export function expiredSnapshots(
  snapshots: readonly ClusterSnapshot[],
  { host, keepDays, nowMs }: { host: string; keepDays: number; nowMs: number },
): string[] {
  const own = snapshots.filter((snapshot) => snapshot.host === host);
  const lastOfDay = new Map<number, string>();
  for (const { id, timeMs } of own.toReversed()) {
    const day = Math.floor(timeMs / dayMs);
    if (!lastOfDay.has(day) && lastOfDay.size < keepDays) lastOfDay.set(day, id);
  }
  const retained = new Set(lastOfDay.values());
  return own
    .filter(({ id, timeMs }) => !retained.has(id) && timeMs < nowMs - recentBackupsMs)
    .map(({ id }) => id);
}

/**
 * Pure: the backup whose id begins with `prefix`; for "" the latest. Throws NOT_FOUND, and INVALID_ARGUMENT when the
 * user must choose.
 */
export function chooseSnapshot(
  snapshots: readonly ClusterSnapshot[],
  prefix: string,
): ClusterSnapshot {
  const matching = snapshots.filter(({ id }) => id.startsWith(prefix));
  const latest = lastOfEach(matching, ({ host, id }) => (prefix === "" ? host : id));
  const [only] = latest;
  if (only === undefined) {
    const text =
      prefix === ""
        ? "the repository has no backup of a swarm: check its location"
        : `the repository has no backup ${prefix} of a swarm: --list shows those that it has`;
    throw new ClusterError("NOT_FOUND", text);
  }
  if (latest.length === 1) return only;
  const choices = latest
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
