import type { Failure } from "../../../../gen/skep/Failure.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import { observedAtMs } from "../../../../manager/orchestrator/task-queries.ts";
import {
  failureKey,
  killsOf,
  memoryLimitOf,
  memoryLimitText,
} from "../../../../model/memory-kills.ts";
import { timestampMs, toTimestamp } from "../../../../model/time.ts";
import { hostnameOf } from "../../../../model/volumes/copies.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { killedAtMs } from "../metrics/current-kills.ts";
import { causeOf } from "./task-failure.ts";

const recordsMax = 10;
/** This many of the latest records are always retained, even if they are repeats. */
const latestRetained = 3;
/** A failure after a gap this long starts a new series. */
const seriesGapMs = 600_000;
const causeLengthMax = 1_000;

/** Builds the record of a failed task, without its log. */
export function failureOf(task: Task, view: StoreView): Failure {
  const node = view.get("node", task.nodeId);
  const hostname = node === undefined ? task.nodeId : hostnameOf(node);
  // Slot 0 marks a global task, except in a replicated job, whose slots start at 0.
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

/** Builds the record of `count` OOM kills that the task survived, without its log. */
export function killRecordOf(task: Task, view: StoreView, count: number): Failure {
  return {
    ...failureOf(task, view),
    at: toTimestamp(killedAtMs(task)),
    cause: `out of memory: the kernel killed a process of the task; ${memoryLimitText(memoryLimitOf(task.spec))}`,
    count,
    isKill: true,
  };
}

/** Whether the failure starts a new series, or has a cause that is new to the current series. */
export function isNewFailureCause(records: readonly Failure[], failure: Failure): boolean {
  return beginsSeries(records, failure) || !isRepeat([...records, failure], records.length);
}

/**
 * Appends a failure and trims the records, evicting repeats first and then the oldest. The service's first failure and
 * the first of the latest series are never evicted.
 */
export function withFailure(records: readonly Failure[], failure: Failure): Failure[] {
  if (records.some((record) => failureKey(record) === failureKey(failure))) return [...records];
  let result = [...records, { ...failure, beginsSeries: beginsSeries(records, failure) }];
  // The record that has just dropped out of the latest ones. Index 0, the first failure, is never evicted.
  const candidateIndex = result.length - 1 - latestRetained;
  if (candidateIndex > 0 && isRepeat(result, candidateIndex))
    result = mergeIntoNext(result, candidateIndex);
  if (result.length <= recordsMax) return result;
  const seriesStart = result.findLastIndex((record) => record.beginsSeries);
  // A long series with many distinct causes must not evict earlier series, so it loses its own second record.
  const isLongSeries = result.length - seriesStart > recordsMax / 2;
  const evictedIndex = isLongSeries ? seriesStart + 1 : 1;
  return mergeIntoNext(result, evictedIndex);
}

function beginsSeries(records: readonly Failure[], { at }: Failure): boolean {
  const last = records.at(-1);
  return last === undefined || timestampMs(at) - timestampMs(last.at) > seriesGapMs;
}

/** Whether an earlier record in the same series has the same image and cause as the record at `index`. */
function isRepeat(records: readonly Failure[], index: number): boolean {
  const upTo = records.slice(0, index + 1);
  const seriesStart = upTo.findLastIndex((record) => record.beginsSeries);
  const signatures = upTo.slice(Math.max(0, seriesStart)).map(signatureOf);
  return signatures.slice(0, -1).includes(signatures.at(-1) ?? "");
}

// Strips task and container ids, which differ on every failure.
function signatureOf({ image, cause }: Failure): string {
  return `${image} ${cause.replaceAll(/[0-9a-z]{25,}/g, "")}`;
}

/** Removes the record at `index`. The next record inherits its count and its `beginsSeries` flag. */
function mergeIntoNext(records: readonly Failure[], index: number): Failure[] {
  const [removed, next] = records.slice(index);
  if (removed === undefined || next === undefined) return [...records];
  const merged = {
    ...next,
    count: next.count + removed.count,
    beginsSeries: next.beginsSeries || removed.beginsSeries,
  };
  return records.toSpliced(index, 2, merged);
}
