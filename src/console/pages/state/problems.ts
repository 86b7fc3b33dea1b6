import type { ProblemJson } from "../../../api/wire/problem.ts";
import { problemGroups, urgencyOf } from "../../../client/text/problem-groups.ts";
import type { Health, Tone } from "./health.ts";

export function problemTone({ Severity }: ProblemJson): Tone {
  return Severity === "warning" ? "busy" : "bad";
}

/** Outages come first, and silenced problems last. */
export function byUrgency(problems: readonly ProblemJson[]): ProblemJson[] {
  return [...problems].sort((a, b) => urgencyOf(b) - urgencyOf(a));
}

/**
 * Groups problems as [cause, ...consequences], most urgent first. A matching cause keeps all its consequences;
 * otherwise only matching consequences are kept, under their cause.
 */
export function matchingGroups(
  problems: readonly ProblemJson[],
  matches: (problem: ProblemJson) => boolean,
): ProblemJson[][] {
  const shown = problemGroups(problems).flatMap(([cause, ...consequences]) => {
    if (cause === undefined) return [];
    const matching = matches(cause) ? consequences : consequences.filter(matches);
    return matches(cause) || matching.length > 0 ? [cause, ...matching] : [];
  });
  // A group may have lost its most urgent problem.
  return problemGroups(shown);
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
