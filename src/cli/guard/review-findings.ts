import type { GuardFindingKind } from "../../api/syntax/reasons/kinds.ts";
import type { GuardFindingJson } from "../../api/wire/guard.ts";
import { groupBy } from "../../base/lists.ts";
import type { OnUndo } from "../../project/schema/decode-objects.ts";
import { confirm, mayAsk } from "../input/confirm.ts";
import type { Session } from "../session.ts";
import { type ChangeGuardFlags, chooseAction, type GuardAction } from "./choose-action.ts";
import { fetchOnUndoSetting } from "./deployed-setting.ts";

const wordings = {
  change: { question: "Go on anyway?", outcome: "nothing was changed" },
  deploy: { question: "Deploy anyway?", outcome: "nothing was deployed" },
  rollback: { question: "Roll back anyway?", outcome: "nothing was rolled back" },
};

/** `isOptIn` marks a finding of the client that only `refuse-all` refuses. */
export type ReviewedFinding = GuardFindingJson & { readonly isOptIn?: boolean };

export interface ReviewOptions {
  readonly noun?: keyof typeof wordings;
  /** The `x-skep-on-undo` of the compose files. Defaults to the setting in each affected stack's current release. */
  readonly setting?: OnUndo | undefined;
  /** Finding kinds that are the command's very purpose. These prompt instead of being refused. */
  readonly requested?: readonly GuardFindingKind[];
  /** Finding kinds to drop, because they would only repeat the command line. */
  readonly ignored?: readonly GuardFindingKind[];
  /** Prompt even without findings, because the caller has printed a warning of its own. */
  readonly needsConfirmation?: boolean;
}

/**
 * Shows the change guard's findings (harmful effects) before a change. Throws if the project's setting or the user
 * refuses it. A dry run only warns.
 */
export async function reviewFindings(
  session: Session,
  all: readonly ReviewedFinding[],
  flags: ChangeGuardFlags,
  { noun = "change", setting, requested = [], ignored = [], needsConfirmation }: ReviewOptions = {},
): Promise<void> {
  const findings = all.filter((finding) => !isAmong(ignored, finding));
  const actions = new Set<GuardAction>();
  for (const [stack, stackFindings] of groupBy(findings, ({ Stack }) => Stack))
    actions.add(
      chooseAction({
        flag: flags.onUndo,
        setting: setting ?? (await fetchOnUndoSetting(session, stack)),
        canAsk: mayAsk(flags),
        isRequested: stackFindings.every((finding) => isAmong(requested, finding)),
        isOptIn: stackFindings.every(({ isOptIn }) => isOptIn),
      }),
    );
  const { question, outcome } = wordings[noun];
  const messages = findings.map(findingMessage);
  if (actions.has("refuse")) {
    if (!flags.dryRun)
      throw new Error([...messages, `${outcome}; if you mean it, add --on-undo warn`].join("\n"));
    messages.push(`the ${noun} would be refused for that, unless you add --on-undo warn`);
  }
  for (const message of messages) session.warn(message);
  if (!flags.dryRun && (needsConfirmation || actions.has("ask"))) await confirm(question, flags);
}

export function findingMessage({ Text, Advice }: GuardFindingJson): string {
  return Advice === "" ? Text : `${Text}; ${Advice}`;
}

function isAmong(kinds: readonly string[], { Kind }: GuardFindingJson): boolean {
  return kinds.includes(Kind);
}
