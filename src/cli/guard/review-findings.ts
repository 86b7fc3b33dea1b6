import type { GuardFindingKind } from "../../api/syntax/reasons/kinds.ts";
import type { GuardFindingJson } from "../../api/wire/guard.ts";
import { groupBy } from "../../base/lists.ts";
import type { OnUndo } from "../../project/schema/decode-objects.ts";
import { confirm, mayAsk } from "../input/confirm.ts";
import type { Session } from "../session.ts";
import { type ChangeGuardFlags, chooseAction } from "./choose-action.ts";
import { deployedSetting } from "./deployed-setting.ts";

const wordings = {
  change: { question: "Go on anyway?", outcome: "nothing was changed" },
  deploy: { question: "Deploy anyway?", outcome: "nothing was deployed" },
  rollback: { question: "Roll back anyway?", outcome: "nothing was rolled back" },
};

export interface ReviewOptions {
  readonly noun?: keyof typeof wordings;
  /** That of the compose files. Without it, each harmed stack has the setting of its present release. */
  readonly setting?: OnUndo | undefined;
  /** The losses that are the purpose of the command. */
  readonly requested?: readonly GuardFindingKind[];
  /** The losses that the command line spells out, so that a finding would only repeat it. */
  readonly ignored?: readonly GuardFindingKind[];
  /** The caller has warned of something else that needs the same question. */
  readonly needsQuestion?: boolean;
}

/** Shows the findings before a change. Throws if the project or the user refuses it. A dry run only warns. */
export async function reviewFindings(
  session: Session,
  all: readonly GuardFindingJson[],
  flags: ChangeGuardFlags,
  { noun = "change", setting, requested = [], ignored = [], needsQuestion }: ReviewOptions = {},
): Promise<void> {
  const findings = all.filter((finding) => !isAmong(ignored, finding));
  const actions = new Set<OnUndo>();
  for (const [stack, ofStack] of groupBy(findings, ({ Stack }) => Stack))
    actions.add(
      chooseAction({
        flag: flags.onUndo,
        setting: setting ?? (await deployedSetting(session, stack)),
        canAsk: mayAsk(flags),
        isRequested: ofStack.every((finding) => isAmong(requested, finding)),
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
  if (!flags.dryRun && (needsQuestion || actions.has("ask"))) await confirm(question, flags);
}

export function findingMessage({ Text, Advice }: GuardFindingJson): string {
  return Advice === "" ? Text : `${Text}; ${Advice}`;
}

function isAmong(kinds: readonly string[], { Kind }: GuardFindingJson): boolean {
  return kinds.includes(Kind);
}
