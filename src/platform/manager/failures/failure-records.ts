import type { Failure } from "../../../gen/skep/Failure.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { observedAtMs } from "../../../manager/orchestrator/task-facts.ts";
import { failureKey, killsOf, limitText, memoryLimitOf } from "../../../model/memory-kills.ts";
import { timestampMs, toTimestamp } from "../../../model/time.ts";
import { hostnameOf } from "../../../model/volumes/copies.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { killedAtMs } from "../monitoring/metrics/current-kills.ts";
import { causeOf } from "./task-failure.ts";

const recordsMax = 10;
/** The latest records stay, whatever they say. */
const latestKept = 3;
/** A failure after so long a time without one begins a new series. */
const seriesGapMs = 600_000;
const causeLengthMax = 1_000;

/** Pure: the record of a failed task, without its log. */
export function failureOf(task: Task, view: StoreView): Failure {
  const node = view.get("node", task.nodeId);
  const hostname = node === undefined ? task.nodeId : hostnameOf(node);
  const isGlobal = task.slot === 0 && !view.get("service", task.serviceId)?.spec?.replicatedJob;
  return {
    taskId: task.id,
    taskName: `${task.serviceAnnotations?.name ?? ""}.${isGlobal ? task.nodeId : task.slot}`,
    hostname,
    image: task.spec?.container?.image ?? "",
    at: toTimestamp(observedAtMs(task)),
    cause: causeOf(task).slice(0, causeLengthMax),
    logLines: [],
    logError: "",
    count: 1,
    beginsSeries: false,
    ...(killsOf(task) > 0 && { memoryKills: killsOf(task) }),
  };
}

/** Pure: the record of `count` kills for memory that did not make the task fail, without its log. */
export function killRecordOf(task: Task, view: StoreView, count: number): Failure {
  return {
    ...failureOf(task, view),
    at: toTimestamp(killedAtMs(task)),
    cause: `out of memory: the kernel killed a process of the task; ${limitText(memoryLimitOf(task.spec))}`,
    count,
    isKill: true,
  };
}

/** Pure: whether the failure would say more than the records: it begins a series, or its series has no such failure. */
export function isNews(records: readonly Failure[], failure: Failure): boolean {
  return beginsSeries(records, failure) || !repeats([...records, failure], records.length);
}

/**
 * Pure: the records with a further one. Repetitions go first, and then the oldest. The service's first failure and the
 * first of the latest series always stay.
 */
export function withFailure(records: readonly Failure[], failure: Failure): Failure[] {
  if (records.some((record) => failureKey(record) === failureKey(failure))) return [...records];
  let kept = [...records, { ...failure, beginsSeries: beginsSeries(records, failure) }];
  const older = kept.length - 1 - latestKept;
  if (older > 0 && repeats(kept, older)) kept = without(kept, older);
  if (kept.length <= recordsMax) return kept;
  const seriesStart = kept.findLastIndex((record) => record.beginsSeries);
  // A series with ever new causes must not push out the earlier ones.
  const isLong = kept.length - seriesStart > recordsMax / 2;
  return without(kept, isLong ? seriesStart + 1 : 1);
}

function beginsSeries(records: readonly Failure[], { at }: Failure): boolean {
  const last = records.at(-1);
  return last === undefined || timestampMs(at) - timestampMs(last.at) > seriesGapMs;
}

/** Whether an earlier record of the same series has the image and the cause of the one at `index`. */
function repeats(records: readonly Failure[], index: number): boolean {
  const upTo = records.slice(0, index + 1);
  const seriesStart = upTo.findLastIndex((record) => record.beginsSeries);
  const kinds = upTo.slice(Math.max(0, seriesStart)).map(kindOf);
  return kinds.slice(0, -1).includes(kinds.at(-1) ?? "");
}

// Errors name the ids of tasks and containers, which differ each time.
function kindOf({ image, cause }: Failure): string {
  return `${image} ${cause.replaceAll(/[0-9a-z]{25,}/g, "")}`;
}

/** The next record takes over the count, and the beginning of the series if it belongs to it. */
function without(records: readonly Failure[], index: number): Failure[] {
  const [gone, next] = records.slice(index);
  if (gone === undefined || next === undefined) return [...records];
  const merged = {
    ...next,
    count: next.count + gone.count,
    beginsSeries: next.beginsSeries || gone.beginsSeries,
  };
  return records.toSpliced(index, 2, merged);
}
