import type { Streak } from "./streak.ts";
import type { Second } from "./verdict.ts";

/** A one-second bucket of requests that were waiting for response headers, or were abandoned by their clients. */
export interface WaitSecond {
  readonly at: number;
  readonly waiting: number;
  readonly abandoned: number;
}

/** A task's latest response to Skep's HTTP probe (a GET) of a route. */
export interface Probe {
  readonly route: string;
  /** 0 stands for no answer. */
  readonly status: number;
  /** The second in which the probe went from failing to succeeding. */
  readonly recoveredAt: number | undefined;
  /** The task has a health check, so this probe can pass its version but not fail it. */
  readonly isChecked?: boolean;
}

/** The errors that one client has got for one method and path in a second. */
export interface ClientErrors {
  readonly at: number;
  readonly client: string;
  readonly request: string;
  readonly errors: number;
}

/** A task's recent clients. The numbers are estimates. */
export interface ClientStats {
  readonly failed: readonly ClientErrors[];
  /** The number of successful responses per client. */
  readonly served: ReadonlyMap<string, number>;
}

/** The traffic that all nodes' proxies have reported to this leader. Empty after a leader change. */
export interface TaskTraffic {
  /** The task's recent non-empty one-second buckets, oldest first. Retained for a while after the task ends. */
  secondsOf(taskId: string): readonly Second[];
  waitsOf(taskId: string): readonly WaitSecond[];
  visitorsOf(taskId: string): ClientStats;
  probesOf(taskId: string, ageMaxMs: number): readonly Probe[];
  /** Undefined until the service has had a request. */
  streakOf(serviceId: string): Streak | undefined;
  /** The current second, on the same clock as `Second.at`. */
  nowSecond(): number;
  /** How long the proxies have been able to report to this leader. It is negative while they are still connecting. */
  listenedMs(): number;
}
