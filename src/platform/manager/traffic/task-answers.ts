import type { Streak } from "./streak.ts";
import type { Second } from "./verdict.ts";

/** A second in which requests waited for the head of their answer, or their clients gave up. */
export interface WaitSecond {
  readonly at: number;
  readonly waiting: number;
  readonly abandoned: number;
}

/** A task's latest answer to Skep's own GET of a route. */
export interface Probe {
  readonly route: string;
  /** 0 stands for no answer. */
  readonly status: number;
  /** The second in which a good answer followed a bad one. */
  readonly recoveredAt: number | undefined;
  /** The task has a health check, so this answer may clear its version, but not fail it. */
  readonly isChecked?: boolean;
}

/** The errors that one client has got for one method and path in a second. */
export interface FailedVisit {
  readonly at: number;
  readonly client: string;
  readonly request: string;
  readonly errors: number;
}

/** The latest clients of a task. The numbers are estimates, and older proxies tell of none. */
export interface Visitors {
  readonly failed: readonly FailedVisit[];
  /** The good answers of each client. */
  readonly served: ReadonlyMap<string, number>;
}

/** What the proxies of all nodes have told this leader. A new leader begins without any. */
export interface TaskAnswers {
  /** The latest seconds in which the task answered requests, oldest first. They are kept for a while after its end. */
  secondsOf(taskId: string): readonly Second[];
  waitsOf(taskId: string): readonly WaitSecond[];
  visitorsOf(taskId: string): Visitors;
  probesOf(taskId: string, ageMaxMs: number): readonly Probe[];
  /** Undefined until the service has had a request. */
  streakOf(serviceId: string): Streak | undefined;
  /** The present second, on the scale of `Second.at`. */
  nowSecond(): number;
  /** How long the proxies have been able to report to this leader. It is negative while they are still connecting. */
  listenedMs(): number;
}
