import type { EjectionPolicy } from "../../../../gen/skep/EjectionPolicy.ts";
import type { StatisticsRow } from "../read-counts.ts";
import type { Waiting } from "../read-waits.ts";

/** The result of the latest finished check. "error" is a 5xx, and "invalid" a reply that is not HTTP, or a close. */
export type CheckResult = "none" | "passed" | "error" | "invalid" | "refused" | "timeout";

/** One server of a backend since the previous reading of HAProxy's counters. */
export interface Observation {
  readonly server: string;
  readonly isEjectable: boolean;
  readonly hasWeight: boolean;
  /** The requests and retries that went to it, and those of them that no sticky cookie has directed. */
  readonly attempts: number;
  readonly balanced: number;
  /** All answers, and those below 500. */
  readonly answers: number;
  readonly good: number;
  /** The attempts that have ended without a good answer. */
  readonly failed: number;
  /** The requests that wait for the head of their answer, and the growth of that number. */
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

/** Pure. Without a policy nothing is ejectable, because such a leader does not say which tasks an update evaluates. */
export function observe(
  row: StatisticsRow,
  { before, after }: { readonly before: Waiting; readonly after: Waiting },
  policy: EjectionPolicy | null | undefined,
): Observation {
  const { name, server, taskId = "", balanced, answers } = row;
  const attempts = row.sent + row.refused;
  const good = answers - row.errors;
  const waiting = after.get(name) ?? 0;
  const growth = waiting - (before.get(name) ?? 0);
  const check = checkResults[row.checkStatus.replace("* ", "")] ?? "none";
  return {
    server,
    isEjectable: policy ? !policy.isUpdating || policy.oldTaskIds.includes(taskId) : false,
    hasWeight: row.weight > 0,
    attempts,
    balanced,
    answers,
    good,
    failed: Math.max(0, attempts - good - growth),
    waiting,
    newlyWaiting: Math.max(0, growth),
    health: healthOf(row.status),
    check: check === "passed" && row.checkCode >= 500 ? "error" : check,
    isCheckRunning: row.checkStatus.startsWith("*"),
  };
}

function healthOf(status: string): Observation["health"] {
  if (status.startsWith("DOWN")) return "down";
  if (!/^(UP|DRAIN)/.test(status)) return "unchecked";
  return status.includes("/") ? "failing" : "up";
}
