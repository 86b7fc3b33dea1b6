import type { Service } from "../../../gen/skep/Service.ts";
import { haveSameSpec } from "../../../manager/orchestrator/dirty.ts";
import { hasFailed, mayRestart } from "../../../manager/orchestrator/restart-policy.ts";
import type { Slot } from "../../../manager/orchestrator/slots.ts";
import {
  createdAtMs,
  endedByItself,
  observedAtMs,
  runningAtMs,
} from "../../../manager/orchestrator/task-facts.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { isUp, judgeSlot, lifeOf } from "./judge-slot.ts";

/** Tasks that have run for longer have worked, however they have ended. */
const lifeMsMax = 300_000;
/** A task has got over the fault of its predecessors when it has run twice as long as they, and this much more. */
const marginMs = 2_000;

/**
 * Pure: whether the slot does not work and is not about to: its task has no place, it gets none, or its tasks keep
 * failing. A crash loop is a problem for longer, so that an alert does not come and go.
 */
export function isBroken(view: StoreView, service: Service, slot: Slot, nowMs: number): boolean {
  const verdict = judgeSlot(view, service, slot, nowMs);
  if (verdict.state === "completed") return false;
  if ("cause" in verdict && !["failure", "node-down"].includes(verdict.cause.kind)) return true;
  const live = [...slot.dirty, ...slot.clean];
  const up = live.find((task) => isUp(task, view));
  const current = up ?? live.at(-1) ?? slot.tasks.at(-1);
  if (current === undefined) return false;
  const ended = slot.tasks.filter((task) => endedByItself(task) && haveSameSpec(task, current));
  const [first, last] = ended.slice(-2);
  if (!first || !last || !hasFailed(first) || !hasFailed(last)) return false;
  // The slot was given up, and an update or a start has granted it another task.
  if (!slot.finished && !mayRestart(last, slot.tasks)) return false;
  const lifeMs = Math.max(lifeOf(first), lifeOf(last));
  if (lifeMs > lifeMsMax || createdAtMs(current) - observedAtMs(last) > lifeMsMax) return false;
  return up === undefined || nowMs - (runningAtMs(up) ?? 0) < 2 * lifeMs + marginMs;
}
