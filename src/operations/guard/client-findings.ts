import { answersIn, findingName, labelAnswerOf } from "../../api/syntax/findings.ts";
import type { GuardFindingJson } from "../../api/wire/guard.ts";
import type { ReleaseServiceJson } from "../../api/wire/release.ts";
import type { Finding } from "../../project/undo-checks/finding.ts";

/** Gives the findings that the client has made the form of the leader's, with the answers in the planned labels. */
export function clientFindings(
  stack: string,
  findings: readonly Finding[],
  planned: readonly Pick<ReleaseServiceJson, "Name" | "Action" | "Spec" | "PreviousSpec">[],
  nowMs: number,
): GuardFindingJson[] {
  const services = planned.map(({ Name, Action, Spec, PreviousSpec }) => ({
    service: Name,
    before: answersIn((Action === "keep" ? Spec : PreviousSpec)?.Labels),
    after: answersIn(Spec?.Labels),
  }));
  return findings.map(({ kind, text, name: ownName }) => {
    const name = ownName ?? findingName("undo", kind);
    const { isAnswered, answer, advice } = labelAnswerOf({ name, service: "" }, services, nowMs);
    return {
      Kind: ownName ? kind : "undo",
      Name: name,
      Stack: stack,
      Text: text,
      Advice: advice,
      Answer: answer,
      ...(isAnswered && { Answered: true }),
    };
  });
}
