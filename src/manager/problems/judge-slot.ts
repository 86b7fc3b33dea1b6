import type { Task } from "../../gen/skep/Task.ts";
import { durationMs } from "../../model/time.ts";
import { hostnameOf } from "../../model/volumes/copies.ts";
import { volumesOfTask } from "../../model/volumes/tracking.ts";
import type { StoreView } from "../../store/store-view.ts";
import { isPullNote } from "../../syntax/pull-note.ts";
import { mentionsVolume } from "../../syntax/volume-note.ts";
import { causeOf, hasFailed } from "../failures/task-failure.ts";
import type { Slot } from "../orchestrator/slots.ts";
import {
  hasEnded,
  isUnassigned,
  observedAtMs,
  observedState,
  runningAtMs,
} from "../orchestrator/task-facts.ts";
import { sameTaskSpec } from "../orchestrator/updates/dirty.ts";
import { withVolumeNote } from "../volumes/task-notes.ts";

/** How long a task may stay in one step of an ordinary start, update or move. */
export const patienceMs = 300_000;
/** So many failures of one slot in a row, within `loopWindowMs`, are a crash loop. */
const loopFailures = 3;
const loopWindowMs = 1_800_000;
/** The loop is over when a task has run this long, and twice as long as any of those that failed. */
const recoveredMs = 60_000;

export type SlotVerdict =
  | { readonly state: "running" | "starting" | "completed" }
  | { readonly state: "missing" | "volume"; readonly reason: string };

export interface SlotContext {
  readonly view: StoreView;
  readonly nowMs: number;
  /** During an update, successors wait for the places of the tasks that they replace. */
  readonly isUpdating: boolean;
}

/** Pure: whether the slot runs, and if not, whether that is in order. */
export function judgeSlot(slot: Slot, context: SlotContext): SlotVerdict {
  const { view, nowMs } = context;
  if (slot.tasks.some((task) => isUp(task, view))) return { state: "running" };
  const live = slot.clean.at(-1) ?? slot.dirty.at(-1);
  const before = slot.tasks.findLast(({ id }) => id !== live?.id);
  const changedMs = Math.max(0, ...slot.tasks.map(observedAtMs));
  const startPeriodMs = durationMs(live?.spec?.container?.healthcheck?.startPeriod, 0);
  const isLate = nowMs - changedMs > patienceMs + startPeriodMs;
  const obstacle = live && obstacleOf(live, isLate, context);
  if (obstacle !== undefined) return obstacle;
  if (before !== undefined && observedState(before) === "COMPLETE" && !hasFailed(before)) {
    return { state: "completed" };
  }
  const loss = before && lossOf(before, view);
  if (slot.finished) {
    const reason = `${loss ?? "a task was stopped"}, and its restart policy allows no further attempt`;
    return { state: "missing", reason };
  }
  if (loss !== undefined) return { state: "missing", reason: loss };
  if (live === undefined || !isLate) return { state: "starting" };
  const reason = `a task does not get beyond the state ${observedState(live).toLowerCase()}`;
  return { state: "missing", reason };
}

/** Pure: the latest failed task of a slot that is in a crash loop; undefined if it is in none. */
export function crashOf(slot: Slot, nowMs: number): Task | undefined {
  if (slot.finished || slot.tasks.length < loopFailures) return undefined;
  const ended = slot.tasks.filter(hasEnded).slice(-loopFailures);
  const [first, last] = [ended[0], ended[loopFailures - 1]];
  if (first === undefined || last === undefined || !ended.every(hasFailed)) return undefined;
  const current = slot.clean.at(-1) ?? slot.dirty.at(-1) ?? last;
  if (observedAtMs(last) - observedAtMs(first) > loopWindowMs) return undefined;
  if (!ended.every((task) => sameTaskSpec(task, current))) return undefined;
  if (observedState(current) !== "RUNNING") return last;
  const lives = ended.map((task) => observedAtMs(task) - (runningAtMs(task) ?? observedAtMs(task)));
  const hasRunMs = nowMs - (runningAtMs(current) ?? nowMs);
  return hasRunMs < Math.max(recoveredMs, 2 * Math.max(...lives)) ? last : undefined;
}

/** Whether the task runs on a node that is not down. */
export function isUp(task: Task, view: StoreView): boolean {
  if (observedState(task) !== "RUNNING") return false;
  return (view.get("node", task.nodeId)?.status?.state ?? "DOWN") !== "DOWN";
}

function obstacleOf(
  task: Task,
  isLate: boolean,
  { view, isUpdating }: SlotContext,
): SlotVerdict | undefined {
  const reason = withVolumeNote(view, task).status?.err ?? "";
  if (reason === "" || isPullNote(reason) || reason.startsWith("warning: ")) return undefined;
  if (mentionsVolume(reason)) {
    const isOnItsWay = volumesOfTask(view, task).some(
      ({ transfer, home }) => transfer !== null || home?.isNew,
    );
    return isOnItsWay && !isLate ? undefined : { state: "volume", reason };
  }
  return isLate || (isUnassigned(task) && !isUpdating) ? { state: "missing", reason } : undefined;
}

/** Why the slot has lost this task; undefined if it was stopped on request. */
function lossOf(task: Task, view: StoreView): string | undefined {
  if (hasFailed(task)) return causeOf(task);
  const node = view.get("node", task.nodeId);
  return node?.status?.state === "DOWN" ? `node ${hostnameOf(node)} is down` : undefined;
}
