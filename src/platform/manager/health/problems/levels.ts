import type { Problem } from "../../../../gen/skep/Problem.ts";

/** How bad a problem is. These numbers are stored. An outage has the severity "critical", because scripts know only two. */
export const levels = { warning: 1, critical: 2, outage: 3 } as const;

export function levelOf({ severity, isOutage }: Problem): number {
  if (isOutage) return levels.outage;
  return severity === "critical" ? levels.critical : levels.warning;
}

/** Pure: the problem at this level if `condition` holds, and otherwise at that of its kind. */
export function raisedIf(
  condition: boolean,
  level: "critical" | "outage",
  problem: Problem,
): Problem {
  if (!condition) return problem;
  return { ...problem, severity: "critical", ...(level === "outage" && { isOutage: true }) };
}
