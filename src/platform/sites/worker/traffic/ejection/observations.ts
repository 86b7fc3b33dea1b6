import type { EjectionPolicy } from "../../../../../gen/skep/EjectionPolicy.ts";
import type { StatisticsRow } from "../read-counts.ts";
import type { Waiting } from "../read-waits.ts";

/** The result of the latest finished check. "error" is a 5xx, and "invalid" a reply that is not HTTP, or a close. */
export type CheckResult = "none" | "passed" | "error" | "invalid" | "refused" | "timeout";

/** The activity of one backend server since the previous read of HAProxy's counters. */
export interface Observation {
  readonly server: string;
  readonly isEjectable: boolean;
  readonly hasWeight: boolean;
  /** Requests and retries sent to the server. */
  readonly attempts: number;
  /** The attempts that were load-balanced rather than directed by a sticky cookie. */
  readonly balanced: number;
  readonly responses: number;
  /** Responses with a status below 500. */
  readonly good: number;
  /** Attempts that ended without a good response. */
  readonly failed: number;
  /** Requests waiting for response headers. */
  readonly waiting: number;
  readonly newlyWaiting: number;
  /** "failing" is still up, after one failed check. */
  readonly health: "unchecked" | "up" | "failing" | "down";
  readonly check: CheckResult;
  readonly isCheckRunning: boolean;
}

const checkResults: Readonly<Record<string, CheckResult>> = {
  L7OK: "passed",
  L7STS: "invalid",
  L7RSP: "invalid",
  SOCKERR: "invalid",
  L4CON: "refused",
  L4TOUT: "timeout",
  L7TOUT: "timeout",
};

/** Without a policy nothing is ejectable, because it is then unknown which tasks a rolling update is evaluating. */
export function observe(
  row: StatisticsRow,
  { before, after }: { readonly before: Waiting; readonly after: Waiting },
  policy: EjectionPolicy | null | undefined,
): Observation {
  const { name, server, taskId = "", balanced, responses } = row;
  const attempts = row.sent + row.refused;
  const good = responses - row.errors;
  const waiting = after.get(name) ?? 0;
  const waitingIncrease = waiting - (before.get(name) ?? 0);
  const check = checkResults[row.checkStatus.replace("* ", "")] ?? "none";
  return {
    server,
    isEjectable: policy ? !policy.isUpdating || policy.oldTaskIds.includes(taskId) : false,
    hasWeight: row.weight > 0,
    attempts,
    balanced,
    responses,
    good,
    failed: Math.max(0, attempts - good - waitingIncrease),
    waiting,
    newlyWaiting: Math.max(0, waitingIncrease),
    health: healthOf(row.status),
    check: check === "passed" && row.checkCode >= 500 ? "error" : check,
    isCheckRunning: row.checkStatus.startsWith("*"),
  };
}

function healthOf(status: string): Observation["health"] {
  if (status.startsWith("DOWN")) return "down";
  if (!/^(UP|DRAIN)/.test(status)) return "unchecked";
  // A status such as "UP 1/2" counts down to DOWN.
  return status.includes("/") ? "failing" : "up";
}
