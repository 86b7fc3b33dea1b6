import { isStalled, pullNote, type Transfer } from "../../../api/syntax/pull-note.ts";
import { isPull, type TaskReasonInfo } from "../../../api/syntax/reasons/kinds.ts";
import type { Clock, Timer } from "../../../base/clock.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import type { TaskStatus } from "../../../gen/skep/TaskStatus.ts";
import { reasonOf } from "../../../model/reasons.ts";

/** Each progress note is a Raft write, so the next update waits this long for each note that the last update sent. */
const noteIntervalMs = 2_000;
/** Long transfers are updated less often: the next update waits for the youngest transfer's age divided by this. */
const ageToDelayRatio = 20;
/** Caps both of these delays. A node with over 30 waiting tasks can therefore exceed one note per `noteIntervalMs`. */
const delayMsMax = 60_000;

export interface PullNotesDeps {
  /** The running transfers, by the reference of their image. */
  readonly transfers: () => ReadonlyMap<string, Transfer>;
  readonly tasks: () => readonly { readonly task: Task; readonly status: TaskStatus }[];
  /** Shows a note in the status of a task; "" removes it. */
  readonly show: (taskId: string, note: string, reason?: TaskReasonInfo) => void;
  readonly clock: Clock;
}

/** Shows image download progress in the status of waiting tasks. Short transfers are not shown. */
export class PullNotes {
  readonly #deps: PullNotesDeps;
  #nextUpdate: { readonly timer: Timer; readonly atMs: number } | undefined;
  /** Until this monotonic time, the notes of the last update rule out another update. */
  #rateLimitedUntilMs = 0;

  constructor(deps: PullNotesDeps) {
    this.#deps = deps;
  }

  /** Call it when a transfer has begun or ended. */
  follow(): void {
    if (this.#deps.transfers().size > 0) {
      const rateLimitMs = this.#rateLimitedUntilMs - this.#deps.clock.monotonic();
      this.#updateWithin(Math.max(noteIntervalMs, rateLimitMs));
      return;
    }
    this.#rateLimitedUntilMs = 0;
    this.#update();
  }

  stop(): void {
    this.#nextUpdate?.timer.cancel();
    this.#nextUpdate = undefined;
  }

  // Schedules an update, unless one is already due sooner.
  #updateWithin(delayMs: number): void {
    const { clock } = this.#deps;
    const atMs = clock.monotonic() + delayMs;
    if (this.#nextUpdate !== undefined && this.#nextUpdate.atMs <= atMs) return;
    this.stop();
    this.#nextUpdate = { timer: clock.setTimer(delayMs, () => this.#update()), atMs };
  }

  #update(): void {
    this.stop();
    const { tasks, show, clock } = this.#deps;
    const transfers = this.#deps.transfers();
    const nowMs = clock.monotonic();
    let shown = 0;
    for (const { task, status } of tasks()) {
      if (status.state !== "PREPARING") continue;
      const transfer = transfers.get(task.spec?.container?.image ?? "");
      const hasPullNote = isPull(reasonOf({ status })?.kind);
      if (transfer === undefined && !hasPullNote) continue;
      const note = transfer === undefined ? "" : pullNote(transfer, nowMs);
      // A task's current note is stored in the `err` field of its status.
      if (note === status.err) continue;
      show(
        task.id,
        note,
        transfer && { kind: isStalled(transfer, nowMs) ? "pull-stalled" : "pulling" },
      );
      shown += 1;
    }
    if (transfers.size === 0) return;
    const rateLimitMs = Math.min(noteIntervalMs * shown, delayMsMax);
    this.#rateLimitedUntilMs = nowMs + rateLimitMs;
    const agesMs = [...transfers.values()].map(({ firstAtMs }) => nowMs - firstAtMs);
    const youngestAgeMs = Math.min(...agesMs);
    const ageDelayMs = Math.min(youngestAgeMs / ageToDelayRatio, delayMsMax);
    this.#updateWithin(Math.max(noteIntervalMs, rateLimitMs, ageDelayMs));
  }
}
