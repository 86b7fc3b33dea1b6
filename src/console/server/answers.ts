import { isHarmful, parseAnswers } from "../../api/syntax/findings.ts";
import type { GuardFindingJson } from "../../api/wire/guard.ts";
import { field } from "../../base/json-field.ts";
import type { Session } from "../../cli/session.ts";
import type { RequestExtras } from "../../client/routes/caller.ts";
import { chooseAction } from "../../operations/guard/choose-action.ts";
import { withoutReview } from "../../operations/guard/guarded-writes.ts";
import type { OnUndo } from "../../project/schema/decode-objects.ts";
import { textField } from "./fields.ts";

/** Splits a preview's findings into those that need an answer, and the texts of the others. */
export function splitFindings(
  findings: readonly GuardFindingJson[] = [],
  setting?: OnUndo,
): { readonly questions: GuardFindingJson[]; readonly notices: string[] } {
  const needsAnswer = ({ Kind, Name, Answered }: GuardFindingJson) => {
    const effect = isHarmful(Kind) ? "harm" : "notice";
    const action = chooseAction({ flags: {}, setting, canAsk: false, effect });
    return Boolean(Name) && !Answered && action === "refuse";
  };
  return {
    questions: findings.filter(needsAnswer),
    notices: findings.filter((finding) => !needsAnswer(finding)).map(({ Text }) => Text),
  };
}

/** The request headers with the answers in the field `accept` of a page's request. */
export function answerHeaders(
  session: Session,
  body: unknown,
  setting?: OnUndo,
): RequestExtras["headers"] {
  const text = field(body, "accept") === undefined ? "" : textField(body, "accept");
  const flags = { accept: parseAnswers("accept", text), ...(setting && { onUndo: setting }) };
  return withoutReview(session, flags).headers;
}
