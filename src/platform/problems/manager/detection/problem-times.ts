import { isDeepStrictEqual } from "node:util";
import type { Cluster } from "../../../../gen/skep/Cluster.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { ProblemTime } from "../../../../gen/skep/ProblemTime.ts";
import { receiversOf } from "../../../../model/alert-receivers.ts";
import type { Store } from "../../../../store/store.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { conditionKeys, levelKeys, retentionMs } from "./conditions.ts";
import { silenceEndMs, silencesOf } from "./silences.ts";

/** A problem that reappears within this time keeps its start time, since a new leader may not see it at first. */
const gapMsMax = 60_000;
/** Above this limit, resolved problems are dropped first, and then the per-level entries. */
const timesMax = 2_000;

/** Updates the problems' start and end times. A resolved problem is retained until its receivers have been notified. */
export function nextProblemTimes(
  cluster: Pick<Cluster, "problemTimes" | "webhook" | "receivers">,
  problems: readonly Problem[],
  nowMs: number,
): ProblemTime[] {
  const alertedKeys = new Set(openAlertsOf(cluster).flatMap(levelKeys));
  // `goneMs` is the time at which a problem ended, or 0 while it lasts.
  const known = (cluster.problemTimes?.list ?? []).filter(
    ({ id, goneMs }) =>
      goneMs === 0 || nowMs - goneMs < retentionMs(id, gapMsMax) || alertedKeys.has(id),
  );
  const starts = new Map(known.map(({ id, sinceMs }) => [id, sinceMs]));
  const present = timedKeys(cluster, problems);
  return [
    ...[...present]
      .sort((a, b) => a.localeCompare(b))
      .map((id) => ({ id, sinceMs: starts.get(id) ?? nowMs, goneMs: 0 })),
    ...known
      .filter(({ id }) => !present.has(id))
      .map((time) => ({ ...time, goneMs: time.goneMs || nowMs })),
  ].slice(0, timesMax);
}

/** Writes `Cluster.problem_times` if a problem has come, gone or changed its level. */
export async function saveProblemTimes(
  store: Store,
  problems: readonly Problem[],
  nowMs: number,
): Promise<void> {
  const stored = store.view().cluster()?.problemTimes?.list ?? [];
  const storedKeys = new Set(stored.filter(({ goneMs }) => !goneMs).map(({ id }) => id));
  if (isDeepStrictEqual(storedKeys, timedKeys(store.view().cluster() ?? {}, problems))) return;
  await store.update((tx) => {
    const cluster = tx.cluster();
    if (cluster)
      tx.update("cluster", {
        ...cluster,
        problemTimes: { list: nextProblemTimes(cluster, problems, nowMs) },
      });
  });
}

/** Adds to each problem its start time and, if it is silenced, the end of the silence. */
export function withProblemTimes(
  view: StoreView,
  problems: readonly Problem[],
  nowMs: number,
): Problem[] {
  const times = nextProblemTimes(view.cluster() ?? {}, problems, nowMs);
  const starts = new Map(times.map(({ id, sinceMs }) => [id, sinceMs]));
  const silences = silencesOf(view, nowMs);
  const byId = new Map(problems.map((problem) => [problem.id, problem]));
  return problems.map((problem) => {
    const silencedUntilMs = silenceEndMs(view, silences, problem, byId);
    return {
      sinceMs: starts.get(problem.id) ?? nowMs,
      ...problem,
      ...(silencedUntilMs > 0 && { silencedUntilMs }),
    };
  });
}

/**
 * The keys whose times are stored: one per problem, and further ones such as for each severity level that it has
 * reached.
 */
function timedKeys(
  cluster: Pick<Cluster, "webhook" | "receivers">,
  problems: readonly Problem[],
): Set<string> {
  return new Set([...conditionKeys(problems, openAlertsOf(cluster))].slice(0, timesMax));
}

function openAlertsOf(cluster: Pick<Cluster, "webhook" | "receivers">): Problem[] {
  return receiversOf(cluster).flatMap(({ told }) => told);
}
