import { isAboutVolume, isPull } from "../../../../api/syntax/reasons/kinds.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import { haveSameSpec } from "../../../../manager/orchestrator/dirty.ts";
import { hasFailed } from "../../../../manager/orchestrator/restart-policy.ts";
import type { Slot } from "../../../../manager/orchestrator/slots.ts";
import {
  hasEnded,
  isUnassigned,
  observedAtMs,
  observedState,
  runningAtMs,
} from "../../../../manager/orchestrator/task-queries.ts";
import { isUpdating } from "../../../../manager/orchestrator/update-status.ts";
import { waitReasonOf } from "../../../../model/reasons.ts";
import { isUpOn } from "../../../../model/unreachable.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import type { Cause } from "./fault.ts";
import { changedAtMs, slotStalledSinceMs } from "./stalled-since.ts";
import { withVolumeNote } from "./volume-notes.ts";

/** This long without progress is a problem. */
export const progressTimeoutMs = 300_000;
/** This many consecutive failures of a slot within `loopWindowMs` are a crash loop. */
const loopFailures = 3;
const loopWindowMs = 1_800_000;
/** The loop is over when a task has run this long, and twice as long as the last two that failed. */
const recoveredMs = 60_000;

export type SlotVerdict =
  | { readonly state: "running" | "starting" | "completed" }
  | { readonly state: "missing" | "volume"; readonly cause: Cause };

/** Evaluates whether a slot is running, and if not, whether that is expected. */
export function evaluateSlot(
  view: StoreView,
  service: Service,
  slot: Slot,
  nowMs: number,
): SlotVerdict {
  if (slot.tasks.some((task) => isUp(task, view))) return { state: "running" };
  // The task that is trying to start: an up-to-date (`clean`) one if possible, or else an outdated (`dirty`) one.
  const live = slot.clean.at(-1) ?? slot.dirty.at(-1);
  const previous = slot.tasks.findLast(({ id }) => id !== live?.id);
  const stalledMs = nowMs - slotStalledSinceMs(view, service, slot);
  const blocker = live && blockerOf(service, withVolumeNote(view, live), stalledMs, nowMs);
  if (blocker !== undefined) return blocker;
  if (live && previous && hasExtendedStartPeriod(live))
    return { state: "missing", cause: { kind: "blocked", task: live } };
  const isLate = live !== undefined && stalledMs > progressTimeoutMs;
  const hasCompleted =
    previous !== undefined && observedState(previous) === "COMPLETE" && !hasFailed(previous);
  if (hasCompleted && !isLate && live?.desiredState !== "RUNNING") return { state: "completed" };
  const loss = previous && lossOf(previous, view);
  // A slot is `finished` if it has no live task, and its restart policy allows no new one.
  if (slot.finished) return { state: "missing", cause: { kind: "given-up", after: loss } };
  if (loss !== undefined) return { state: "missing", cause: loss };
  return isLate
    ? { state: "missing", cause: { kind: "stuck", task: live } }
    : { state: "starting" };
}

/** The latest failed task if the slot is in a crash loop, otherwise undefined. */
export function crashOf(slot: Slot, nowMs: number): Task | undefined {
  if (slot.finished || slot.tasks.length < loopFailures) return undefined;
  const ended = slot.tasks.filter(hasEnded).slice(-loopFailures);
  const [first, last] = [ended[0], ended[loopFailures - 1]];
  if (first === undefined || last === undefined || !ended.every(hasFailed)) return undefined;
  const current = slot.clean.at(-1) ?? slot.dirty.at(-1) ?? last;
  if (observedAtMs(last) - observedAtMs(first) > loopWindowMs) return undefined;
  if (!ended.every((task) => haveSameSpec(task, current))) return undefined;
  if (observedState(current) !== "RUNNING")
    return hasExtendedStartPeriod(current) ? undefined : last;
  const hasRunMs = nowMs - (runningAtMs(current) ?? nowMs);
  // Skip the first failed task, which may have run for weeks before the loop began.
  const longestFailedRunMs = Math.max(...ended.slice(1).map(runDurationMs));
  const hasRecovered = hasRunMs >= Math.max(recoveredMs, 2 * longestFailedRunMs);
  return hasRecovered ? undefined : last;
}

/** How long an ended task was running. */
export function runDurationMs(task: Task): number {
  return observedAtMs(task) - (runningAtMs(task) ?? observedAtMs(task));
}

/** Whether the task runs, as far as the managers can tell. */
export function isUp(task: Task, view: StoreView): boolean {
  return isUpOn(view.get("node", task.nodeId), task);
}

/** Whether the task is past its health check deadline, and is only given more time because it has persistent data. */
function hasExtendedStartPeriod(task: Task): boolean {
  return waitReasonOf(task) === "health-check" && Boolean(task.status?.err);
}

function blockerOf(
  service: Service,
  task: Task,
  stalledMs: number,
  nowMs: number,
): SlotVerdict | undefined {
  const wait = waitReasonOf(task);
  if (!task.status?.err || isPull(wait)) return undefined;
  const cause = { kind: "blocked", task } as const;
  // A volume transfer has no time limit, but is reported if it keeps the service down for long.
  if (wait === "volume-transfer" && nowMs - changedAtMs(task) <= progressTimeoutMs)
    return undefined;
  // The task waits for another service to give up its data. A negative time means that this is not overdue yet.
  if (wait === "handover" && stalledMs < 0) return undefined;
  if (isAboutVolume(wait)) return { state: "volume", cause };
  // During an update it is normal for new tasks to wait for the resources of those they replace.
  const isUnschedulable = isUnassigned(task) && !isUpdating(service);
  return isUnschedulable || stalledMs > progressTimeoutMs ? { state: "missing", cause } : undefined;
}

/** Why the slot has lost this task; undefined if it was stopped on request. */
function lossOf(task: Task, view: StoreView): Cause | undefined {
  if (hasFailed(task)) return { kind: "failure", task };
  const node = view.get("node", task.nodeId);
  return node?.status?.state === "DOWN" ? { kind: "node-down", node } : undefined;
}
