import type { Service } from "../../../gen/skep/Service.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { reasonOf } from "../../../model/reasons.ts";
import type { Action } from "../actions.ts";
import { planRecovery } from "../revisions/recovery.ts";
import type { Slot } from "../slots.ts";
import { createdAtMs, stopTask } from "../task-queries.ts";
import { isPausedByFailure } from "../update-status.ts";
import { type Alternation, alternationOf } from "./alternation.ts";
import { heldAfterFailure } from "./held-handovers.ts";
import { isSlotWorking } from "./update-progress.ts";

export interface PausePlan {
  readonly actions: Action[];
  /** The slots whose old task must not stop yet. */
  readonly held: ReadonlySet<Slot>;
  readonly alternation: Alternation | undefined;
}

/** Plans the actions of a paused update or rollback. */
export function planPause(service: Service, slots: readonly Slot[], nowMs: number): PausePlan {
  const held = isPausedByFailure(service)
    ? heldAfterFailure(service, slots, nowMs)
    : new Set<Slot>();
  const alternation = alternationOf(service, slots, nowMs);
  // The task has been waiting for its turn since before the old task was restarted, and no old task works yet.
  const awaitsTurn = ({ dirty }: Slot, task: Task) =>
    alternation?.worksOld === false && dirty.every((old) => createdAtMs(old) > createdAtMs(task));
  // Withdraw successors that would take over despite the pause, once the old task crashes or capacity frees up.
  const isWithdrawn = (slot: Slot, task: Task) =>
    (held.has(slot) && task.desiredState === "READY" && !awaitsTurn(slot, task)) ||
    reasonOf(task)?.kind === "no-node";
  const unstarted = slots
    .filter((slot) => slot.outdated && isSlotWorking(slot))
    .flatMap((slot) => slot.clean.filter((task) => isWithdrawn(slot, task)));
  const actions = [...unstarted.map(stopTask), ...planRecovery(service, slots, nowMs)];
  return { actions, held, alternation };
}
