import type { Service } from "../../../../gen/skep/Service.ts";
import { haveSameSpec } from "../../../../manager/orchestrator/dirty.ts";
import { hasFailed, mayRestart } from "../../../../manager/orchestrator/restart-policy.ts";
import type { Slot } from "../../../../manager/orchestrator/slots.ts";
import {
  createdAtMs,
  endedByItself,
  observedAtMs,
  runningAtMs,
} from "../../../../manager/orchestrator/task-queries.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { evaluateSlot, isUp, runDurationMs } from "./evaluate-slot.ts";

/** A task that ran longer than this counts as having worked, however it ended. */
const lifeMsMax = 300_000;
/** A task counts as recovered once it has run twice as long as its failed predecessors, plus this margin. */
const marginMs = 2_000;

/**
 * Whether a slot is not working and not about to: its task is unschedulable, will not be replaced, or keeps failing.
 * This clears sooner than the crash loop problem, which lingers so that alerts do not flap.
 */
export function isBroken(view: StoreView, service: Service, slot: Slot, nowMs: number): boolean {
  const verdict = evaluateSlot(view, service, slot, nowMs);
  if (verdict.state === "completed") return false;
  // After a task failure or a node loss, the replacement may well work. Any other cause will not go away by itself.
  if ("cause" in verdict && !["failure", "node-down"].includes(verdict.cause.kind)) return true;
  return keepsFailing(view, slot, nowMs);
}

/** Whether the last two tasks of the same spec failed quickly, and the current task has not outlived them. */
function keepsFailing(view: StoreView, slot: Slot, nowMs: number): boolean {
  const { dirty: liveOutdated, clean: liveUpToDate } = slot;
  const live = [...liveOutdated, ...liveUpToDate];
  const running = live.find((task) => isUp(task, view));
  const current = running ?? live.at(-1) ?? slot.tasks.at(-1);
  if (current === undefined) return false;
  const ended = slot.tasks.filter((task) => endedByItself(task) && haveSameSpec(task, current));
  const [secondLast, last] = ended.slice(-2);
  if (!secondLast || !last || !hasFailed(secondLast) || !hasFailed(last)) return false;
  // A slot that has used up its restart attempts is `finished`, unless an update or start has given it a new task.
  // Such a task is a fresh start, against which the earlier failures do not count.
  const hasFreshStart = !slot.finished && !mayRestart(last, slot.tasks);
  if (hasFreshStart) return false;
  const lifeMs = Math.max(runDurationMs(secondLast), runDurationMs(last));
  const areFailuresOld = createdAtMs(current) - observedAtMs(last) > lifeMsMax;
  if (lifeMs > lifeMsMax || areFailuresOld) return false;
  return running === undefined || nowMs - (runningAtMs(running) ?? 0) < 2 * lifeMs + marginMs;
}
