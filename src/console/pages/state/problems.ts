import type { ProblemJson } from "../../../api/wire/problem.ts";
import { problemGroups } from "../../../client/text/problem-groups.ts";
import type { Health, Tone } from "./health.ts";

export function problemTone({ Severity }: ProblemJson): Tone {
  return Severity === "warning" ? "busy" : "bad";
}

/** Critical problems come first, and silenced ones last. */
export function byUrgency(problems: readonly ProblemJson[]): ProblemJson[] {
  return [...problems].sort((a, b) => rank(a) - rank(b));
}

/**
 * Groups problems as [cause, ...consequences], most urgent first. A matching cause keeps all its consequences;
 * otherwise only matching consequences are kept, under their cause.
 */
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

/** Downgrades a healthy status if the object has any problems, even silenced ones. */
export function withProblems(health: Health, problems: readonly ProblemJson[]): Health {
  if (health.tone !== "good" || problems.length === 0) return health;
  const tone = problems.map(problemTone).includes("bad") ? "bad" : "busy";
  return {
    tone,
    text: `${health.text}, ${problems.length} problem${problems.length > 1 ? "s" : ""}`,
  };
}

function rank({ SilencedUntil, Severity }: ProblemJson): number {
  return (SilencedUntil ? 2 : 0) + Number(Severity === "warning");
}
