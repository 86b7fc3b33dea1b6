import { parseAnswers } from "../../api/syntax/findings.ts";
import { acceptHeader, type GuardFindingJson, guardHeader } from "../../api/wire/guard.ts";
import { clientHeader } from "../../api/wire/release.ts";
import { isClusterError } from "../../base/errors.ts";
import type { GuardAnswers } from "../../gen/skep/GuardAnswers.ts";
import type { GuardFinding } from "../../gen/skep/GuardFinding.ts";
import type { GuardFindings } from "../../gen/skep/GuardFindings.ts";
import type { GuardMode } from "../../gen/skep/GuardMode.ts";
import { FindingsError } from "../http/http-error.ts";
import type { RestRequest } from "../http/request.ts";

/** Reads from the headers which findings of the change guard the client accepts. */
export function guardOf({ headers }: RestRequest): { guard?: GuardMode; answers?: GuardAnswers } {
  const names = parseAnswers("X-Skep-Accept", headers[acceptHeader] ?? "");
  const answers = names.length > 0 && { answers: { names } };
  if (headers[guardHeader] === "reject") return { guard: "GUARD_REJECT", ...answers };
  // A `skep` that states no version sends "skip" by itself in a script, so that is nobody's answer.
  const isAutomatic = headers[clientHeader] !== undefined && headers["user-agent"] === undefined;
  return headers[guardHeader] === "skip" && !isAutomatic ? { guard: "GUARD_SKIP" } : { ...answers };
}

/** For `catch`: gives the client the findings for which the leader has rejected a write. */
export function rethrowFindings(error: unknown): never {
  if (!isClusterError(error) || !error.details["findings"]) throw error;
  const findings: GuardFinding[] = JSON.parse(error.details["findings"]);
  throw new FindingsError(error.message, findings.map(findingJson));
}

export function findingWarnings({
  findings,
}: {
  readonly findings?: GuardFindings | null;
}): string[] {
  return findings?.items.map(({ text }) => text) ?? [];
}

export function findingJson(finding: GuardFinding): GuardFindingJson {
  const { kind, name, stack, text, advice, isAnswered, answer } = finding;
  const json = { Kind: kind, Name: name, Stack: stack, Text: text, Advice: advice };
  return {
    ...json,
    ...(isAnswered && { Answered: true }),
    ...(answer && answer !== name && { Answer: answer }),
  };
}
