import type { TaskWaits } from "../../../../gen/skep/TaskWaits.ts";
import type { StatisticsRow } from "./read-counts.ts";

/** The number of requests waiting for response headers, by "backend/server". */
export type Waiting = ReadonlyMap<string, number>;

/**
 * Counts the requests that have no response. HAProxy has no counter for waiting requests, nor for most requests whose
 * task closed the connection, so both are derived from the other counters. Streams and websockets count as responded
 * to. Without `before`, all in-flight requests are assumed to be waiting.
 */
export function readWaits(
  rows: readonly StatisticsRow[],
  before: Waiting | undefined,
): { waits: TaskWaits[]; waiting: Waiting } {
  const waits: TaskWaits[] = [];
  const after = new Map<string, number>();
  for (const { name, taskId, sent, refused, responses, broken, open, clientAborts } of rows) {
    if (taskId === undefined) continue;
    const unanswered = before
      ? Math.max(0, (before.get(name) ?? 0) + sent - responses - broken)
      : open;
    if (unanswered + refused === 0) continue;
    // An unanswered request is still waiting, was abandoned by its client, or was dropped by the task.
    const waiting = Math.min(unanswered, open);
    // A response that arrives between reading and clearing the counters is never counted. So if the task responds to
    // other requests, do not count the previously waiting ones as errors.
    const unconfirmed = responses > 0 ? (before?.get(name) ?? 0) : 0;
    const abandoned = Math.min(unanswered - waiting, clientAborts + unconfirmed);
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
