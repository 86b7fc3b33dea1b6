import type { TaskWaits } from "../../../gen/skep/TaskWaits.ts";
import type { StatisticsRow } from "./read-counts.ts";

/** How many requests wait for the head of their answer, by backend and server. */
export type Waiting = ReadonlyMap<string, number>;

/**
 * Pure: the requests without an answer. HAProxy has no counter for those that wait, nor for most of those whose task
 * closes the connection, so both follow from the balance of the others. Streams and websockets have had their answer.
 * Without `before`, all open requests are taken to wait.
 */
export function readWaits(
  rows: readonly StatisticsRow[],
  before: Waiting | undefined,
): { waits: TaskWaits[]; waiting: Waiting } {
  const waits: TaskWaits[] = [];
  const after = new Map<string, number>();
  for (const { name, taskId, sent, refused, answers, broken, open, left } of rows) {
    if (taskId === undefined) continue;
    const unanswered = before
      ? Math.max(0, (before.get(name) ?? 0) + sent - answers - broken)
      : open;
    if (unanswered + refused === 0) continue;
    const waiting = Math.min(unanswered, open);
    // An answer between the reading and the clearing of the counters is lost. Of a task that answers others, a request
    // that was waiting then must not count as an error.
    const doubtful = answers > 0 ? (before?.get(name) ?? 0) : 0;
    const abandoned = Math.min(unanswered - waiting, left + doubtful);
    after.set(name, waiting);
    waits.push({
      id: taskId,
      waiting,
      abandoned,
      dropped: unanswered - waiting - abandoned,
      ...(refused > 0 && { refused }),
    });
  }
  return { waits, waiting: after };
}
