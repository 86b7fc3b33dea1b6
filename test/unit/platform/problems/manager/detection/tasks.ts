import type { Task, TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import type { TaskState } from "../../../../../../src/gen/skep/TaskState.ts";
import { toTimestamp } from "../../../../../../src/model/time.ts";
import { aTask } from "../../../../../support/fakes/builders.ts";

/** The start of the fake clock. */
export const nowMs = 1_700_000_000_000;
export const exit1 = "task: non-zero exit (1)";

export const ago = (seconds: number) => toTimestamp(nowMs - seconds * 1000);

/** A task that came into its state `seconds` ago. Its id sorts by that age. */
export function task(state: TaskState, seconds: number, err = "", more: TaskInput = {}): Task {
  const hasEnded = ["COMPLETE", "FAILED", "REJECTED", "SHUTDOWN"].includes(state);
  return aTask({
    id: `t${9_000_000 - seconds}s${more.slot ?? 1}${more.nodeId ?? ""}`,
    nodeId: state === "PENDING" ? "" : "node1",
    desiredState: hasEnded ? "SHUTDOWN" : "RUNNING",
    ...more,
    status: { state, err, timestamp: ago(seconds), ...more.status },
  });
}
