import type { Problem } from "../../../../gen/skep/Problem.ts";

/**
 * Severity levels. The numbers are persisted. An outage's `severity` is "critical", because scripts only expect
 * "warning" and "critical".
 */
export const levels = { warning: 1, critical: 2, outage: 3 } as const;

export function levelOf({ severity, isOutage }: Problem): number {
  if (isOutage) return levels.outage;
  return severity === "critical" ? levels.critical : levels.warning;
}

/** Raises the problem to `level` if `condition` holds. */
export function escalateIf(
  condition: boolean,
  level: "critical" | "outage",
  problem: Problem,
): Problem {
  if (!condition) return problem;
  return { ...problem, severity: "critical", ...(level === "outage" && { isOutage: true }) };
}
