import type { ProblemJson } from "../../api/wire/problem.ts";
import type { Health, Tone } from "./health.ts";

/** Pure: a problem of an older manager has no severity, and counts as critical. */
export function problemTone({ Severity }: ProblemJson): Tone {
  return Severity === "warning" ? "busy" : "bad";
}

/** Pure: critical problems come first, and silenced ones last. */
export function byUrgency(problems: readonly ProblemJson[]): ProblemJson[] {
  const rank = (one: ProblemJson) =>
    (one.SilencedUntil ? 2 : 0) + Number(one.Severity === "warning");
  return [...problems].sort((a, b) => rank(a) - rank(b));
}

/** Pure: an object that has problems does not look healthy, even if they are silenced. */
export function withProblems(health: Health, own: readonly ProblemJson[]): Health {
  if (health.tone !== "good" || own.length === 0) return health;
  const tone = own.map(problemTone).includes("bad") ? "bad" : "busy";
  return { tone, text: `${health.text}, ${own.length} problem${own.length > 1 ? "s" : ""}` };
}
