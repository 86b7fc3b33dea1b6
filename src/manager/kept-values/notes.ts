import { findingName } from "../../api/syntax/findings.ts";
import { fewNames } from "../../base/lists.ts";
import type { GuardFinding } from "../../gen/skep/GuardFinding.ts";

/** The secrets and variables that differ between today and what a rollback restores. */
export interface ValueNames {
  readonly secrets: readonly string[];
  readonly variables: readonly string[];
}

/** Such as "secret shop_key and variables A, B". "" if there are none. */
export function valuesText({ secrets, variables }: ValueNames): string {
  return Object.entries({ secret: secrets, variable: variables })
    .map(([noun, names]) => [noun, [...new Set(names)]] as const)
    .filter(([, names]) => names.length > 0)
    .map(([noun, names]) => `${noun}${names.length > 1 ? "s" : ""} ${fewNames(names)}`)
    .join(" and ");
}

/** What a rollback says about the values that it keeps, and those that come back. `command` repeats the rollback. */
export function keptNotes(kept: ValueNames, returning: ValueNames, command: string): string[] {
  const [stays, returns] = [valuesText(kept), valuesText(returning)];
  return [
    stays &&
      `the rollback keeps today's ${stays}; for the earlier values, run "${command} --restore-values"`,
    returns && `the rollback brings back the removed ${returns}, which the earlier version uses`,
  ].filter(Boolean);
}

/** The finding whose answer makes a rollback of this stack or service restore the earlier values. */
export function restoreFinding(
  name: string,
  details: Pick<GuardFinding, "stack" | "service" | "text" | "advice">,
): GuardFinding {
  const answer = findingName("restore", name);
  return { ...details, kind: "restore", name: answer, answer, isAnswered: false };
}
