import type { Failures } from "../../../../gen/skep/Failures.ts";
import type { KillCount } from "../../../../gen/skep/KillCount.ts";
import type { KillSeries } from "../../../../gen/skep/KillSeries.ts";
import type { MemoryKills } from "../../../../gen/skep/MemoryKills.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import type { TaskSpec } from "../../../../gen/skep/TaskSpec.ts";
import { observedAtMs } from "../../../../manager/orchestrator/task-queries.ts";
import { killsOf, memoryLimitOf } from "../../../../model/memory-kills.ts";
import { timestampMs } from "../../../../model/time.ts";

/** OOM kills are counted over this window. A series of kills ends after this long without one. */
const windowMs = 3_600_000;
/** Kills on a node are counted in buckets of this length. */
const stepMs = 300_000;
/** Above this many buckets, the oldest are dropped. */
const countsMax = 650;

const noKills: MemoryKills = { counted: {}, recent: [], series: null };

/** The number of a task's OOM kills that are not yet stored with its service. */
export function unrecordedKills(service: Service | undefined, task: Task): number {
  const kills = killsOf(task);
  if (kills === 0) return 0;
  return Math.max(0, kills - (service?.failures?.kills?.counted[task.id] ?? 0));
}

/** An upper bound on when the leader learned of the task's last kill. A kill does not update the status timestamp. */
export function killedAtMs(task: Task): number {
  return Math.max(observedAtMs(task), timestampMs(task.meta?.updatedAt));
}

/** A service's OOM kills in the hour before `nowMs`, including the not yet stored kills of these tasks. */
export function currentKills(service: Service, tasks: Iterable<Task>, nowMs: number): MemoryKills {
  const stored = service.failures?.kills ?? noKills;
  const newlyKilled = [...tasks].filter((task) => unrecordedKills(service, task) > 0);
  if (stored === noKills && newlyKilled.length === 0) return noKills;
  const counted = { ...stored.counted };
  let { recent, series } = stored;
  if (hasOutdatedSeries(service)) series = null;
  for (const task of newlyKilled.sort((a, b) => killedAtMs(a) - killedAtMs(b))) {
    const [count, atMs] = [unrecordedKills(service, task), killedAtMs(task)];
    counted[task.id] = killsOf(task);
    recent = withCount(recent, { nodeId: task.nodeId, count, atMs });
    const earlier = series && isRecent(series, atMs) ? series.count : 0;
    const next = { ...imageAndLimitOf(task.spec), count: earlier + count, atMs };
    if (matchesSpec(next, service.spec?.task)) series = next;
  }
  return {
    counted,
    recent: recent.filter((count) => isRecent(count, nowMs)),
    series: series && isRecent(series, nowMs) ? series : null,
  };
}

/**
 * Whether the stored series is for a different image or memory limit. It must then be deleted, or a rollback would
 * revive it.
 */
export function hasOutdatedSeries({ failures, spec }: Service): boolean {
  const series = failures?.kills?.series;
  return series ? !matchesSpec(series, spec?.task) : false;
}

/** The value to store in `Service.failures`. Retains per-task counts only where needed to prevent double counting. */
export function killsToStore(
  kills: MemoryKills,
  mayBeSeenAgain: (taskId: string) => boolean,
): Pick<Failures, "kills"> {
  const counted = Object.entries(kills.counted).filter(([taskId]) => mayBeSeenAgain(taskId));
  if (counted.length + kills.recent.length === 0) return {};
  return { kills: { ...kills, counted: Object.fromEntries(counted) } };
}

// A time far ahead comes from a clock that was wrong, and must not keep a problem alive.
function isRecent({ atMs }: { readonly atMs: number }, nowMs: number): boolean {
  return Math.abs(nowMs - atMs) < windowMs;
}

function withCount(counts: readonly KillCount[], added: KillCount): KillCount[] {
  const stepOf = ({ atMs }: KillCount) => Math.floor(atMs / stepMs);
  const same = counts.find(
    (candidate) => candidate.nodeId === added.nodeId && stepOf(candidate) === stepOf(added),
  );
  const count = added.count + (same?.count ?? 0);
  return [...counts.filter((candidate) => candidate !== same), { ...added, count }].slice(
    -countsMax,
  );
}

function imageAndLimitOf(
  spec: TaskSpec | null | undefined,
): Pick<KillSeries, "image" | "limitBytes"> {
  return { image: spec?.container?.image ?? "", limitBytes: memoryLimitOf(spec) };
}

function matchesSpec(series: KillSeries, spec: TaskSpec | null | undefined): boolean {
  const { image, limitBytes } = imageAndLimitOf(spec);
  return series.image === image && series.limitBytes === limitBytes;
}
