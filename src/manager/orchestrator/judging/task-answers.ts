import type { Second } from "./verdict.ts";

/** What the proxies of all nodes have told this leader. A new leader begins without any. */
export interface TaskAnswers {
  /** The latest seconds in which the task answered requests, oldest first. They are kept for a while after its end. */
  secondsOf(taskId: string): readonly Second[];
  /** The present second, on the scale of `Second.at`. */
  nowSecond(): number;
  /** How long the proxies have been able to report to this leader. It is negative while they are still connecting. */
  listenedMs(): number;
}
