import { isDeepStrictEqual } from "node:util";
import type { AssignmentsMessage } from "../../gen/skep/AssignmentsMessage.ts";
import type { CheckpointResponse } from "../../gen/skep/CheckpointResponse.ts";
import type { SessionMessage } from "../../gen/skep/SessionMessage.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { isOlderStateError } from "../../model/node-history.ts";
import { atLeast } from "../../model/task-state.ts";
import type { AssignmentSet } from "./assignment-set.ts";

/** Earlier addresses are forgotten, so the node may try them again. */
const addressesMax = 8;

export interface HistoryGuardDeps {
  /** The stored checkpoint; 0 if there is none. */
  readonly checkpoint: number;
  readonly assigned: () => AssignmentSet;
  /** Stores the checkpoint no later than the assignments that are applied after it. */
  readonly save: (checkpoint: number) => void;
  /** Removes these tasks, but not their anonymous volumes. */
  readonly removeKeepingData: (taskIds: readonly string[]) => Promise<void>;
}

/** Why this node has no session although a leader answers. */
export interface HistoryConflict {
  readonly text: string;
  /** The "host:port" of the leaders that have lacked this node's history since its last session. */
  readonly addresses: readonly string[];
}

/**
 * The node's side of the check of history (decision 0229). Before the node starts or stops anything, it has the leader
 * commit a checkpoint. It presents the last one at each session, and a leader whose state lacks it refuses the session.
 */
export class HistoryGuard {
  readonly #deps: HistoryGuardDeps;
  #checkpoint: number;
  #conflict: HistoryConflict | undefined;
  /** Undefined with a leader that keeps no checkpoints. `covers` is a sequence number of assignments messages. */
  #session: { isAccepted: boolean; covers: number } | undefined;

  constructor(deps: HistoryGuardDeps) {
    this.#deps = deps;
    this.#checkpoint = deps.checkpoint;
  }

  get checkpoint(): number {
    return this.#checkpoint;
  }

  get conflict(): HistoryConflict | undefined {
    return this.#conflict;
  }

  /** Must be called with the first message of each session. */
  onOpened({ node }: Pick<SessionMessage, "node">): void {
    const history = node?.history;
    this.#conflict = undefined;
    this.#session = history
      ? { isAccepted: history.state === "HISTORY_ACCEPTED", covers: 0 }
      : undefined;
    this.#setCheckpoint(history?.checkpoint ?? 0);
  }

  /** Must be called with the error of each session. Returns whether it begins a conflict. */
  onFailed(address: string, error: unknown): boolean {
    if (!isOlderStateError(error)) return false;
    const before = this.#conflict;
    const addresses = [...new Set(before?.addresses).add(address)].slice(-addressesMax);
    this.#conflict = { text: error.message, addresses };
    return before === undefined;
  }

  /** Resolves when the node may apply the message. `request` asks the leader for a checkpoint. */
  async admit(
    message: AssignmentsMessage,
    request: () => Promise<CheckpointResponse>,
  ): Promise<void> {
    const session = this.#session;
    if (session === undefined || Number(message.resultsIn) <= session.covers) return;
    const { assigned, removeKeepingData } = this.#deps;
    // A session's first message is the complete set. The checkpoint ends the acceptance, so the data is kept first.
    // The leader does not know these tasks, and so may have given their addresses and volumes to others.
    if (session.isAccepted) await removeKeepingData(tasksMissingFrom(message, assigned()));
    else if (!changesWork(message, assigned())) return;
    const { checkpoint, covers } = await request();
    this.#session = { isAccepted: false, covers };
    this.#setCheckpoint(checkpoint);
  }

  #setCheckpoint(checkpoint: number): void {
    if (checkpoint !== this.#checkpoint) this.#deps.save(checkpoint);
    this.#checkpoint = checkpoint;
  }
}

/** Whether the message adds or stops a task, or changes a volume's order. An older state would undo that. */
function changesWork(message: AssignmentsMessage, assigned: AssignmentSet): boolean {
  const isStopped = ({ desiredState }: Task) => atLeast(desiredState, "SHUTDOWN");
  const mayRun = (id: string) => {
    const known = assigned.task.get(id);
    return known !== undefined && !isStopped(known);
  };
  if (message.type === "COMPLETE_SET" && tasksMissingFrom(message, assigned).some(mayRun))
    return true;
  return message.changes.some(({ action, assignment }) => {
    const { task, volume } = assignment ?? {};
    if (volume) return !isDeepStrictEqual(volume, assigned.volume.get(volume.id));
    if (!task) return false;
    if (action === "ASSIGNMENT_REMOVE") return mayRun(task.id);
    return !assigned.task.has(task.id) || (isStopped(task) && mayRun(task.id));
  });
}

function tasksMissingFrom({ changes }: AssignmentsMessage, assigned: AssignmentSet): string[] {
  const listed = new Set(changes.map(({ assignment }) => assignment?.task?.id));
  return [...assigned.task.keys()].filter((id) => !listed.has(id));
}
