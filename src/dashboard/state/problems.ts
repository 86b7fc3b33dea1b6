import type { ProblemJson } from "../../api/wire/problem.ts";
import { problemGroups } from "../../cli/output/problem-groups.ts";
import type { Health, Tone } from "./health.ts";

/** Pure: a problem of an older manager has no severity, and counts as critical. */
export function problemTone({ Severity }: ProblemJson): Tone {
  return Severity === "warning" ? "busy" : "bad";
}

/** Pure: critical problems come first, and silenced ones last. */
export function byUrgency(problems: readonly ProblemJson[]): ProblemJson[] {
  return [...problems].sort((a, b) => rank(a) - rank(b));
}

/** Pure: the matching problems with their causes, and all consequences of a matching cause. Urgent groups come first. */
export function matchingGroups(
  problems: readonly ProblemJson[],
  matches: (problem: ProblemJson) => boolean,
): ProblemJson[][] {
  const groups = problemGroups(problems).flatMap(([cause, ...consequences]) => {
    if (cause === undefined) return [];
    const shown = matches(cause) ? consequences : consequences.filter(matches);
    return matches(cause) || shown.length > 0 ? [[cause, ...shown]] : [];
  });
  return groups.sort((a, b) => Math.min(...a.map(rank)) - Math.min(...b.map(rank)));
}

/** Pure: an object that has problems does not look healthy, even if they are silenced. */
export function withProblems(health: Health, own: readonly ProblemJson[]): Health {
  if (health.tone !== "good" || own.length === 0) return health;
  const tone = own.map(problemTone).includes("bad") ? "bad" : "busy";
  return { tone, text: `${health.text}, ${own.length} problem${own.length > 1 ? "s" : ""}` };
}

function rank({ SilencedUntil, Severity }: ProblemJson): number {
  return (SilencedUntil ? 2 : 0) + Number(Severity === "warning");
}
